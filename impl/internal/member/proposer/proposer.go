package proposer

import (
	"math"
	"time"

	"multipaxos/impl/batch"
	"multipaxos/impl/internal/member/base"
	"multipaxos/impl/internal/member/call"
	"multipaxos/impl/paxos"
)

// Proposer tracks the batches that this node has in flight, and paces new ones. A turn is one pass
// of the member's event loop, whose writes share an fsync.
//
// A batch costs every member a slot, a write and a few messages, regardless of its size. One batch is
// therefore in flight at a time, and the commands that arrive meanwhile form the next. Only where a
// batch takes much longer than its fsync are they pipelined, up to pipelineDepth at a time. Clients
// that got their responses together tend to send their next commands together, so the next batch
// waits for the next turn; otherwise the first of those commands would leave alone.
//
// A full batch waits for none of this, so that processors, links and disks work at the same time.
// The exception is a disk whose latency outweighs all that work. Many full batches can be in flight,
// and share an fsync. Under heavy load the window grows, and with it the size of a batch.
//
// Invariants:
//   - inFlight and inFlightBytes are the number and the size of the batches in busy lanes.
//   - Each batch of a lane has a higher sequence number than the last, so a late response to an
//     abandoned batch never completes its successor.
//   - A busy lane keeps its calls in the order of the batch, even canceled ones, because responses
//     are matched by position.
type Proposer struct {
	env           *base.Env
	disk          paxos.DiskID
	offset        uint64 // even, and random for each process; see lanes.go
	lanes         [base.MaxProposals]proposalLane
	inFlight      int
	inFlightBytes int
	window        proposalWindow // limits the bytes in flight
	budget        syncBudget     // limits the bytes of one turn
	bottleneck    bottleneck     // tells whether the distance or the disk delays batches
	lastProposed  time.Time
	lastCompleted time.Time // the last turn that answered several commands
	answered      int       // the commands answered in this turn
	pausedUntil   time.Time // no batch leaves before then; see package leadership

	totalBatches, totalCommands uint64

	commands []batch.Command // scratch space
}

// A proposalLane carries one batch at a time. Each lane is a separate client of the protocol,
// because applying a client's later command first would withdraw its earlier one. See
// lanes.go for their IDs.
type proposalLane struct {
	client     paxos.ClientID
	seq        uint64
	busy       bool
	proposedAt time.Time
	size       int
	calls      []*call.Call
}

// carries reports whether a is the response to the lane's batch in flight.
func (l *proposalLane) carries(a paxos.Answer) bool {
	return l.busy && l.client == a.ClientID && l.seq == a.Seq
}

// A Batch is a batch as the node's Invoke takes it.
type Batch struct {
	Client paxos.ClientID
	Seq    uint64
	Input  string
}

const (
	pipelineDepth = 16
	// minProposalGap bounds the processor time that a pipeline of tiny batches takes.
	minProposalGap = 500 * time.Microsecond
)

// New returns the proposer of a process that started with log segment boot, and has drawn random.
func New(env *base.Env, disk paxos.DiskID, boot, random uint64) *Proposer {
	p := &Proposer{env: env, disk: disk, window: proposalWindow{env: env}, budget: syncBudget{env: env}}
	p.offset = (random % offsetLimit) &^ 1
	for i := range p.lanes {
		p.lanes[i].client, p.lanes[i].seq = firstLaneID(disk, i, boot)
		p.lanes[i].seq += p.offset
	}
	return p
}

