package oldrules

import (
	"fmt"
	"hash/fnv"
	"math/rand/v2"
	"slices"
	"testing"

	"github.com/stretchr/testify/require"

	"multipaxos/impl/paxos"
	"multipaxos/internal/testutil/testenv"
)

// Traces do not show when a timer acts, so their validators cannot check the old failure detector.
// The digest is that of the same runs with the roles of commit 325d321.
func TestRolesOfRelease9HaveItsEffects(t *testing.T) {
	testenv.Compatibility(t)
	old, _ := Find(9)
	require.Equal(t, "8dd8269095ab3c83", digestOfRuns(old.Roles(), faults{}))
}

// The digest is that of the same runs with the roles of commit 6034a82.
func TestRolesOfRelease10HaveItsEffects(t *testing.T) {
	testenv.Compatibility(t)
	old, _ := Find(10)
	require.Equal(t, "eda1d86c08c227f2", digestOfRuns(old.Roles(), faults{restarts: true}))
}

// The digest is that of the same runs with the roles of commit b89d4b1.
func TestRolesOfRelease11HaveItsEffects(t *testing.T) {
	testenv.Compatibility(t)
	const digest = "1eb97bf3145afb3b"
	old, _ := Find(11)
	require.Equal(t, digest, digestOfRuns(old.Roles(), faults{restarts: true}))
	require.NotEqual(t, digest, digestOfRuns(paxos.DefaultRoles(), faults{restarts: true}))
}

// The digest is that of the same runs with the roles of commit cfda13b. Each of the two old rules
// alone must give another digest, or the runs would not test the other rule.
func TestRolesOfRelease14HaveItsEffects(t *testing.T) {
	testenv.Compatibility(t)
	const digest = "2991767ededa4858"
	f := faults{restarts: true, duels: true}
	old, _ := Find(14)
	require.Equal(t, digest, digestOfRuns(old.Roles(), f))

	oneRule := paxos.DefaultRoles()
	oneRule.Replica = func(n *paxos.Node, d *paxos.Durable) paxos.Role { return newPunctualReplica(n, d) }
	require.NotEqual(t, digest, digestOfRuns(oneRule, f))
	oneRule.Replica = func(n *paxos.Node, d *paxos.Durable) paxos.Role { return replica{paxos.NewReplica(n, d), n, 14} }
	require.NotEqual(t, digest, digestOfRuns(oneRule, f))
}

func TestFindGivesEachReleaseItsRules(t *testing.T) {
	for release, want := range map[int]int{0: 0, 7: 7, 11: 11, 12: 14, 13: 14, 14: 14, Current: 0} {
		old, ok := Find(release)
		require.Equal(t, want, old.Number, "release %d", release)
		require.Equal(t, want != 0, ok, "release %d", release)
	}
}

// faults selects what happens in a run besides broken links.
type faults struct {
	restarts bool
	duels    bool // nodes often campaign without a stalled quorum
}

type emptyMachine struct{}

func (emptyMachine) Apply(string) string  { return "" }
func (emptyMachine) Snapshot() string     { return "" }
func (emptyMachine) Restore(string) error { return nil }

// digestOfRuns digests the messages and alarms of random runs, in which links keep breaking.
func digestOfRuns(roles paxos.Constructors, f faults) string {
	digest := fnv.New64a()
	for seed := range uint64(20) {
		random := rand.New(rand.NewPCG(seed, 0))
		config := &paxos.Config{ID: 1, Members: []paxos.Address{1, 2, 3, 4, 5}[:3+seed%3], Roles: roles,
			CheckpointEvery: 8, Window: 4, NewMachine: func() paxos.Machine { return emptyMachine{} }}
		nodes := map[paxos.Address]*paxos.Node{}
		var out paxos.Out
		var steps []func() paxos.Address
		var broken uint64 // a bit for each link
		carryOut := func(a paxos.Address) {
			fmt.Fprint(digest, out.Messages, out.Alarms)
			for _, e := range out.Messages {
				if e.To == a || broken>>(8*a+e.To)&1 == 0 {
					steps = append(steps, func() paxos.Address { _ = nodes[e.To].Receive(e, &out); return e.To })
				}
			}
			owner := nodes[a]
			for _, alarm := range out.Alarms {
				steps = append(steps, func() paxos.Address {
					if nodes[a] == owner {
						owner.Fire(alarm.Timer, &out)
					}
					return a
				})
			}
			out.Reset()
		}
		for _, a := range config.Members {
			nodes[a] = paxos.NewNode(config, a, paxos.Durable{Disk: paxos.DiskID(a)}, a == 1, &out)
			carryOut(a)
		}

		for i := uint64(1); i <= 10_000; i++ {
			a := config.Members[random.IntN(len(nodes))]
			switch choice := random.IntN(600); {
			case choice == 0:
				broken = random.Uint64() & random.Uint64()
			case choice == 1:
				nodes[a].Invoke(paxos.ClientID(i), 1, "x", &out)
			case choice == 2:
				nodes[a].Read(i, &out)
			case choice == 3 && f.restarts:
				nodes[a] = paxos.NewNode(config, a, nodes[a].Durable(), a == 1, &out)
			case choice < 20 && f.duels:
				nodes[a].Campaign(&out)
			default:
				k := random.IntN(len(steps))
				a = steps[k]()
				steps = slices.Delete(steps, k, k+1)
			}
			carryOut(a)
		}
	}
	return fmt.Sprintf("%x", digest.Sum64())
}
