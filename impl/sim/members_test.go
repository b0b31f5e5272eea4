package sim

import (
	"fmt"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"multipaxos/impl/paxos"
)

// Each member gets a new disk in turn.
func TestAllDisksAreReplaced(t *testing.T) {
	for i := range 4 * *scale {
		seed, nodes := uint64(i/2+1), 3+i%2*2
		subtest(t, fmt.Sprintf("%d nodes/seed %d", nodes, seed), func(t *testing.T) {
			r := newReconfigured(t, nodes, Faults{}, seed)
			for _, n := range r.nodes[1:] {
				r.waitUntil("the others can do without it", func() bool { return r.dispensable(n) })
				r.wipe(n)
				r.waitUntil("the new disk votes", func() bool { return n.up && n.votes() })
			}
			r.failInTurn(r.nodes[1], r.nodes[2])
		})
	}
}

// Two nodes join three others. Then two of the three leave.
func TestClusterGrowsAndShrinks(t *testing.T) {
	for seed := uint64(1); seed <= uint64(3**scale); seed++ {
		subtest(t, fmt.Sprint("seed ", seed), func(t *testing.T) {
			r := newReconfigured(t, 5, Faults{Members: true}, seed)
			r.waitUntil("three nodes bootstrap the cluster", func() bool { return r.count() == 3 })
			r.waitUntil("two join", func() bool { return r.count() == 5 })
			r.membership.isChanged = true // former members join again in the end
			for _, n := range r.nodes[1:3] {
				r.waitUntil("the others can do without it", func() bool { return r.dispensable(n) })
				r.remove(n, r.nodes[5])
				r.waitUntil("it has left", func() bool {
					stays := r.nodes[5].paxos.Replica
					return !stays.Voters.MembersFrom(stays.Slot).Has(n.address)
				})
				r.stop(n)
			}
			require.Equal(t, 3, r.count())
			r.failInTurn(r.nodes[3], r.nodes[4])
		})
	}
}

// reconfigured is a cluster whose membership a test changes, while each node has a client.
type reconfigured struct {
	*world
	nopObserver
	t        *testing.T
	answered []string // commands that got a response
}

func (r *reconfigured) Return(_ time.Duration, _ paxos.NodeID, a paxos.Answer) {
	r.answered = append(r.answered, a.Output)
}

// list is a state machine that remembers all its inputs, and echoes each.
type list struct{ text []byte }

func (l *list) Apply(input string) string {
	l.text = append(append(l.text, input...), ' ')
	return input
}

func (l *list) Snapshot() string { return string(l.text) }

func (l *list) Restore(s string) error {
	l.text = []byte(s)
	return nil
}

// newReconfigured begins a run in which only the test injects faults. With the fault Members, the
// last two nodes are not initial members.
func newReconfigured(t *testing.T, nodes int, f Faults, seed uint64) *reconfigured {
	r, commands := &reconfigured{t: t}, 0
	o := options(nodes, 1<<30, f)
	o.Clients, o.Busy, o.MaxSilence, o.Observer = nodes, true, 5*time.Second, r
	o.NewMachine = func() paxos.Machine { return &list{} }
	o.Next = func(Chooser, int) string {
		commands++
		return strconv.Itoa(commands)
	}
	r.world = newWorld(o, Seeded(seed))
	r.Faults = Faults{}
	r.begin()
	return r
}

// stop crashes a node until the test, or the end of the faults, restarts it.
func (r *reconfigured) stop(n *node) {
	r.extraDowntime = time.Hour
	r.crash(n, "for long")
}

// waitUntil runs the cluster until a condition holds, for a minute at most.
func (r *reconfigured) waitUntil(what string, holds func() bool) {
	r.t.Helper()
	for end := r.now + time.Minute; !holds(); r.iterate() {
		require.Nil(r.t, r.verdict.violation)
		require.Less(r.t, r.now, end, "timed out waiting until %s", what)
	}
}

// count returns the number of members that vote now and in coming slots.
func (r *reconfigured) count() int {
	voters, slot := r.membership.voters()
	return voters.MembersFrom(slot).Len()
}

// dispensable reports whether all members run, and the cluster can lose n.
func (r *reconfigured) dispensable(n *node) bool {
	voters, slot := r.membership.voters()
	for _, a := range voters.MembersFrom(slot).List() {
		if !r.nodes[a].up {
			return false
		}
	}
	return r.membership.canLoseDisk(n)
}

// failInTurn stops nodes one after the other, and ends the run. It checks that clients get
// responses meanwhile, and that every acknowledged command was executed exactly once.
func (r *reconfigured) failInTurn(failing ...*node) {
	r.t.Helper()
	for _, n := range failing {
		r.waitUntil("the others can do without it", func() bool { return r.dispensable(n) })
		r.stop(n)
		enough := len(r.answered) + 100
		r.waitUntil("100 more responses arrive", func() bool { return len(r.answered) >= enough })
		r.startNode(n)
	}
	r.heal()
	r.waitUntil("the run is finished", r.finished)
	r.ledger.compareStates(r.nodes)
	require.Nil(r.t, r.verdict.violation)
	executed := map[string]int{}
	for command := range strings.FieldsSeq(r.nodes[1].paxos.Replica.Machine.Snapshot()) {
		executed[command]++
	}
	for _, command := range r.answered {
		require.Equal(r.t, 1, executed[command], "executions of command %s", command)
	}
}
