package apply

import (
	"cmp"
	"fmt"
	"slices"
	"time"

	"multipaxos/impl/batch"
	"multipaxos/impl/internal/member/base"
	"multipaxos/impl/internal/member/store"
	"multipaxos/impl/paxos"
)

// Applier runs the application's state machine outside the protocol's steps, so that heartbeats,
// votes and decisions continue while Apply, Read or Restore is slow.
//
// The Replica applies a decision in the step that receives it. The applier therefore holds back
// each message that would make the Replica call the state machine, and makes those calls in a job
// first:
//
//	event loop   a Decision for the next slot, or a Welcome (a peer's snapshot), is held
//	job          apply the batch, or restore the snapshot, and record the outputs
//	event loop   step the node with the message; the Replica gets the recorded outputs
//
// To the protocol this is a delayed message, which it tolerates anyway. The roles, the
// specification and recorded traces know nothing of it.
//
// One job runs at a time, and the event loop leaves the state machine alone meanwhile. With a fast
// state machine all three stages happen in one turn; see Member.runJob.
//
// Invariants:
//   - Between jobs, live has applied exactly what the Replica has. A mismatch stops the member with
//     errOutOfStep.
//   - While a job runs, only the job uses its instance. The event loop reports the facts that it
//     copied after the last one.
//   - heldBytes is the cost of held. Once it reaches its limit, only the node's own decisions and
//     that of the next slot are added.
//   - Only the live instance is ever restored or given a command, so the application's instances may
//     share one state.
type Applier struct {
	env          *base.Env
	newMachine   func() paxos.StateMachine // safe for concurrent use
	sessionLimit int
	clock        func() time.Time

	live  *instance // the Replica's, or the one that it will start with
	job   *Job      // nil while idle
	spare *Job      // a finished job, for reuse

	held      paxos.Slots[heldDecision]
	heldBytes int
	welcome   *heldWelcome // waits for a job
	applyJobs int          // the jobs that have applied decisions since the last job for readers

	proposalDelay time.Duration
	timers        []paxos.Timer // see DeferTimer
	suspended     bool          // no decision is applied until a checkpoint has truncated the log
	paused        bool          // no decision is applied until a checkpoint is written

	// These are used if the state machine is a store, a database that needs commits; see commit.go.
	pacer     *store.Pacer
	compareAt paxos.Slot          // Job.compareAt of the last job
	pending   *paxos.Checkpointed // see PendingCheckpoint

	lastFinished time.Time
	lastDuration time.Duration
	slowJobs     uint64
	panics       panicLog

	// Facts about the live instance as of the last job.
	version         uint64
	sessionProtocol int
	committed       paxos.Slot
	markSize        int
}

type heldDecision struct {
	from      paxos.NodeID
	proposal  paxos.Proposal
	arrivedAt time.Time
}

type heldWelcome struct {
	from    paxos.NodeID
	message paxos.Welcome
}

const (
	maxJobDecisions = 256
	jobTimeSlice    = 10 * time.Millisecond // after this long, a job stops early, between batches or queries
)

// Open creates the state machine instance with which the node starts, and restores the
// checkpoint if there is one. From then on, config.NewMachine returns the live instance, which a
// job has restored before the node asks for it.
func Open(env *base.Env, config *paxos.Config, d paxos.Durable, clock func() time.Time) (*Applier, error) {
	a := &Applier{env: env, newMachine: config.NewMachine, clock: clock, panics: panicLog{log: env.Log},
		sessionLimit: cmp.Or(config.Sessions, paxos.DefaultSessions)}
	a.live = a.newInstance()
	a.pacer = store.NewPacer(config.CheckpointBytes)
	if d.Slot != 0 && a.live.store != nil {
		a.pending = a.live.resume(&d)
		a.commitDuringReplay(config)
	} else if d.Slot != 0 {
		a.live.restore(d.State.Machine)
	}
	config.NewMachine = func() paxos.StateMachine { return a.live }
	return a, a.live.err()
}

func (a *Applier) newInstance() *instance { return newInstance(a.newMachine(), a.env.Log, a.clock) }

// IsIdle reports whether no job is running.
func (a *Applier) IsIdle() bool { return a.job == nil }

// IdleMachine returns the batch machine, unless a job is using it.
func (a *Applier) IdleMachine() (machine *batch.Machine, ok bool) {
	if a.IsIdle() {
		machine, ok = a.live.machine.(*batch.Machine)
	}
	return machine, ok
}

// Err returns why the state machine has failed, as far as that is known while a job runs.
func (a *Applier) Err() error {
	if !a.IsIdle() {
		return nil
	}
	return a.live.err()
}

