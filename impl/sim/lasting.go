package sim

import (
	"fmt"
	"time"

	"multipaxos/impl/paxos"
	"multipaxos/impl/trace"
)

// This file has the long faults. A brief partition ends before it shows whether the cluster can
// work around it. A long fault outlasts the protocol's timeouts, so the cluster must serve its
// clients while links stay cut or slow. Options.Lasting gives such faults fixed times, and the
// inject methods below start them at random.

// A Lasting is a long fault, in effect between two points of virtual time.
type Lasting struct {
	From, Until time.Duration

	Cut         []Link        // Cut lists the links that drop all messages.
	Period, For time.Duration // If Period is set, the links are cut only for the first For of each Period.

	Down []paxos.NodeID // Down lists the nodes that crash at From, and restart soon after Until.

	Far []paxos.NodeID // Far lists the nodes whose messages, in both directions, are delayed.
	By  time.Duration  // By is that delay.
}

func (l *Lasting) validate() error {
	isForInPeriod := l.For > 0 && l.For < l.Period
	switch {
	case l.From < 0 || l.From >= l.Until:
		return fmt.Errorf("lasting fault: From (%v) must be non-negative and before Until (%v)", l.From, l.Until)
	case l.Period != 0 && !isForInPeriod:
		return fmt.Errorf("lasting fault: For (%v) must be positive and shorter than Period (%v)", l.For, l.Period)
	case l.By < 0:
		return fmt.Errorf("lasting fault: By (%v) must not be negative", l.By)
	}
	return nil
}

// cutsAt reports whether the links are cut at the given time, and when that changes.
func (l *Lasting) cutsAt(now time.Duration) (cut bool, until time.Duration) {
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
	text      string // describes the fault in the trace
	isActive  bool   // the fault has begun, and not ended
	isCutting bool   // its links are cut now
}

// scheduleLongFault adds a long fault, which begins at l.From.
func (w *world) scheduleLongFault(l Lasting, text string) {
	w.links.longFaults = append(w.links.longFaults, longFault{Lasting: l, text: text})
	*w.queue.push(l.From) = event{kind: longFaultEvent, owner: len(w.links.longFaults) - 1}
}

// advanceLongFault begins a long fault, toggles its links, or ends it. It queues the fault's event
// e again for the next such change.
func (w *world) advanceLongFault(l *longFault, e *event) {
	switch {
	case !l.isActive:
		l.isActive = true
		w.stats.Lasting++
		w.applyLongFault(l, NotePartition, l.text)
		w.takeDown(l)
	case w.now >= l.Until:
		l.isActive = false
		w.applyLongFault(l, NoteMend, "over: "+l.text)
	default:
		w.applyLongFault(l, "", l.text)
	}
	if l.isActive {
		_, next := l.cutsAt(w.now)
		*w.queue.push(next) = *e
	}
}

// applyLongFault sets links and delays as a fault wants them now. noteKind is the kind of the note
// for the Observer. It is "" if the fault neither begins nor ends, but only toggles its links.
func (w *world) applyLongFault(l *longFault, noteKind, text string) {
	cut, _ := l.cutsAt(w.now)
	l.isCutting = l.isActive && cut && len(l.Cut) > 0
	w.updateLinks(noteKind, text)
	if noteKind == "" || len(l.Far) == 0 {
		return
	}
	delay := l.By
	if !l.isActive {
		delay = -delay // the fault is over, so take its delay back
	}
	for _, a := range l.Far {
		w.nodes[a].extraDelay += delay
	}
	w.recordFault(0, NoteSlow, text, trace.Change{}) // 0 stands for the whole cluster
}

// takeDown crashes the nodes that a fault keeps down.
func (w *world) takeDown(l *longFault) {
	for _, a := range l.Down {
		if n := w.nodes[a]; n.up {
			w.extraDowntime = l.Until - w.now
			w.kill(n, "for long")
		}
	}
}

// pickVictim chooses the leader, which matters most, or a random node, with equal probability.
func (w *world) pickVictim() paxos.NodeID {
	if n := w.pickNode(); w.progress.leader == 0 || w.choose(2) == 0 {
		return n.address
	}
	return w.progress.leader
}

// injectDeaf cuts all links to a node.
func (w *world) injectDeaf() {
	n := w.pickVictim()
	victim := paxos.AddressesOf(n)
	w.startLongFault(Lasting{Cut: linksBetween(w.others(victim), victim)}, "%v hears nobody", n)
}

// injectMute cuts all links from a node.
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
	delay := time.Duration(1+w.choose(10)) * 10 * time.Millisecond
	if n.extraDelay == 0 {
		w.startLongFault(Lasting{Far: []paxos.NodeID{n.address}, By: delay},
			"messages from and to %v take %v longer", n.address, delay)
	}
}

// startLongFault begins a fault now, which lasts from one second to a minute. It does nothing if
// no node would keep links to a majority, because the cluster could then make no progress.
func (w *world) startLongFault(l Lasting, format string, args ...any) {
	l.From, l.Until = w.now, w.now+time.Duration(1+w.choose(60))*time.Second
	if len(l.Cut)+len(l.Far) > 0 && w.leavesQuorum(l.Cut) {
		w.scheduleLongFault(l, fmt.Sprintf(format, args...))
	}
}

// leavesQuorum reports whether some node keeps links in both directions to a majority, if these
// links are cut in addition to those that a long fault cuts at any time.
func (w *world) leavesQuorum(links []Link) bool {
	cut := w.links.cutByLongFaults()
	cut.add(links)
	for _, n := range w.nodes[1:] {
		var connected paxos.Addresses
		for _, other := range w.nodes[1:] {
			if !cut.separates(n.address, other.address) && other.votes() {
				connected = connected.With(other.address)
			}
		}
		if w.membership.isQuorum(connected) {
			return true
		}
	}
	return false
}
