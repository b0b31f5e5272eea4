package upgrade

import (
	"fmt"
	"testing"

	"github.com/stretchr/testify/require"

	"multipaxos/impl/batch"
	"multipaxos/impl/internal/member/base"
	"multipaxos/impl/internal/member/membertest"
	"multipaxos/impl/internal/member/peermsg"
	"multipaxos/impl/internal/member/reads"
	"multipaxos/impl/paxos"
)

func alreadyCaughtUp(*reads.Barrier) bool { return true }

func TestUpgradeRepeatsLostEntriesAndWaitsForTheCheckpoint(t *testing.T) {
	var proposed []batch.Command
	var activated []uint64
	u := NewUpgrader(membertest.Env(), 0, func(c batch.Command) { proposed = append(proposed, c) }, alreadyCaughtUp)
	u.HandleControlEntry("knows N2 9 slot 6", 7) // from before the request
	r := &Request{}
	r.Done = func(error) { activated = append(activated, r.Activated()) }
	u.Add(r)
	members := membertest.ThreeMembers.List()
	requireRepeated := func(want batch.Command) {
		t.Helper()
		proposed = nil
		for range 3 {
			u.Tick(1, true, members, 7)
			u.env.Now = u.env.Now.Add(2 * paxos.InvokeRetransmit)
		}
		require.Equal(t, []batch.Command{want, want}, proposed)
	}
	requireRepeated(batch.Mark(peermsg.VersionsEntry))
	u.HandleControlEntry("knows N1 4 slot 8", 9)
	u.HandleControlEntry("knows N3 5 slot 8", 9)
	u.HandleControlEntry("knows N2 9 slot 7", 9) // a late copy of an earlier answer
	require.Equal(t, []paxos.NodeID{2}, u.SilentOf(members).List())
	u.HandleControlEntry("knows N2 3 slot 8", 9)
	requireRepeated(batch.Upgrade(3))
	u.Tick(3, false, members, 7)
	require.Empty(t, activated)
	u.Tick(3, true, members, 7)
	u.Tick(3, true, members, 7)
	require.Equal(t, []uint64{3}, activated)
}

func TestUpgradeOutlastsThePollOfAnotherUpgrade(t *testing.T) {
	var activated []uint64
	newRequest := func() *Request {
		r := &Request{}
		r.Done = func(err error) {
			require.NoError(t, err)
			activated = append(activated, r.Activated())
		}
		return r
	}
	u := NewUpgrader(membertest.Env(), 0, func(batch.Command) {}, alreadyCaughtUp)
	members := membertest.ThreeMembers.List()
	u.Add(newRequest())
	u.Tick(1, true, members, 7)
	for _, answer := range []string{"knows N1 2 slot 8", "knows N2 2 slot 8", "knows N3 2 slot 8"} {
		u.HandleControlEntry(answer, 9)
	}
	u.Tick(1, true, members, 7) // proposes version 2

	u.Add(newRequest())
	u.Tick(1, true, members, 7) // discards the answers
	u.Tick(1, true, members, 7)
	require.Empty(t, activated, "version 1 is still active")
	u.Tick(2, true, members, 7)
	require.Equal(t, []uint64{2}, activated)
}

func TestFailedUpgradeSaysWhetherItMayStillHappen(t *testing.T) {
	for name, test := range map[string]struct {
		active  uint64
		members []paxos.NodeID
		silent  paxos.Addresses
		want    error
	}{
		"unanswered": {1, []paxos.NodeID{1, 2}, paxos.AddressesOf(2), base.ErrRemoved},
		"not joined": {1, nil, 0, base.ErrRemoved},
		"proposed":   {1, []paxos.NodeID{1}, 0, base.OutcomeUnknown(base.ErrRemoved)},
		"up to date": {2, []paxos.NodeID{1}, 0,
			fmt.Errorf("%w: version 2 is active, and they support N1 up to 2", base.ErrNoUpgrade)},
	} {
		var log []batch.Command
		var results []error
		u := NewUpgrader(membertest.Env(), 2, func(c batch.Command) { log = append(log, c) }, alreadyCaughtUp)
		done := func(err error) { results = append(results, err) }
		r, canceled := &Request{Done: done}, &Request{Done: done}
		u.Add(r)
		u.Add(canceled)
		u.Cancel(canceled)
		for slot := range paxos.Slot(5) {
			u.FailAll(nil)
			u.Tick(test.active, true, test.members, slot)
			if int(slot) < len(log) {
				u.HandleControlEntry(log[slot].Input, slot+1)
			}
		}
		u.FailAll(base.ErrRemoved)
		require.Equal(t, []error{test.want}, results, name)
		require.Equal(t, test.silent, r.Silent(), name)
		require.Zero(t, u.Pending(), name)
	}
}
