package sim

import (
	"fmt"
	"slices"
	"time"

	"multipaxos/impl/paxos"
	"multipaxos/impl/trace"
)

// injectPartition cuts all links between two groups of nodes.
func (w *world) injectPartition() {
	if w.Nodes < 2 {
		return
	}
	var group paxos.Addresses
	for _, a := range w.members() {
		if w.choose(2) == 1 {
			group = group.With(a)
		}
	}
	w.partitionBriefly(fmt.Sprintf("%v are cut off from the others", group), linksBothWays(group, w.others(group)))
}

// injectOneWay cuts one direction of one link, or all links from one node.
func (w *world) injectOneWay() {
	from, to := w.pickNode(), w.pickNode()
	sender := paxos.AddressesOf(from.address)
	if w.choose(2) == 0 {
		w.partitionBriefly(fmt.Sprintf("%v does not hear %v", to.address, from.address),
			linksBetween(sender, paxos.AddressesOf(to.address)))
		return
	}
	w.partitionBriefly(fmt.Sprintf("nobody hears %v", from.address), linksBetween(sender, w.others(sender)))
}

// others returns the members outside group.
func (w *world) others(group paxos.Addresses) paxos.Addresses {
	return paxos.AddressesOf(w.members()...) &^ group
}

// partitionBriefly cuts links, and schedules their healing.
func (w *world) partitionBriefly(text string, links []Link) {
	w.cutLinks(text, links)
	duration := 500*time.Millisecond + time.Duration(w.choose(100))*50*time.Millisecond
	*w.queue.push(w.now + duration) = event{kind: healEvent}
}

// cutLinks cuts links until the next heal.
func (w *world) cutLinks(text string, links []Link) {
	addCuts(w.partitioned, links)
	w.updateLinks(NotePartition, text)
	w.checkCuts(text, links)
}

// checkCuts checks that the fault did cut all its links. Readers of the trace check that no message
// crosses a cut link.
func (w *world) checkCuts(text string, links []Link) {
	cut := w.listCutLinks()
	for _, l := range links {
		if !slices.Contains(cut, trace.Link(l)) {
			w.violate("Partition", "%s, but %v hears %v", text, l.To, l.From)
		}
	}
}

// healPartitions restores all links except those that a long fault cuts.
func (w *world) healPartitions() {
	clear(w.partitioned)
	w.updateLinks(NoteMend, "all links are restored")
}

// updateLinks cuts exactly the links that partitions and long faults cut now, and records any
// change with its reason. If kind is "", the Observer is not notified.
func (w *world) updateLinks(kind, text string) {
	cut := slices.Clone(w.partitioned)
	for i := range w.longFaults {
		if l := &w.longFaults[i]; l.cuts {
			addCuts(cut, l.Cut)
		}
	}
	for _, a := range w.members() {
		cut[a] &^= paxos.AddressesOf(a)
	}
	if slices.Equal(cut, w.cut) {
		return
	}
	w.noteRestoredLinks(cut)
	w.cut = cut
	links := w.listCutLinks()
	if kind == NoteMend && len(links) > 0 {
		kind, text = "", text+", but some stay cut"
	}
	if kind == NotePartition {
		w.stats.Partitions++
	}
	if w.Trace != nil {
		w.Trace.Disturb(w.now, 0, text, trace.Change{Cut: &links})
	}
	if kind != "" {
		w.note(0, kind, text)
	}
}

// listCutLinks lists the links that are cut.
func (w *world) listCutLinks() []trace.Link {
	links := []trace.Link{}
	for _, from := range w.members() {
		for _, to := range w.members() {
			if from != to && w.cut[to].Has(from) {
				links = append(links, trace.Link{From: from, To: to})
			}
		}
	}
	return links
}