// Withholds reports whether a message would make the node call the state machine, and then holds or
// drops it. r is nil until the node has joined.
func (a *Applier) Withholds(r *paxos.Replica, from paxos.NodeID, message paxos.Message) bool {
	switch message := message.(type) {
	case paxos.Welcome:
		// An outdated Welcome is dropped, because the node would restore it just to validate it.
		ahead := r == nil || r.Slot < message.Slot
		if ahead && a.RestoringSlot() < message.Slot {
			a.env.ReportOverride("welcome-awaits-applier")
			a.welcome = &heldWelcome{from, message}
		} else {
			a.env.ReportOverride("outdated-welcome")
		}
		return true
	case paxos.Decision:
		// A decision behind a gap may pass, unless the applier is about to fill that gap. The
		// Replica could then run past the end of the job, and call Apply in the event loop.
		behindGap := r != nil && r.Slot < message.Slot && !a.HasBacklog()
		known := r != nil && r.Decided(message.Slot)
		if behindGap || known {
			return false // nothing to apply
		}
		a.holdDecision(r, from, message)
		return true
	}
	return false
}

func (a *Applier) holdDecision(r *paxos.Replica, from paxos.NodeID, d paxos.Decision) {
	if other, ok := a.held.Get(d.Slot); ok {
		if other.proposal != d.Proposal {
			panic(fmt.Sprintf("member: %v: slot %d decided %v and %v", a.env.Self, d.Slot, other.proposal, d.Proposal))
		}
		return
	}

	// Nobody would repeat the node's own decision, and nothing can proceed without the next one.
	// Others beyond the limit are dropped, and fetched again once the state machine has caught up.
	isNext := r != nil && d.Slot == r.Slot
	essential := from == a.env.Self || isNext
	if essential || a.heldBytes < a.env.Limits.HeldBytes {
		a.env.ReportOverride("decision-awaits-applier")
		a.held.Put(d.Slot, heldDecision{from, d.Proposal, a.env.Now})
		a.heldBytes += base.CostOf(d.Proposal)
	} else {
		a.env.ReportOverride("applier-full")
	}
}

// Suspend stops or resumes the application of decisions.
func (a *Applier) Suspend(suspended bool) {
	if suspended && !a.suspended {
		a.env.Log.Warn("not applying commands until a checkpoint truncates the log: snapshots are too slow, or fail")
	}
	a.suspended = suspended
}

// Pause is like Suspend, for a short wait that needs no warning.
func (a *Applier) Pause(paused bool) { a.paused = paused }

// Holds reports whether the decision of a slot waits for the state machine.
func (a *Applier) Holds(slot paxos.Slot) bool { return a.held.Has(slot) }

// HasHeldFor reports whether the decision of a slot has waited for the state machine for d.
func (a *Applier) HasHeldFor(slot paxos.Slot, d time.Duration) bool {
	decision, ok := a.held.Get(slot)
	return ok && a.env.Since(decision.arrivedAt) >= d
}

// WaitsOnlyForQuery reports whether the decision of a slot has arrived during the running query.
func (a *Applier) WaitsOnlyForQuery(slot paxos.Slot) bool {
	decision, ok := a.held.Get(slot)
	return ok && a.job != nil && len(a.job.queries) > 0 && !decision.arrivedAt.Before(a.job.startedAt)
}

// HasBacklog reports whether the node has been given less than the member has received.
func (a *Applier) HasBacklog() bool { return a.held.Len() > 0 || a.RestoringSlot() != 0 }

// RestoringSlot returns the slot of the snapshot that is waiting or being restored, or 0.
func (a *Applier) RestoringSlot() paxos.Slot {
	switch {
	case a.welcome != nil:
		return a.welcome.message.Slot
	case a.job != nil && a.job.welcome != nil:
		return a.job.welcome.message.Slot
	}
	return 0
}

// WithholdsRequest reports whether an outgoing message asks for a snapshot or a decision that the
// snapshot being restored makes needless.
func (a *Applier) WithholdsRequest(message paxos.Message) bool {
	switch message := message.(type) {
	case paxos.Join:
		return a.RestoringSlot() != 0
	case paxos.Propose:
		return message.Slot < a.RestoringSlot()
	}
	return false
}

// DeferTimer keeps a timer whose step needs the state machine until TakeTimers.
func (a *Applier) DeferTimer(t paxos.Timer) { a.timers = append(a.timers, t) }

// TakeTimers returns the deferred timers once the applier is idle.
func (a *Applier) TakeTimers() (timers []paxos.Timer) {
	if a.IsIdle() {
		timers, a.timers = a.timers, nil
	}
	return timers
}

// AfterFork calls f as soon as the snapshot function that the node has just got from Fork may be
// called. That is at once, unless the state machine cannot be frozen and a job must take its
// snapshot first.
func (a *Applier) AfterFork(f func()) {
	if s := a.live.forked; s != nil {
		s.taken = f
	} else {
		f()
	}
}