// nextOpening returns when the next batch may leave. If ok is false, one must complete first.
func (p *Proposer) nextOpening() (at time.Time, ok bool) {
	// This turn has a batch already. If the rest waited, it would need an fsync of its own.
	sharesFsync := p.budget.commands > 0 && p.inFlight > 0
	isPaced := p.inFlight > 0 && !sharesFsync
	if isPaced && !p.bottleneck.isDistance() && !p.fitsSecondBatch() || !p.hasRoom() {
		return time.Time{}, false
	}

	if isPaced {
		// Without a gap, a burst of commands would fill all lanes with tiny batches, and the rest
		// would wait for a whole round trip.
		at = p.lastProposed.Add(max(p.bottleneck.roundTrip.Get()/pipelineDepth, minProposalGap))
	}
	if !sharesFsync {
		at = base.Latest(at, p.lastCompleted.Add(1)) // a nanosecond later means the next turn
	}
	return base.Latest(base.Latest(p.env.Now, at), p.pausedUntil), true
}

// fitsSecondBatch reports whether a lone command is in flight, and leaves the disks idle. Two callers
// would otherwise take turns. Under load batches are larger, so this cannot keep a pipeline going.
func (p *Proposer) fitsSecondBatch() bool {
	return p.inFlight == 1 && p.bottleneck.leavesDisksIdle() && p.CommandsInFlight()[call.InOrder] == 1
}

func (p *Proposer) hasRoom() bool {
	return p.inFlight < p.env.Limits.Proposals && p.inFlightBytes < p.window.bytes() && !p.budget.isSpent()
}

// SpareLanes returns how many more batches may be smaller than necessary. Half of the lanes are kept
// for later commands, which would otherwise wait for a round trip. Behind a saturated disk those wait
// anyway, and there is no limit.
func (p *Proposer) SpareLanes() int {
	if p.bottleneck.isDiskBandwidth() {
		return math.MaxInt
	}
	return p.env.Limits.Proposals/2 - p.inFlight
}

// SetPath takes the round trip between the leader and a majority, and the duration of an fsync that
// has little to write.
func (p *Proposer) SetPath(roundTrip, idleFsync time.Duration) {
	p.budget.roundTrip = max(roundTrip, 0)
	p.bottleneck.setPath(p.budget.roundTrip, idleFsync)
}

// EndTurn takes the duration of the turn's fsync, or 0 if it had none.
func (p *Proposer) EndTurn(fsync time.Duration) {
	p.budget.endTurn(fsync)
	p.answered = 0
	if fsync > 0 {
		p.bottleneck.recordFsync(fsync)
	}
}

// WantsOneFrame reports whether the turn's batches so far should wait for its further ones. A
// follower syncs as soon as it has a frame, so a second frame would wait for a second fsync.
func (p *Proposer) WantsOneFrame() bool {
	// A frame is delivered whole, and small batches do not show that a link is slow. So the frame
	// stays within what the cluster is known to decide in this part of a leader timeout.
	const framesPerTimeout = 4
	return p.budget.commands > 0 && p.bottleneck.isDiskLatency() &&
		p.budget.bytes < p.window.completed()/framesPerTimeout
}

// CanProposeFull reports whether a full batch may leave now.
func (p *Proposer) CanProposeFull() bool {
	if p.bottleneck.isDiskLatency() {
		return p.CanPropose()
	}
	return p.hasRoom() && !p.env.Now.Before(p.pausedUntil)
}

// CanPropose reports whether a batch of any size may leave now.
func (p *Proposer) CanPropose() bool {
	at, ok := p.nextOpening()
	return ok && !p.env.Now.Before(at)
}

// NextDeadline returns when a batch that is being held back may leave, if that is before next.
func (p *Proposer) NextDeadline(next time.Time) time.Time {
	if p.budget.wasSpent {
		return p.env.Now
	}
	if at, ok := p.nextOpening(); ok && p.env.Now.Before(at) {
		return base.Earliest(next, at)
	}
	return next
}

// PauseUntil holds back new batches until t. It replaces an earlier pause.
func (p *Proposer) PauseUntil(t time.Time) { p.pausedUntil = t }

