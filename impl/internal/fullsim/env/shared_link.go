package env

import (
	"slices"
	"sort"
	"time"

	"multipaxos/impl/paxos"
)

// A sharedLink carries the bulk frames of all peers to one node, or those of one node to all peers:
// see Options.SharedLinks and Options.Uplink. Each connection that has frames waiting gets an equal
// part of the rate, as with TCP.
//
// The link has a clock of its own, which runs k times slower than the world's while k connections
// send. By that clock every lane has the full rate, so a frame's time of departure is known when it
// is sent.
type sharedLink struct {
	slowness int // slows the clock by a further factor, unless it is 0

	lag     time.Duration // how far the link's clock was behind the world's at the last update
	updated time.Duration

	waiting []waitingFrame     // by time of departure
	senders map[connection]int // counts the waiting frames
	next    Timer
}

type connection struct {
	from *Server
	to   paxos.Address
}

type waitingFrame struct {
	connection
	leavesAt time.Duration // by the link's clock
	leave    func()
}

// linkTo returns the shared link for which the node's frames to a peer wait, or nil.
func (n *Node) linkTo(to paxos.Address, bulk bool) *sharedLink {
	switch {
	case bulk && n.ID == n.w.Uplink.Node:
		return &n.w.uplink
	case bulk && n.w.SharedLinks:
		return &n.w.links[to]
	}
	return nil
}

// laneTime returns the present time by the clock of the node's lane to a peer.
func (n *Node) laneTime(to paxos.Address, bulk bool) time.Duration {
	if l := n.linkTo(to, bulk); l != nil {
		return l.clock(n.w.Now)
	}
	return n.w.Now
}

func (l *sharedLink) clock(now time.Duration) time.Duration {
	return l.updated - l.lag + (now-l.updated)/l.slowdown()
}

func (l *sharedLink) slowdown() time.Duration {
	return time.Duration(max(1, len(l.senders)) * max(1, l.slowness))
}

// update must precede each change of the senders, which changes the speed of the clock.
func (l *sharedLink) update(now time.Duration) { l.lag, l.updated = now-l.clock(now), now }

// add queues a frame.
func (l *sharedLink) add(w *World, f waitingFrame) {
	if l.senders == nil {
		l.senders = map[connection]int{}
		l.next.do = func() { l.release(w) }
	}
	l.update(w.Now)
	l.senders[f.connection]++
	i := sort.Search(len(l.waiting), func(i int) bool { return l.waiting[i].leavesAt > f.leavesAt })
	l.waiting = slices.Insert(l.waiting, i, f)
	l.scheduleNext(w)
}

// release lets the first frame leave.
func (l *sharedLink) release(w *World) {
	l.update(w.Now)
	f := l.waiting[0]
	l.waiting[0], l.waiting = waitingFrame{}, l.waiting[1:]
	if l.senders[f.connection]--; l.senders[f.connection] == 0 {
		delete(l.senders, f.connection)
	}
	l.scheduleNext(w)
	f.leave()
}

func (l *sharedLink) scheduleNext(w *World) {
	if len(l.waiting) == 0 {
		return
	}
	now, first, last := l.clock(w.Now), l.waiting[0], l.waiting[len(l.waiting)-1]
	w.schedule(&l.next, w.Now+(first.leavesAt-now)*l.slowdown())
	w.noteWork(max(l.next.at, w.Now+last.leavesAt-now)) // the queue lasts at least so long
}
