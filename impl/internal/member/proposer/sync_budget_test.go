package proposer

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"multipaxos/impl/internal/member/membertest"
	"multipaxos/impl/paxos"
)

func TestFsyncsStayShortUnlessOneCommandTakesLong(t *testing.T) {
	const size, perCommand = 1000, time.Millisecond
	for fixed, want := range map[time.Duration]time.Duration{
		time.Millisecond:        usualFsync,
		paxos.LeaderTimeout / 2: paxos.LeaderTimeout,
	} {
		b := syncBudget{env: membertest.Env()}
		b.bytes, b.commands = size, 1
		b.endTurn(perCommand) // the disk may have been faster once
		var fsync time.Duration
		for range 50 {
			for !b.isSpent() && b.commands < 5000 {
				b.bytes += size
				b.commands++
			}
			fsync = fixed + time.Duration(b.commands)*perCommand
			b.endTurn(fsync)
		}
		require.InEpsilon(t, want, fsync, 0.05, fixed)
	}
}

func TestSmallWriteDoesNotHoldBackTheNextBurst(t *testing.T) {
	b := syncBudget{env: membertest.Env()}
	before := b.room(1 << 20)
	b.bytes, b.commands = 100, 1
	b.endTurn(30 * time.Millisecond)
	require.Equal(t, before, b.room(1<<20))
}

func TestFirstTurnHasABudget(t *testing.T) {
	b := syncBudget{env: membertest.Env()}
	require.False(t, b.isSpent())
	b.bytes = 256 << 10
	require.True(t, b.isSpent())
}
