package oracle

import (
	"slices"
	"time"

	"multipaxos/impl/internal/fullsim/env"
	"multipaxos/impl/internal/fullsim/plan"
	"multipaxos/impl/member"
	"multipaxos/impl/paxos"
)

// checkpoints checks that each checkpoint has a reason.
type checkpoints struct {
	checker
	ledger  *ledger
	servers perServer[checkpoint]
}

// A checkpoint describes a server's last checkpoint, and the start of the next.
type checkpoint struct {
	slot   paxos.Slot
	voters paxos.Voters
	fork
	next fork

	isAhead, wasAsked bool // for the next fork
}

// A fork describes a server when it began a checkpoint.
type fork struct {
	at       time.Duration
	waited   time.Duration // Server.TotalWait
	restores int
	format   format

	isAhead  bool // its store was ahead of its log
	wasAsked bool // a peer had asked for the state of its store
}

// A format has the versions whose change needs a checkpoint at once.
type format struct {
	machine  uint64
	sessions int
	oldLog   bool
}

func formatOf(s *env.Server, status *member.Status) format {
	return format{status.Version, status.SessionProtocol, s.Node.Disk.OldFormat}
}

func newCheckpoints(c checker, ledger *ledger) {
	o := &checkpoints{checker: c, ledger: ledger}
	c.world.On.TurnBegan.Do(func(s *env.Server) { o.servers.of(s).isAhead = isAheadOfLog(s.Node.Disk) })
	c.onReplica(o.turnEnded)
}

func (o *checkpoints) turnEnded(s *env.Server, r *paxos.Replica) {
	last := o.servers.of(s)
	if stored := &s.Node.Disk.Synced; stored.Slot != last.slot {
		if last.slot != 0 && stored.Slot <= min(r.Slot, o.ledger.firstOpen()) {
			o.check(s, last)
		}
		last.slot = stored.Slot
		last.fork = last.next
		last.voters = stored.State.Voters
	}
	last.wasAsked = last.wasAsked || s.HasStore && s.Probe.OffersSnapshot()
	if s.Entered().Has(plan.Checkpointing) {
		// An upgrade in the same turn may have followed the fork, and needs another checkpoint.
		last.next = fork{s.TurnAt, s.TotalWait, s.Restores, formatOf(s, &s.PreviousStatus), last.isAhead, last.wasAsked}
		last.wasAsked = false
		if s.RestoredAt >= s.TurnAt { // this restore began after the fork
			last.next.restores--
		}
	}
}

func (o *checkpoints) check(s *env.Server, last *checkpoint) {
	stored := &s.Node.Disk.Synced
	voters := stored.State.Voters
	isNew := func(v paxos.Voter) bool { return v.From > last.slot }
	if !o.enforced(clauseInterval,
		unless{last.next.wasAsked, "a peer needs the state of a store"},
		unless{last.next.isAhead, "a store is ahead of its log"},
		unless{s.Restores > last.restores, "a peer's snapshot"},
		unless{formatOf(s, &s.Status) != last.format, "upgrade"},
		unless{!slices.Equal(voters, last.voters) || slices.ContainsFunc(voters, isNew), "new voters"},
		unless{s.TotalWait-last.waited > time.Second/4 || s.Node.ResumedAt > last.at, "slow replay"},
		unless{s.PreviousStatus.LogBytes > o.world.Limits().PinnedLog, "long log"}) {
		return
	}
	due := min(o.checkpointBytes(), 8<<20)
	if size := o.ledger.bytesBelow(stored.Slot) - o.ledger.bytesBelow(last.slot); size < due {
		o.violate(clauseInterval, "%v writes a checkpoint of slot %d after only %d bytes of commands", s.Node,
			stored.Slot, size)
	}
}
