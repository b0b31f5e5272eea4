package sim

import (
	"fmt"
	"slices"
	"time"

	"multipaxos/impl/paxos"
)

// This file has the partitions: faults that cut links in one direction or in both. A random
// partition lasts for a few seconds, and one that a Scheduler has chosen lasts until the Scheduler
// chooses Mend. Partitions add up, and the end of one is the end of all.

// injectPartition cuts all links between two groups of nodes.
func (w *world) injectPartition() {
	if w.Nodes < 2 {
		return
	}
	var group paxos.Addresses
	for _, a := range w.config.Contacts {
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

// others returns the nodes outside group.
func (w *world) others(group paxos.Addresses) paxos.Addresses {
	return paxos.AddressesOf(w.config.Contacts...) &^ group
}

// partitionBriefly cuts links, and schedules the end of all partitions.
func (w *world) partitionBriefly(text string, links []Link) {
	w.cutLinks(text, links)
	duration := 500*time.Millisecond + time.Duration(w.choose(100))*50*time.Millisecond
	*w.queue.push(w.now + duration) = event{kind: healEvent}
}

// A direction says which links of a set of nodes a partition cuts.
type direction uint8

const (
	bothWays direction = iota
	outgoing
	incoming

	directions // the number of directions
)

// partition cuts links between the set and the other nodes. It reports whether there are any such
// links.
func (w *world) partition(set paxos.Addresses, d direction) bool {
	others := w.others(set)
	inside := w.others(others) // set, without the nodes that do not exist
	if inside == 0 || others == 0 {
		return false
	}
	switch d {
	case bothWays:
		w.cutLinks(fmt.Sprintf("%v are cut off from the others", set), linksBothWays(inside, others))
	case outgoing:
		w.cutLinks(fmt.Sprintf("%v are not heard by the others", set), linksBetween(inside, others))
	case incoming:
		w.cutLinks(fmt.Sprintf("%v do not hear the others", set), linksBetween(others, inside))
	}
	return true
}

// cutLinks cuts links until the next call of healPartitions.
func (w *world) cutLinks(text string, links []Link) {
	w.links.partitioned.add(links)
	w.updateLinks(NotePartition, text)
	w.links.checkCut(text, links)
}

// healPartitions restores all links except those that a long fault cuts.
func (w *world) healPartitions() {
	clear(w.links.partitioned)
	w.updateLinks(NoteMend, "all links are restored")
}

// updateLinks cuts exactly the links that partitions and long faults cut now, and records any
// change with its reason. noteKind is the kind of the note for the Observer, or "" for no note.
func (w *world) updateLinks(noteKind, text string) {
	if cut := w.links.wanted(); !slices.Equal(cut, w.links.cut) {
		w.progress.measureSilence(w.clients.list) // clients' waits so far count under the old links
		w.links.change(cut, noteKind, text)
	}
}