// StartBatch encodes the calls that fill appends to its argument, and tracks them as in flight.
// It requires a free lane.
func (p *Proposer) StartBatch(fill func(calls []*call.Call, limit int) []*call.Call) Batch {
	i := 0
	for p.lanes[i].busy {
		i++
	}
	l := &p.lanes[i]
	l.calls = fill(l.calls, p.budget.room(p.window.batchBytes()))
	for _, c := range l.calls {
		p.commands = append(p.commands, c.Command)
	}
	input := batch.Encode(p.commands)
	clear(p.commands)
	p.commands = p.commands[:0]

	l.seq += 2 // odd numbers are for the batches that replace large outputs
	l.busy = true
	l.proposedAt = p.env.Now
	l.size = len(input)
	p.inFlight++
	p.inFlightBytes += l.size
	p.lastProposed = p.env.Now
	p.budget.bytes += l.size
	p.budget.commands += len(l.calls)
	p.totalBatches++
	p.totalCommands += uint64(len(l.calls))
	return Batch{l.client, l.seq, input}
}

// CompleteBatch passes the result of each command in an applied batch to finish. It returns when
// the batch was proposed; ok is false if the batch was abandoned.
func (p *Proposer) CompleteBatch(a paxos.Answer, finish func(*call.Call, batch.Answer)) (
	proposedAt time.Time, ok bool) {
	for i := range p.lanes {
		l := &p.lanes[i]
		if !l.carries(a) {
			continue
		}
		answers, err := batch.Answers(a.Output, len(l.calls))
		if err != nil {
			panic(err) // batch.Machine answers every valid batch
		}
		for j, c := range l.calls {
			c.SharesOutput = 2*len(answers[j].Output) < len(a.Output)
			finish(c, answers[j])
		}
		// A single client has nobody to wait for, and an extra turn would only add to its latency.
		if p.answered += len(l.calls); p.answered > 1 {
			p.lastCompleted = p.env.Now
		}
		p.bottleneck.recordBatch(p.env.Since(l.proposedAt))
		p.window.recordCompleted(l.size)
		p.freeLane(l)
		return l.proposedAt, true
	}
	return time.Time{}, false
}

// AbandonAll stops waiting for the batches in flight, and passes each to cancel without its input.
// Their commands may still be applied.
func (p *Proposer) AbandonAll(cancel func(Batch)) {
	for i := range p.lanes {
		if p.lanes[i].busy {
			p.abandon(i, func(b Batch, _ []*call.Call) { cancel(b) })
		}
	}
}

// abandon passes the batch in a busy lane to retry, with its calls but without its input, and frees
// the lane. retry must not keep the slice of calls.
func (p *Proposer) abandon(lane int, retry func(Batch, []*call.Call)) {
	l := &p.lanes[lane]
	retry(Batch{Client: l.client, Seq: l.seq}, l.calls)
	p.freeLane(l)
}

func (p *Proposer) freeLane(l *proposalLane) {
	clear(l.calls)
	l.calls, l.busy = l.calls[:0], false
	p.inFlight, p.inFlightBytes = p.inFlight-1, p.inFlightBytes-l.size
}

// CommandsInFlight counts the commands in the batches that await their answers, by their track.
func (p *Proposer) CommandsInFlight() (n [call.NumTracks]int) {
	for i := range p.lanes {
		if calls := p.lanes[i].calls; len(calls) > 0 {
			n[calls[0].Track] += len(calls)
		}
	}
	return n
}

// Stats describe a Proposer.
type Stats struct {
	InFlight, InFlightBytes int    // the batches that await their answers
	Batches, Commands       uint64 // proposed since the process started
}

// Stats returns the current statistics.
func (p *Proposer) Stats() Stats {
	return Stats{p.inFlight, p.inFlightBytes, p.totalBatches, p.totalCommands}
}

// IsStreaming reports whether the load has made the window grow, and uses that room.
func (p *Proposer) IsStreaming() bool {
	limits := &p.env.Limits
	return p.inFlightBytes > limits.MinWindow+limits.FullBatchBytes() && p.window.bytes() > limits.MinWindow
}