// CanApply reports whether a job could apply the Replica's next slot now.
func (a *Applier) CanApply(r *paxos.Replica) bool {
	return a.IsIdle() && !a.suspended && !a.paused && r != nil && a.held.Has(r.Slot)
}

// ReleaseGapped passes the held decisions to deliver if the Replica's next slot is missing. It
// cannot apply them then, and needs them to notice the gap.
func (a *Applier) ReleaseGapped(r *paxos.Replica, deliver func(paxos.NodeID, paxos.Message)) {
	gapped := r != nil && a.held.Len() > 0 && !a.held.Has(r.Slot)
	if !gapped || a.RestoringSlot() != 0 {
		return
	}
	held := a.held
	a.held, a.heldBytes = paxos.Slots[heldDecision]{}, 0
	for slot, d := range held.All() {
		deliver(d.from, paxos.Decision{Slot: slot, Proposal: d.proposal})
	}
}

// PlanJob returns the next job, or nil if there is none or one is running. takeReaders returns the
// readers that the current state may serve.
func (a *Applier) PlanJob(r *paxos.Replica, takeReaders func() Readers) *Job {
	if !a.IsIdle() {
		return nil
	}
	if j := a.planCommit(r); j != nil {
		return j
	}
	if s := a.live.takeForked(); s != nil {
		j := a.newJob(a.live)
		j.snapshot = s
		return j
	}
	if w := a.welcome; w != nil {
		// The Replica may have reached the snapshot's slot while the Welcome waited. Restoring it
		// now could take the state machine back.
		a.welcome = nil
		if r == nil || r.Slot < w.message.Slot {
			return a.planRestore(r, w)
		}
	}

	if r != nil && a.areReadersDue(r) {
		if ready := takeReaders(); !ready.isEmpty() {
			a.applyJobs = 0
			j := a.newJob(a.live)
			j.setReaders(ready)
			if len(ready.Backups) > 0 {
				j.commitAt(r)
			}
			return j
		}
	}

	if !a.CanApply(r) {
		return nil
	}

	a.applyJobs++
	j, decisions := a.newJob(a.live), 0
	a.planSteps(j, r.Slot, r.Sessions, func(slot paxos.Slot) (p paxos.Proposal, held, ok bool) {
		if d, ok := a.held.Get(slot); ok {
			decisions++
			return d.proposal, true, decisions <= maxJobDecisions
		}
		p, ok = r.Decisions.Get(slot)
		return p, false, ok
	})
	return j
}

// SetProposalDelay takes how long commands wait before this member proposes them. That is part of
// their lag, because a leader proposes little while its state machine is behind.
func (a *Applier) SetProposalDelay(d time.Duration) { a.proposalDelay = d }

// areReadersDue reports whether the next job should serve queries. Jobs alternate between queries
// and decisions, so that neither starves. Decisions get priority once they lag, or the lag would
// grow until queries become ready only at their deadlines.
func (a *Applier) areReadersDue(r *paxos.Replica) bool {
	const maxLag, jobsWhileLagging = 5 * paxos.LeaderTimeout / 2, 4
	if !a.CanApply(r) {
		return true
	}
	if next, _ := a.held.Get(r.Slot); a.proposalDelay+a.env.Since(next.arrivedAt) > a.env.Scaled(maxLag) {
		return a.applyJobs >= jobsWhileLagging
	}
	return a.applyJobs > 0
}

func (a *Applier) newJob(i *instance) (j *Job) {
	j, a.spare = a.spare, nil
	if j == nil {
		j = new(Job)
	}
	j.instance = i
	return j
}

// Recycle takes back a job whose results have been used.
func (a *Applier) Recycle(j *Job) {
	j.reset()
	a.spare = j
}

// planRestore plans the step of a Welcome: the node restores it, and applies all decisions that
// follow without a gap, from the message or from the Replica.
func (a *Applier) planRestore(r *paxos.Replica, w *heldWelcome) *Job {
	j := &Job{welcome: w, instance: a.live}
	if r != nil { // otherwise the instance is still unused
		j.newInstance = a.newInstance
	}
	a.planSteps(j, w.message.Slot, w.message.State.Sessions, func(slot paxos.Slot) (p paxos.Proposal, _, ok bool) {
		if p, ok = w.message.Decisions.Get(slot); !ok && r != nil {
			p, ok = r.Decisions.Get(slot)
		}
		return p, false, ok
	})
	return j
}

