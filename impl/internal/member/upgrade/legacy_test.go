package upgrade

import (
	"maps"
	"math/rand/v2"
	"slices"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"multipaxos/impl/batch"
	"multipaxos/impl/internal/member/membertest"
	"multipaxos/impl/paxos"
)

// TestSessionUpgradeNeedsAllMembersAtOnce upgrades and rolls back members at random, but never runs
// all three until the end. A member that starts finds the earlier polls in the log.
func TestSessionUpgradeNeedsAllMembersAtOnce(t *testing.T) {
	members := paxos.AddressesOf(1, 2, 3)
	for seed := range uint64(20) {
		random := rand.New(rand.NewPCG(seed, 0))
		var log []batch.Command
		running, applied := map[paxos.NodeID]*SessionUpgrader{}, map[paxos.NodeID]int{}

		settle := func() {
			for range 3 * members.Len() {
				for i, a := range slices.Sorted(maps.Keys(running)) {
					u, leading := running[a], i == 0
					for u.Tick(members, leading); applied[a] < len(log); applied[a]++ {
						if len(log) > 10_000 {
							t.Fatal("the members keep proposing")
						}
						u.HandleControlEntry(log[applied[a]].Input)
						u.Tick(members, leading)
					}
				}
			}
		}
		start := func(a paxos.NodeID) {
			env := membertest.Env()
			env.Self = a
			propose := func(c batch.Command) { log = append(log, c) }
			running[a] = NewSessionUpgrader(env, paxos.DiskID(a), uint64(len(log)), 0, propose)
			applied[a] = 0
			settle()
		}

		for range 60 {
			switch a := paxos.NodeID(1 + random.IntN(3)); {
			case running[a] == nil && len(running) < 2:
				start(a)
			case running[a] != nil && random.IntN(4) != 0: // the leader repeats its poll
				running[a].env.Now = running[a].env.Now.Add(2 * pollInterval)
				settle()
			default:
				delete(running, a)
			}
		}
		require.NotContains(t, log, batch.UpgradeSessions(0), "seed %d", seed)

		for _, a := range members.List() {
			if running[a] == nil {
				start(a)
			}
		}
		require.Contains(t, log, batch.UpgradeSessions(0), "seed %d", seed)
	}
}

// A member may miss a poll, and the cluster would then keep the old protocol for good.
func TestPollIsRepeatedUnderANewName(t *testing.T) {
	for name, test := range map[string]struct {
		applied, leading bool
		members          paxos.Addresses
		repeats          bool
	}{
		"follower":       {true, false, membertest.ThreeMembers, false},
		"leader":         {true, true, membertest.ThreeMembers, true},
		"missed its own": {false, false, membertest.ThreeMembers, true},
		"other members":  {true, false, paxos.AddressesOf(1, 2), true},
	} {
		var log []batch.Command
		env := membertest.Env()
		u := NewSessionUpgrader(env, 1, 1, 0, func(c batch.Command) { log = append(log, c) })
		u.Tick(membertest.ThreeMembers, test.leading)
		first := log[0]
		if test.applied {
			u.HandleControlEntry(first.Input)
			u.Tick(membertest.ThreeMembers, test.leading)
		}

		log, env.Now = nil, env.Now.Add(time.Hour)
		u.Tick(test.members, test.leading)
		require.Equal(t, test.repeats, len(log) > 0, name)
		require.NotContains(t, log, first, "old acknowledgements would count for it")
	}
}
