package proposer

import (
	"cmp"
	"time"

	"multipaxos/impl/internal/member/base"
)

// A syncBudget limits the bytes that a leader proposes in one turn of its event loop, because one
// fsync writes them all. No heartbeat or response to a ping (pong) leaves during an fsync, so
// megabytes in a single one would make a busy disk look like a dead member. After a turn with
// proposals, the limit follows what the disk would sync in targetFsync. Only a slower fsync lowers
// the limit.
//
// Invariant: each turn may propose one command.
type syncBudget struct {
	env             *base.Env
	roundTrip       time.Duration // between the leader and a majority
	limit           int           // in bytes; 0 until the first fsync
	single          time.Duration // the last fsync of a single command, which no limit would shorten
	bytes, commands int           // proposed in this turn
	wasSpent        bool          // the last turn has reached the limit
}

const (
	// usualFsync is long enough for most disks. A command waits for several, under any leader timeout.
	usualFsync = 50 * time.Millisecond
	// singlesPerFsync is how many times as long as that of a single command an fsync may be. A disk
	// with a high latency then spends most of an fsync on writing.
	singlesPerFsync = 8
	// minSinglesPerFsync lets a disk that is too slow for maxFsync still batch its commands.
	minSinglesPerFsync = 2
	// fsyncsPerPong is about how many fsyncs of the two event loops delay a ping and its pong.
	fsyncsPerPong = 5
)

// maxFsync returns how long an fsync may take. Each pong must arrive before the previous one
// expires. The result is less than half a timeout, which is how late a heartbeat may be.
func (b *syncBudget) maxFsync() time.Duration {
	return (b.env.Scaled(base.ContactTimeout-base.ProbeInterval) - b.roundTrip) / fsyncsPerPong
}

// targetFsync returns how long the fsync of a full turn should take.
func (b *syncBudget) targetFsync() time.Duration {
	efficient := max(usualFsync, singlesPerFsync*b.single) // amortizes the disk's latency
	safe := min(efficient, b.maxFsync())                   // keeps heartbeats on time
	floor := minSinglesPerFsync * b.single                 // still batches
	return max(safe, floor)
}

// bytesPerTurn returns the limit. A new leader knows nothing of its disk yet, and gets the windows of
// all members at once.
func (b *syncBudget) bytesPerTurn() int { return cmp.Or(b.limit, base.LargeMessage) }

// room returns how many of the wanted bytes this turn may still propose.
func (b *syncBudget) room(wanted int) int { return min(wanted, b.bytesPerTurn()-b.bytes) }

func (b *syncBudget) isSpent() bool { return b.room(1) <= 0 }

// endTurn sets the next turn's limit from the duration of this turn's fsync, which is 0 without
// one.
func (b *syncBudget) endTurn(fsync time.Duration) {
	b.wasSpent = b.isSpent()
	if b.commands == 1 {
		b.single = fsync
	}
	if b.commands > 0 {
		target := b.targetFsync()
		limit := float64(b.bytes) * float64(target) / float64(max(fsync, 1))
		if fsync > target {
			// The last command may exceed the limit, which must still be able to fall to a single one.
			limit -= float64(b.bytes / b.commands)
		} else {
			// A small write mostly measures the disk's latency, and must not hold back the next burst.
			limit = max(limit, float64(b.bytesPerTurn()))
		}
		b.limit = int(max(1, min(limit, float64(b.env.Limits.Queue.Bytes))))
	}
	b.bytes, b.commands = 0, 0
}
