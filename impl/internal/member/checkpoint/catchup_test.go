package checkpoint_test

import (
	"log/slog"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"multipaxos/impl/internal/member/base"
	"multipaxos/impl/internal/member/checkpoint"
	"multipaxos/impl/internal/member/membertest"
	"multipaxos/impl/internal/member/peermsg"
	"multipaxos/impl/paxos"
)

// If the peer truncates its log too early, the member needs one snapshot after another. If it never
// does, its disk fills.
func TestPeerKeepsItsLogForAsLongAsAMemberCatchesUp(t *testing.T) {
	env, requests := membertest.Env(), 0
	peer := checkpoint.NewPins(env, nil)
	own := checkpoint.NewPins(env, func(to paxos.NodeID, m peermsg.Message) {
		require.EqualValues(t, 2, to)
		requests++
		peer.HandleRequest(1, m.(peermsg.LogRequest).Slot)
	})
	peers := func() paxos.Addresses { return paxos.AddressesOf(1, 2) }

	for _, phase := range []struct {
		name               string
		replica            *paxos.Replica
		snapshot, pinned   paxos.Slot
		restored, caughtUp bool
	}{
		{name: "empty", pinned: base.NoSlot},
		{name: "fetching", snapshot: 10, pinned: 10},
		{name: "the fetch has failed", pinned: base.NoSlot},
		{name: "fetching it again", snapshot: 10, pinned: 10},
		{name: "fetching another", snapshot: 20, pinned: 20},
		{name: "replaying", replica: &paxos.Replica{Slot: 20}, restored: true, pinned: 20},
		{name: "caught up", replica: &paxos.Replica{Slot: 30}, caughtUp: true, pinned: base.NoSlot},
		{name: "lagging", replica: &paxos.Replica{Slot: 30}, pinned: base.NoSlot},
		{name: "fetching as a member", replica: &paxos.Replica{Slot: 30}, snapshot: 40, pinned: 40},
		{name: "needing it no more", replica: &paxos.Replica{Slot: 50}, caughtUp: true, pinned: base.NoSlot},
	} {
		if phase.restored {
			own.ObserveRestore(phase.replica.Slot, time.Second)
		}
		const ticks = 1000
		requests = 0
		for range ticks {
			env.Now = env.Now.Add(paxos.LeaderTimeout / 23)
			own.Tick(phase.replica, phase.snapshot, func() bool { return phase.caughtUp }, peers)
			require.Equal(t, phase.pinned, peer.Lowest(1), phase.name)
		}
		require.Equal(t, phase.restored, own.IsCatchingUp(), phase.name)
		require.Less(t, requests, ticks/2, phase.name)
	}
}

func TestOnlyLivePinsWithinTheLogCount(t *testing.T) {
	env := membertest.Env()
	p := checkpoint.NewPins(env, nil)
	p.HandleRequest(2, 10)
	p.HandleRequest(3, 0) // a withdrawal
	p.ObserveWelcome(2, 20)
	p.ObserveWelcome(3, 30)
	require.EqualValues(t, 10, p.Lowest(10))
	require.EqualValues(t, 30, p.Lowest(11))

	env.Now = env.Now.Add(time.Hour)
	require.Equal(t, base.NoSlot, p.Lowest(1), "the peers have died")
	p.ObserveWelcome(2, 40)
	require.EqualValues(t, 40, p.Lowest(1))
}

func TestOperatorLearnsOfEndlessRestores(t *testing.T) {
	var log strings.Builder
	env := membertest.Env()
	env.Log = slog.New(slog.NewTextHandler(&log, nil))
	p := checkpoint.NewPins(env, nil)
	p.ObserveRestore(1, time.Second)
	require.True(t, p.IsCatchingUp(), "a small snapshot comes without an offer")
	p.ObserveRestore(2, time.Second)
	require.Empty(t, log.String(), "two peers may each send one")
	for slot := range paxos.Slot(10) {
		p.ObserveRestore(3+slot, time.Second)
	}
	require.Contains(t, log.String(), "without catching up")
}

// A peer that lags by less than Options.Window must not need a snapshot.
func TestWindowOfSmallCommandsStaysAsFarAsTheLogReaches(t *testing.T) {
	c := checkpoint.New(membertest.Env(), checkpoint.Config{WAL: newDriver(t).wal, Window: 500})
	for first, want := range map[paxos.Slot]paxos.Slot{1: 500, 900: 100} {
		r := &paxos.Replica{First: first}
		require.Equal(t, want, c.Commit(&checkpoint.Snapshot{Slot: 1000}, r, base.NoSlot, base.NoSlot))
	}
}
