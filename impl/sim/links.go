package sim

import (
	"slices"
	"time"

	"multipaxos/impl/paxos"
	"multipaxos/impl/trace"
)

// links knows which nodes can reach each other. A link is one direction of a connection, and a link
// that is cut drops all messages. Two kinds of faults cut links, and may overlap. Partitions add up
// until one event ends them all, while each long fault keeps its own times. So a fault first
// changes partitioned or longFaults, and then world.updateLinks puts their union into effect.
type links struct {
	*timeline
	*recorder
	verdict   *verdict
	addresses []paxos.NodeID // all nodes

	cut         cutSet      // the links that are cut now
	partitioned cutSet      // the links that partitions cut
	longFaults  []longFault // past, current and future long faults

	restoredAt [][]time.Duration // when each pair of nodes was connected again; nil before any cut
}

// Link is one direction of a connection between two nodes.
type Link struct{ From, To paxos.NodeID }

// linksBetween lists the links from some nodes to others.
func linksBetween(from, to paxos.Addresses) (links []Link) {
	for _, a := range from.List() {
		for _, b := range to.List() {
			if a != b {
				links = append(links, Link{a, b})
			}
		}
	}
	return links
}

func linksBothWays(a, b paxos.Addresses) []Link {
	return append(linksBetween(a, b), linksBetween(b, a)...)
}

// A cutSet is a set of cut links. It has, for each receiver, the senders that cannot reach it.
type cutSet []paxos.Addresses

func (s cutSet) has(from, to paxos.NodeID) bool { return s[to].Has(from) }

// separates reports whether a link between two nodes is cut, in either direction.
func (s cutSet) separates(a, b paxos.NodeID) bool { return s.has(a, b) || s.has(b, a) }

func (s cutSet) add(list []Link) {
	for _, l := range list {
		s[l.To] = s[l.To].With(l.From)
	}
}

// wanted returns the links that partitions and long faults cut now. A node always reaches itself.
func (l *links) wanted() cutSet {
	cut := slices.Clone(l.partitioned)
	for i := range l.longFaults {
		if f := &l.longFaults[i]; f.isCutting {
			cut.add(f.Cut)
		}
	}
	for _, a := range l.addresses {
		cut[a] &^= paxos.AddressesOf(a)
	}
	return cut
}

// cutByLongFaults returns the links that a current or future long fault cuts at any time.
func (l *links) cutByLongFaults() cutSet {
	cut := make(cutSet, len(l.cut))
	for i := range l.longFaults {
		if f := &l.longFaults[i]; f.isActive || f.From >= l.now {
			cut.add(f.Cut)
		}
	}
	return cut
}

// hasLongFault reports whether a long fault is in effect.
func (l *links) hasLongFault() bool {
	return slices.ContainsFunc(l.longFaults, func(f longFault) bool { return f.isActive })
}

// change cuts exactly the given links, and records the change with text as its reason. noteKind is
// the kind of the note for the Observer, or "" for no note. NoteMend says that all links work
// again, so it is withheld while some stay cut.
func (l *links) change(cut cutSet, noteKind, text string) {
	l.noteRestored(cut)
	l.cut = cut
	list := l.listCut()
	if noteKind == NoteMend && len(list) > 0 {
		noteKind, text = "", text+", but some stay cut"
	}
	if noteKind == NotePartition {
		l.stats.Partitions++
	}
	l.recordFault(0, noteKind, text, trace.Change{Cut: &list}) // 0 stands for the whole cluster
}

// noteRestored records which nodes are connected again when only the links in cut remain cut.
func (l *links) noteRestored(cut cutSet) {
	if l.restoredAt == nil {
		l.restoredAt = make([][]time.Duration, len(cut))
		for a := range l.restoredAt {
			l.restoredAt[a] = make([]time.Duration, len(cut))
		}
	}
	for _, a := range l.addresses {
		for _, b := range l.addresses {
			if l.cut.separates(a, b) && !cut.separates(a, b) {
				l.restoredAt[a][b] = l.now
			}
		}
	}
}

// connectedSince returns since when two nodes that are connected now have been so.
func (l *links) connectedSince(a, b paxos.NodeID) time.Duration {
	if l.restoredAt == nil {
		return 0
	}
	return l.restoredAt[a][b]
}

// listCut lists the links that are cut, as the trace has them.
func (l *links) listCut() []trace.Link {
	list := []trace.Link{}
	for _, from := range l.addresses {
		for _, to := range l.addresses {
			if from != to && l.cut.has(from, to) {
				list = append(list, trace.Link{From: from, To: to})
			}
		}
	}
	return list
}

// checkCut checks that a fault has cut all its links. Readers of the trace check that no message
// crosses a cut link.
func (l *links) checkCut(text string, links []Link) {
	cut := l.listCut()
	for _, link := range links {
		if !slices.Contains(cut, trace.Link(link)) {
			l.verdict.violate("Partition", "%s, but %v hears %v", text, link.To, link.From)
		}
	}
}
