package oracle

import (
	"fmt"
	"maps"
	"strings"
	"time"

	"multipaxos/impl/internal/fullsim/env"
	"multipaxos/impl/internal/member/peermsg"
	"multipaxos/impl/paxos"
)

// copies checks that nothing is sent again while its bytes still arrive. On a slow link, each copy
// would cause the next.
type copies struct {
	checker
	inTransit  map[cargo]transit
	failedAt   time.Duration // when a member last could not read, store or verify a snapshot
	campaignAt time.Duration // when a member last sent Prepare
}

// A cargo identifies a chunk, a vote request or a decision between two processes.
type cargo struct {
	from, to *env.Server
	slot     paxos.Slot
	ballot   paxos.Ballot // set only for an Accept
	chunkEnd uint64       // set only for a chunk
}

func (c cargo) String() string {
	switch {
	case c.chunkEnd > 0:
		return fmt.Sprint("a chunk of the snapshot of slot ", c.slot)
	case c.ballot != paxos.Ballot{}:
		return fmt.Sprint("the Accept of slot ", c.slot)
	}
	return fmt.Sprint("the decision of slot ", c.slot)
}

// A transit is the time that a cargo spends on its link.
type transit struct{ sentAt, arrival time.Duration }

func newCopies(c checker) {
	o := &copies{checker: c, inTransit: map[cargo]transit{}}
	c.world.On.Sent.Do(o.sent)
	c.world.On.Tick.Do(func() {
		maps.DeleteFunc(o.inTransit, func(_ cargo, t transit) bool { return t.arrival <= o.world.Now })
	})
	c.world.On.Warned.Do(func(w env.Warning) {
		if strings.HasPrefix(w.Message, "cannot ") || strings.HasPrefix(w.Message, "snapshot rejected") {
			o.failedAt = c.world.Now
		}
	})
}

// undisturbedSince reports whether nothing since a time can have lost a frame, or cost a snapshot
// its sender.
func (o *copies) undisturbedSince(at time.Duration) bool {
	return o.world.CalmSince(at) && max(o.failedAt, o.world.EchoesUntil) <= max(at, 0) && o.world.DivergedDisk == nil
}

func (o *copies) sent(f env.Frame) {
	to := o.world.Node(f.To)
	if to == nil || to.Server == nil || f.From.Node.Foreign || !f.From.CanDial(to) {
		return
	}

	arrival := f.Arrival()
	for i := range f.Parts {
		c := cargo{from: f.From, to: to.Server}
		var size int
		switch m := f.Parts[i].Paxos.(type) {
		case paxos.Accept:
			c.slot, c.ballot, size = m.Slot, m.BallotNum, len(m.Proposal.Input)
		case paxos.Prepare:
			o.campaignAt = o.world.Now
		case paxos.Decision:
			c.slot, size = m.Slot, len(m.Proposal.Input)
		}
		if m, ok := f.Parts[i].Message.(peermsg.Chunk); ok {
			size = len(m.Piece.Text)
			c.slot, c.chunkEnd = m.Piece.Slot, m.Piece.Offset+uint64(size)
		}

		mayBeRepeated := arrival-o.world.Now > o.world.ShortestTimeout()/10 // no timer is shorter
		if size > 0 && mayBeRepeated {
			o.checkCopy(c, size, arrival)
		}
	}
}

// checkCopy checks that a link is not filled with what it already carries.
func (o *copies) checkCopy(c cargo, size int, arrival time.Duration) {
	t := o.inTransit[c]
	if t.arrival <= o.world.Now {
		o.inTransit[c] = transit{sentAt: o.world.Now, arrival: arrival}
		o.enforced(clauseNoCopies)
		return
	}

	const maxDuplicateDelay = time.Second // how late a lossy link may duplicate a request
	if !o.enforced(clauseNoCopies,
		unless{o.world.OldReleaseUntil(1) > t.sentAt, "release 2"}, // it cannot say what has arrived
		unless{!o.undisturbedSince(t.sentAt - maxDuplicateDelay), "the first copy may be lost"},
		unless{c.chunkEnd == 0 && o.campaignAt >= t.sentAt, "a new leader may have dropped the first copy"}) {
		return
	}
	o.violate(clauseNoCopies, "%v sends %v %s again, although its %d bytes left %v ago and are still on the link",
		c.from.Node, c.to.Node, c, size, o.world.Now-t.sentAt)
}
