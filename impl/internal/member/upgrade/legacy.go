package upgrade

import (
	"fmt"
	"strings"
	"time"

	"multipaxos/impl/batch"
	"multipaxos/impl/internal/member/base"
	"multipaxos/impl/internal/member/peermsg"
	"multipaxos/impl/paxos"
)

// This file is needed only in a cluster that release 3 or older has bootstrapped.

// SessionUpgrader starts session protocol 2 (package batch) in a cluster that an earlier release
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
type SessionUpgrader struct {
	env     *base.Env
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

const pollInterval = 50 * paxos.LeaderTimeout

// NewSessionUpgrader returns the SessionUpgrader of a process that started with log segment boot.
// If it makes the upgrade, the cluster gets the given seed. propose adds a command to the log.
func NewSessionUpgrader(env *base.Env, disk paxos.DiskID, boot, seed uint64,
	propose func(batch.Command)) *SessionUpgrader {
	return &SessionUpgrader{env: env, propose: propose, seed: seed, process: fmt.Sprintf("%x.%d/", uint64(disk), boot)}
}

// HandleControlEntry handles a poll or an acknowledgement, and ignores all other entries.
func (u *SessionUpgrader) HandleControlEntry(text string) {
	if poll, ok := strings.CutPrefix(text, peermsg.PollEntry); ok {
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

func acknowledgement(from paxos.NodeID, poll string) string {
	return fmt.Sprintf(peermsg.AckFormat, from, poll)
}

// Tick advances the upgrade. It is called only while the state machine has session protocol 1.
func (u *SessionUpgrader) Tick(members paxos.Addresses, leading bool) {
	if u.toAck != "" {
		u.propose(batch.Mark(acknowledgement(u.env.Self, u.toAck)))
		u.toAck = ""
	}

	// A snapshot may carry a member past a poll, even its own.
	overdue := (leading || !u.inLog) && u.env.Since(u.polledAt) > u.env.Scaled(pollInterval)
	switch {
	case members != u.polled || overdue:
		u.polls++
		u.poll = fmt.Sprint(u.process, u.polls)
		u.polledAt = u.env.Now
		u.polled = members
		u.acks = 0
		u.propose(batch.Mark(peermsg.PollEntry + u.poll))
	case u.poll != "" && u.acks == members:
		u.poll = ""
		u.env.Log.Info("all members are upgraded: starting session protocol 2, which rules out a rollback")
		u.propose(batch.UpgradeSessions(u.seed))
	}
}
