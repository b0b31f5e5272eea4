package oracle

import (
	"fmt"
	"maps"
	"strings"
	"time"

	"multipaxos/impl/internal/fullsim/env"
	"multipaxos/impl/internal/fullsim/plan"
	"multipaxos/impl/internal/member/peermsg"
	"multipaxos/impl/paxos"
)

// transfers checks that bulk data moves at the speed of the link. Nothing is sent again while its
// bytes still arrive, and a slow link makes a snapshot late, but never makes it fail.
type transfers struct {
	checker
	fetches    perServer[fetch]
	inTransit  map[cargo]transit
	failedAt   time.Duration // when a member last could not read, store or verify a snapshot
	campaignAt time.Duration // when a member last sent Prepare
}

// A cargo identifies a chunk, a vote request or a decision between two processes.
type cargo struct {
	from, to *env.Server
	slot     paxos.Slot
	ballot   paxos.Ballot // of an Accept
	chunkEnd uint64       // of a chunk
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

// A fetch is a server's attempt to get a snapshot, from the first chunk until it has one. It is zero
// while there is none. A fault restarts its accounts.
type fetch struct {
	slot paxos.Slot // of the first snapshot that it was sent
	size int        // of the largest

	since      time.Duration
	chunkBytes int
	otherTime  time.Duration // for which other frames have occupied the links that carry the chunks
	senders    paxos.Addresses
}

// fetchTimeouts is how many leader timeouts a snapshot may take, besides its time on the link.
const fetchTimeouts = 5

func newTransfers(c checker) {
	o := &transfers{checker: c, inTransit: map[cargo]transit{}}
	c.world.On.Sent.Do(o.sent)
	c.world.On.TurnEnded.Do(o.endFetch)
	c.world.On.Tick.Do(o.tick)
	c.world.On.Warned.Do(func(w env.Warning) {
		if strings.HasPrefix(w.Message, "cannot ") || strings.HasPrefix(w.Message, "snapshot rejected") {
			o.failedAt = c.world.Now
		}
	})
}

// undisturbedSince reports whether nothing since a time can have lost a frame, or cost a snapshot
// its sender.
func (o *transfers) undisturbedSince(at time.Duration) bool {
	return o.world.CalmSince(at) && max(o.failedAt, o.world.EchoesUntil) <= max(at, 0) && o.world.DivergedDisk == nil
}

// involvesOldRelease reports whether a node at either end treats the other as release 2,
// which cannot say what has arrived.
func (o *transfers) involvesOldRelease(since time.Duration) bool {
	return o.world.OldReleaseUntil(1) > since
}

func (o *transfers) sent(f env.Frame) {
	to := o.world.Node(f.To)
	if to == nil || to.Server == nil || f.From.Node.Foreign || !f.From.CanDial(to) {
		return
	}

	arrival := f.Arrival()
	chunkBytes := 0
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
			chunkBytes += size
			o.sentChunk(c, int(m.Piece.Size), size)
		}

		mayBeRepeated := arrival-o.world.Now > o.world.ShortestTimeout()/10 // no timer is shorter
		if size > 0 && mayBeRepeated {
			o.checkCopy(c, size, arrival)
		}
	}

	if fetch := o.fetches.of(to.Server); f.Bulk && fetch.senders.Has(f.From.Node.ID) {
		fetch.otherTime += o.world.TimeOnLink(len(f.Bytes) - chunkBytes)
	}
}

// checkCopy checks that a link is not filled with what it already carries.
func (o *transfers) checkCopy(c cargo, size int, arrival time.Duration) {
	t := o.inTransit[c]
	if t.arrival <= o.world.Now {
		o.inTransit[c] = transit{sentAt: o.world.Now, arrival: arrival}
		o.enforced(clauseNoCopies)
		return
	}

	const maxDuplicateDelay = time.Second // of a request, on a lossy link
	if !o.enforced(clauseNoCopies,
		unless{o.involvesOldRelease(t.sentAt), "release 2"},
		unless{!o.undisturbedSince(t.sentAt - maxDuplicateDelay), "the first copy may be lost"},
		unless{c.chunkEnd == 0 && o.campaignAt >= t.sentAt, "a new leader may have dropped the first copy"}) {
		return
	}
	o.violate(clauseNoCopies, "%v sends %v %s again, although its %d bytes left %v ago and are still on the link",
		c.from.Node, c.to.Node, c, size, o.world.Now-t.sentAt)
}

func (o *transfers) sentChunk(c cargo, snapshotSize, size int) {
	f := o.fetches.of(c.to)
	if f.size == 0 {
		if !c.to.Stages.Has(plan.Fetching) { // the request was late
			return
		}
		*f = fetch{slot: c.slot, since: o.world.Now}
	}
	if from := c.from.Node; !f.senders.Has(from.ID) {
		f.senders = f.senders.With(from.ID)
		f.otherTime += from.BulkDelay(c.to.Node.ID)
	}
	f.size = max(f.size, snapshotSize)
	f.chunkBytes += size
}

func (o *transfers) endFetch(s *env.Server) {
	f := o.fetches.of(s)
	if f.size == 0 {
		return
	}
	r := s.Node.Replica()
	if s.Stages.Has(plan.Restoring) || r != nil && r.Slot >= f.slot || s.Status.Removed {
		*f = fetch{}
	}
}

func (o *transfers) tick() {
	maps.DeleteFunc(o.inTransit, func(_ cargo, t transit) bool { return t.arrival <= o.world.Now })
	for _, n := range o.world.Nodes {
		if n.Up() && o.fetches.of(n.Server).size > 0 {
			o.checkFetch(n, o.fetches.of(n.Server))
		}
	}
}

// checkFetch checks the time and the bytes of a snapshot. Both grow if it fails and starts over.
func (o *transfers) checkFetch(n *env.Node, f *fetch) {
	// After a fault, members need time to find each other again.
	recovering := !o.undisturbedSince(f.since - faultTimeouts*o.world.Timeout())
	if !o.enforced(clauseLinkSpeed,
		unless{o.involvesOldRelease(f.since), "release 2"},
		unless{recovering, "soon after a fault"}) {
		*f = fetch{slot: f.slot, size: f.size, since: o.world.Now}
		for _, peer := range o.world.Nodes { // what the links hold may be in vain
			f.otherTime = max(f.otherTime, peer.BulkDelay(n.ID))
		}
		return
	}

	if f.chunkBytes > f.size*12/10 {
		o.violate(clauseLinkSpeed, "%v was sent %d bytes for a snapshot of %d", n, f.chunkBytes, f.size)
	}
	onDisks := 2*time.Duration(float64(f.size)/o.world.DiskRate*1e9) + o.world.StateTime
	allowed := o.world.TimeOnLink(f.size)*13/10 + f.otherTime + onDisks + fetchTimeouts*o.world.Timeout()
	if took := o.world.Now - f.since; took > allowed {
		o.violate(clauseLinkSpeed, "%v has been fetching a snapshot of %d bytes for %v, but the link needs only %v. %s",
			n, f.size, took, o.world.TimeOnLink(f.size), o.world.Describe())
	}
}
