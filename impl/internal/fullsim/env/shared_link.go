package env

import (
	"slices"
	"sort"
	"time"

	"multipaxos/impl/paxos"
)

// A sharedLink carries the bulk frames of all peers to one node: see Options.SharedLinks. Each
// process that has frames waiting gets an equal part of the rate, as TCP connections would.
//
// The link has a clock of its own, which runs k times slower than the world's while k processes send.
// By that clock every lane has the full rate, so a frame's time of departure is known when it is sent.
type sharedLink struct {
	lag     time.Duration // how far the link's clock was behind the world's at the last update
	updated time.Duration

	waiting []waitingFrame  // by time of departure
	senders map[*Server]int // counts the waiting frames
	next    Timer
}

type waitingFrame struct {
	from     *Server
	leavesAt time.Duration // by the link's clock
	leave    func()
}

// sharesLink reports whether frames of one kind wait for the shared link of their receiver.
func (w *World) sharesLink(bulk bool) bool { return w.SharedLinks && bulk }

// laneTime returns the present time by the clock of the lanes to a node.
func (w *World) laneTime(to paxos.Address, bulk bool) time.Duration {
	if !w.sharesLink(bulk) {
		return w.Now
	}
	return w.links[to].clock(w.Now)
}

func (l *sharedLink) clock(now time.Duration) time.Duration {
	return l.updated - l.lag + (now-l.updated)/l.slowdown()
}

func (l *sharedLink) slowdown() time.Duration { return time.Duration(max(1, len(l.senders))) }

// update must precede each change of the senders, which changes the speed of the clock.
func (l *sharedLink) update(now time.Duration) { l.lag, l.updated = now-l.clock(now), now }

// add queues a frame.
func (l *sharedLink) add(w *World, f waitingFrame) {
	if l.senders == nil {
		l.senders = map[*Server]int{}
		l.next.do = func() { l.release(w) }
	}
	l.update(w.Now)
	l.senders[f.from]++
	i := sort.Search(len(l.waiting), func(i int) bool { return l.waiting[i].leavesAt > f.leavesAt })
	l.waiting = slices.Insert(l.waiting, i, f)
	l.scheduleNext(w)
}

// release lets the first frame leave.
func (l *sharedLink) release(w *World) {
	l.update(w.Now)
	f := l.waiting[0]
	l.waiting[0], l.waiting = waitingFrame{}, l.waiting[1:]
	if l.senders[f.from]--; l.senders[f.from] == 0 {
		delete(l.senders, f.from)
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
