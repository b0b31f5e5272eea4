package member

import (
	"fmt"
	"strings"
	"time"

	"multipaxos/impl/batch"
	"multipaxos/impl/paxos"
)

// sessionUpgrader starts session protocol 2 (package batch) in a cluster that an earlier release
// bootstrapped, as soon as all members run a binary that has it:
//
//	each member  proposes a poll when it starts, and the leader repeats it
//	each member  acknowledges the polls that follow its own first one in the log
//	the poller   proposes batch.UpgradeSessions once all members have acknowledged
//
// A process that acknowledges a poll was running before the poll was decided, and after. So all
// members ran the new binary at one moment, and until that moment any of them can be rolled back.
// Older binaries ignore polls, and stop at the upgrade.
//
// Invariant: acks counts only acknowledgements of the latest poll, and a change of membership
// starts a new poll. So the upgrade is proposed only if all current members have acknowledged one
// poll.
type sessionUpgrader struct {
	*nodeContext
	propose func(batch.Command)
	seed    uint64
	process string // distinguishes this process from all others

	polls    int             // proposed by this process
	poll     string          // the latest of them, until it is complete
	polledAt time.Time       // when it was proposed
	polled   paxos.Addresses // the members at that time
	acks     paxos.Addresses

	inLog bool   // a poll of this process has been applied
	toAck string // the latest poll that awaits this member's acknowledgement
}

const (
	pollEntry    = "sessions-poll "
	pollInterval = 50 * paxos.LeaderTimeout
)

func newSessionUpgrader(ctx *nodeContext, s *storage, propose func(batch.Command)) *sessionUpgrader {
	return &sessionUpgrader{nodeContext: ctx, propose: propose, seed: s.seed,
		process: fmt.Sprintf("%x.%d/", uint64(s.wal.Durable().Disk), s.wal.Segment())}
}

// handleControlEntry handles a poll or an acknowledgement, and ignores all other entries.
func (u *sessionUpgrader) handleControlEntry(text string) {
	if poll, ok := strings.CutPrefix(text, pollEntry); ok {
		// An earlier poll may be replayed from the log. It was possibly decided while this member
		// still ran an older binary.
		u.inLog = u.inLog || strings.HasPrefix(poll, u.process)
		if u.inLog {
			u.toAck = poll
		}
		return
	}

	for _, a := range u.polled.List() {
		if text == acknowledgement(a, u.poll) {
			u.acks = u.acks.With(a)
		}
	}
}

func acknowledgement(from paxos.Address, poll string) string {
	return fmt.Sprintf("sessions-ack %v %s", from, poll)
}

// tick advances the upgrade. It is called only while the state machine has session protocol 1.
func (u *sessionUpgrader) tick(members paxos.Addresses, leading bool) {
	if u.toAck != "" {
		u.propose(batch.Mark(acknowledgement(u.self, u.toAck)))
		u.toAck = ""
	}

	// A snapshot may carry a member past a poll, even its own.
	overdue := (leading || !u.inLog) && u.now.Sub(u.polledAt) > u.scaled(pollInterval)
	switch {
	case members != u.polled || overdue:
		u.polls++
		u.poll = fmt.Sprint(u.process, u.polls)
		u.polledAt = u.now
		u.polled = members
		u.acks = 0
		u.propose(batch.Mark(pollEntry + u.poll))
	case u.poll != "" && u.acks == members:
		u.poll = ""
		u.log.Info("all members are upgraded: starting session protocol 2, which rules out a rollback")
		u.propose(batch.UpgradeSessions(u.seed))
	}
}
