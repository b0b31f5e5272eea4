package sim

import (
	"fmt"
	"time"

	"multipaxos/impl/paxos"
	"multipaxos/impl/trace"
)

// Lasting is a long fault, in effect between two points of virtual time.
type Lasting struct {
	From, Until time.Duration

	Cut         []Link        // Cut lists the links that drop all messages.
	Period, For time.Duration // If Period is set, the links are cut only for the first For of each Period.

	Down []paxos.NodeID // Down lists the nodes that crash at From, and restart soon after Until.

	Far []paxos.NodeID // Far lists the nodes whose messages, in both directions, are delayed.
	By  time.Duration  // By is that delay.
}

// Link is one direction of a connection between two nodes.
type Link struct{ From, To paxos.NodeID }

func (l *Lasting) validate() error {
	switch {
	case l.From < 0 || l.From >= l.Until:
		return fmt.Errorf("lasting fault: From (%v) must be non-negative and before Until (%v)", l.From, l.Until)
	case l.Period != 0 && (l.For <= 0 || l.For >= l.Period):
		return fmt.Errorf("lasting fault: For (%v) must be positive and shorter than Period (%v)", l.For, l.Period)
	case l.By < 0:
		return fmt.Errorf("lasting fault: By (%v) must not be negative", l.By)
	}
	return nil
}

// phase reports whether the links are cut, and when that changes.
func (l *Lasting) phase(now time.Duration) (cut bool, until time.Duration) {
	if l.Period == 0 {
		return true, l.Until
	}
	since := (now - l.From) % l.Period
	if since < l.For {
		return true, min(l.Until, now-since+l.For)
	}
	return false, min(l.Until, now-since+l.Period)
}

// longFault is a Lasting fault and its state in a run.
type longFault struct {
	Lasting
	text string
	on   bool // the fault has begun, and not ended
	cuts bool // its links are cut now
}

// scheduleLongFault adds a long fault, which begins at l.From.
func (w *world) scheduleLongFault(l Lasting, text string) {
	w.longFaults = append(w.longFaults, longFault{Lasting: l, text: text})
	*w.queue.push(l.From) = event{kind: longFaultEvent, client: len(w.longFaults) - 1}
}

// advanceLongFault begins a long fault, toggles its links, or ends it.
func (w *world) advanceLongFault(l *longFault, turn *event) {
	switch {
	case !l.on:
		l.on = true
		w.stats.Lasting++
		w.applyLongFault(l, NotePartition, l.text)
		w.takeDown(l)
	case w.now >= l.Until:
		l.on = false
		w.applyLongFault(l, NoteMend, "over: "+l.text)
	default:
		w.applyLongFault(l, "", l.text)
	}
	if l.on {
		_, next := l.phase(w.now)
		*w.queue.push(next) = *turn
	}
}

// applyLongFault sets links and delays to the current phase of a fault.
func (w *world) applyLongFault(l *longFault, kind, text string) {
	cut, _ := l.phase(w.now)
	l.cuts = l.on && cut && len(l.Cut) > 0
	w.updateLinks(kind, text)
	if kind == "" || len(l.Far) == 0 {
		return
	}
	by := l.By
	if !l.on {
		by = -by
	}
	for _, a := range l.Far {
		w.nodes[a].extraDelay += by
	}
	w.recordFault(0, NoteSlow, text, trace.Change{})
}

func (w *world) takeDown(l *longFault) {
	for _, a := range l.Down {
		if n := w.nodes[a]; n.up {
			w.downtime = l.Until - w.now
			w.crash(n, "for long")
		}
	}
}

// The classes of long faults follow. Each fault lasts from one second to a minute.

// pickVictim chooses the leader, which matters most, or a random node, with equal probability.
func (w *world) pickVictim() paxos.NodeID {
	if n := w.pickNode(); w.progress.leader == 0 || w.choose(2) == 0 {
		return n.address
	}
	return w.progress.leader
}

func (w *world) injectDeaf() {
	n := w.pickVictim()
	victim := paxos.AddressesOf(n)
	w.startLongFault(Lasting{Cut: linksBetween(w.others(victim), victim)}, "%v hears nobody", n)
}

func (w *world) injectMute() {
	n := w.pickVictim()
	victim := paxos.AddressesOf(n)
	w.startLongFault(Lasting{Cut: linksBetween(victim, w.others(victim))}, "nobody hears %v", n)
}

// injectLongOneWay cuts one direction of some links, up to one link for each node.
func (w *world) injectLongOneWay() {
	var links []Link
	for range 1 + w.choose(w.Nodes) {
		from, to := w.pickNode(), w.pickNode()
		links = append(links, linksBetween(paxos.AddressesOf(from.address), paxos.AddressesOf(to.address))...)
	}
	w.startLongFault(Lasting{Cut: links}, "messages are lost one way: %v", links)
}

// injectFlap cuts a node off, or one link, for a part of each period of 0.1 to 5 s.
func (w *world) injectFlap() {
	a, b := paxos.AddressesOf(w.pickVictim()), paxos.AddressesOf(w.pickNode().address)
	if w.choose(2) == 0 {
		b = w.others(a)
	}
	l := Lasting{Cut: linksBothWays(a, b), Period: time.Duration(1+w.choose(50)) * 100 * time.Millisecond}
	l.For = l.Period * time.Duration(1+w.choose(9)) / 10
	w.startLongFault(l, "links between %v and %v are cut for %v of each %v", a, b, l.For, l.Period)
}

// injectFar delays all messages from and to a node. The protocol's timeouts tolerate two such
// nodes.
func (w *world) injectFar() {
	n := w.pickNode()
	by := time.Duration(1+w.choose(10)) * 10 * time.Millisecond
	if n.extraDelay == 0 {
		w.startLongFault(Lasting{Far: []paxos.NodeID{n.address}, By: by},
			"messages from and to %v take %v longer", n.address, by)
	}
}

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

// startLongFault begins a fault now, unless no node would keep links to a majority, in which case
// the cluster could make no progress.
func (w *world) startLongFault(l Lasting, format string, args ...any) {
	l.From, l.Until = w.now, w.now+time.Duration(1+w.choose(60))*time.Second
	if len(l.Cut)+len(l.Far) > 0 && w.leavesQuorum(l.Cut) {
		w.scheduleLongFault(l, fmt.Sprintf(format, args...))
	}
}

// leavesQuorum reports whether some node keeps links in both directions to a majority, if these
// links are cut in addition to those that a long fault cuts at any time.
func (w *world) leavesQuorum(links []Link) bool {
	cut := make([]paxos.Addresses, w.Nodes+1)
	for i := range w.longFaults {
		if l := &w.longFaults[i]; l.on || l.From >= w.now {
			addCuts(cut, l.Cut)
		}
	}
	addCuts(cut, links)
	for a := range w.members() {
		var connected paxos.Addresses
		for _, b := range w.members() {
			if a := paxos.NodeID(a + 1); !cut[a].Has(b) && !cut[b].Has(a) && w.nodes[b].votes() {
				connected = connected.With(b)
			}
		}
		if w.isQuorum(connected) {
			return true
		}
	}
	return false
}

func addCuts(cut []paxos.Addresses, links []Link) {
	for _, l := range links {
		cut[l.To] = cut[l.To].With(l.From)
	}
}