// planSteps adds the slots from first on to j, as long as decision has them. It mirrors
// Replica.execute, which skips no-ops, membership changes and batches that it has applied before.
func (a *Applier) planSteps(j *Job, first paxos.Slot, sessions paxos.Sessions,
	decision func(paxos.Slot) (p paxos.Proposal, held, ok bool)) {
	var previous paxos.Session // the last planned batch, recorded only if another slot follows
	cloned := false
	for slot := first; ; slot++ {
		p, held, ok := decision(slot)
		if !ok {
			return
		}
		if previous.ClientID != 0 {
			if !cloned {
				// The Replica must still find these batches unexecuted, or it would skip them.
				sessions = slices.Clone(sessions)
				cloned = true
			}
			sessions.Put(previous)
			sessions.Keep(a.sessionLimit)
			previous = paxos.Session{}
		}
		step := applyStep{slot: slot, held: held}
		if p.ClientID != 0 && !sessions.Executed(p.ClientID, p.Seq) {
			step.applies, step.input = true, p.Input
			previous = paxos.Session{ClientID: p.ClientID, Seq: p.Seq, Slot: slot}
		}
		j.steps = append(j.steps, step)
	}
}

// StartJob gives the state machine to a job of PlanJob. If checksums is set, the job captures the
// state at the first log entry that asks the members to compare their states (package divergence).
func (a *Applier) StartJob(j *Job, checksums bool) {
	a.job = j
	j.checksums = checksums
	if a.live.store != nil {
		j.budget = a.pacer.Budget()
	}
	j.startedAt = a.clock()
}

// FinishJob passes the messages that a job has prepared to deliver, which steps the node.
func (a *Applier) FinishJob(node *base.Node, j *Job, deliver func(paxos.NodeID, paxos.Message)) error {
	a.job = nil
	a.recordDuration(j)
	a.panics.record(j.panics)
	a.observeStore(j)
	a.live = j.instance
	if err := a.live.err(); err != nil {
		return err
	}

	if j.snapshot != nil {
		j.snapshot.taken()
	}

	if j.welcome != nil {
		if s := a.live.store; s != nil {
			j.welcome.message.State.Machine = s.Reference()
		}
		deliver(j.welcome.from, j.welcome.message)
		r := node.Replica
		if r == nil || r.Machine != paxos.StateMachine(a.live) {
			// The node has not adopted the restored instance, and no other one is left.
			return fmt.Errorf("the snapshot from %v is invalid", j.welcome.from)
		}
		a.dropKnown(r)
	}

	for _, step := range j.steps {
		if step.held {
			d, _ := a.held.Take(step.slot)
			a.heldBytes -= base.CostOf(d.proposal)
			deliver(d.from, paxos.Decision{Slot: step.slot, Proposal: d.proposal})
		}
	}

	if len(a.live.ahead) > 0 {
		return errOutOfStep
	}
	a.RefreshFacts()
	return a.live.err()
}

// dropKnown forgets the held decisions that a Welcome has overtaken or brought. A job may stop
// before a held decision, but the Replica would run on past it if it had its own copy.
func (a *Applier) dropKnown(r *paxos.Replica) {
	held := a.held.Clone()
	for slot, d := range held.All() {
		if r.Decided(slot) {
			a.held.Take(slot)
			a.heldBytes -= base.CostOf(d.proposal)
		}
	}
}

func (a *Applier) recordDuration(j *Job) {
	a.lastFinished, a.lastDuration = a.env.Now, j.result.Duration
	if j.result.Duration < a.env.Scaled(paxos.LeaderTimeout) {
		return
	}
	a.slowJobs++
	a.env.Log.Warn("the state machine is slow", "method", j.method(), "took", a.lastDuration, "slow_calls", a.slowJobs)
}

// RecentDelay estimates how long the state machine currently takes for a batch.
func (a *Applier) RecentDelay() (delay time.Duration) {
	if a.env.Since(a.lastFinished) < a.lastDuration {
		delay = a.lastDuration
	}
	if a.job != nil {
		delay = max(delay, a.env.Since(a.job.startedAt))
	}
	return delay
}

// TakeRecovered returns the control entries that the node has replayed from its log, and logs the
// panics of that replay.
func (a *Applier) TakeRecovered() (entries []string) {
	entries = a.live.entries
	a.panics.record(a.live.panics)
	a.live.entries = nil
	a.live.panics = nil
	a.RefreshFacts()
	return entries
}

// Close closes the state machine. No job or background task may be running.
func (a *Applier) Close() error {
	// If the member stopped before it took the result of a job, nobody else knows what that opened.
	if j := a.job; j != nil {
		j.result.Capture.View.Release()
		a.live = j.instance
	}
	return closeMachine(a.live.Inner())
}

// RefreshFacts copies what Stats reports about the state machine. FinishJob calls it, and so must
// whoever else has changed that machine.
func (a *Applier) RefreshFacts() {
	if machine, ok := a.IdleMachine(); ok {
		a.version = machine.Version()
		a.sessionProtocol = machine.SessionProtocol()
		if s := a.live.store; s != nil {
			a.committed, a.markSize = s.Slot(), s.MarkSize()
		}
	}
}
