package fullsim

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"multipaxos/impl/internal/fullsim/env"
	"multipaxos/impl/paxos"
	"multipaxos/internal/testutil/testenv"
)

// startWithPriorities returns a lightly loaded cluster in which N1, of the highest priority, leads.
func startWithPriorities(t *testing.T, priorities ...int) simulation {
	w := startUnderLoad(Options{Nodes: len(priorities), Priorities: priorities, Clients: 3, Pause: 100 * ms,
		Delay: ms, CompareEvery: -1})
	t.Cleanup(w.End)
	w.awaitLeader(t, 1, 30)
	return w
}

// awaitLeader runs until a node leads, for at most so many leader timeouts. It returns how many
// that took.
func (w simulation) awaitLeader(t *testing.T, id paxos.NodeID, timeouts time.Duration) int {
	t.Helper()
	start := w.Now
	for n := w.Node(id); w.Ballot.Leader != id || w.leader() != n; w.runUntil(w.Now + 10*ms) {
		require.Nil(t, w.Violation)
		require.Less(t, w.Now-start, timeouts*w.Timeout(), "%v leads, not %v", w.Ballot.Leader, id)
	}
	return int((w.Now - start) / w.Timeout())
}

// keepsLeader runs for so many leader timeouts, in which there must be no election.
func (w simulation) keepsLeader(t *testing.T, timeouts time.Duration) {
	t.Helper()
	before := w.Ballot
	w.runUntil(w.Now + timeouts*w.Timeout())
	require.Nil(t, w.Violation)
	require.Equal(t, before, w.Ballot)
}

// transfer calls TransferLeadership, and runs for a leader timeout, in which that must succeed.
func (w simulation) transfer(t *testing.T, via, to paxos.NodeID) {
	t.Helper()
	var results []error
	w.Go(func() { results = append(results, callTransfer(w.Node(via), to)) })
	w.runUntil(w.Now + w.Timeout())
	require.Equal(t, []error{nil}, results)
}

// restart kills a node, and starts it after a second.
func (w simulation) restart(n *env.Node) {
	n.Crash(false)
	n.HoldDown(time.Second)
	w.runUntil(w.Now + time.Second)
}

func TestTransferOverridesPriorities(t *testing.T) {
	w := startWithPriorities(t, 3, 2, 1)
	w.transfer(t, 2, 3)
	elections := w.Stats.Leaders
	w.keepsLeader(t, 295)
	t.Logf("the preferred member leads again after %d leader timeouts", 296+w.awaitLeader(t, 1, 10))
	require.Equal(t, elections+1, w.Stats.Leaders, "N2 has not led in between")
}

func TestPreferredMemberLeadsAgainAfterARestart(t *testing.T) {
	w := startWithPriorities(t, 3, 1, 2)
	for _, target := range []paxos.NodeID{0, 0, 3} {
		w.transfer(t, 1, target)
		require.EqualValues(t, 3, w.Ballot.Leader, "the successor has the next priority")
		w.keepsLeader(t, 60) // a slow shutdown
		w.restart(w.Node(1))
		t.Logf("target %d: it leads %d leader timeouts after its start", target, w.awaitLeader(t, 1, 55))
	}
}

func TestFollowerThatShutsDownIsNotMadeTheLeader(t *testing.T) {
	w := startWithPriorities(t, 1, 0, 0)
	w.restart(w.Node(1))
	w.runUntil(w.Now + 10*w.Timeout())
	w.transfer(t, 1, 0)
	w.keepsLeader(t, 100)
}

func TestSlowLeaderMakesWayOnlyForAnEqualPriority(t *testing.T) {
	w := startWithPriorities(t, 1, 0, 0)
	w.Node(1).ExtraDelay = 20 * ms
	w.keepsLeader(t, 100)

	w = startUnderLoad(Options{Priorities: []int{1, 0, 1}, Pause: 100 * ms, CompareEvery: -1})
	defer w.End()
	w.transfer(t, 1, 1)
	w.Node(1).ExtraDelay = 20 * ms
	w.awaitLeader(t, 3, 100)
	w.keepsLeader(t, 100)
}

// A failure strikes the preferred member whenever that leads.
type failure struct {
	name   string
	nodes  int
	early  bool // it also strikes just before the member is asked to lead
	inject func(w simulation, n *env.Node)
}

var failures = []failure{
	{"crash", 3, false, func(w simulation, n *env.Node) {
		n.Crash(false)
		n.HoldDown(2 * w.Timeout())
		w.Disturb(2 * w.Timeout())
	}},
	{"stuck state machine", 3, false, func(w simulation, n *env.Node) {
		n.StallStep, n.StalledUntil = 2*time.Second, w.Now+2*time.Second
		w.Disturb(2 * time.Second)
	}},
	{"flapping links", 3, false, func(w simulation, n *env.Node) {
		n.Cut++
		w.Disturb(time.Second)
		n.Cut--
	}},
	{"no majority", 5, false, func(w simulation, n *env.Node) { w.leaveOneLink(n, time.Minute) }},
	{"no majority when asked", 5, true, func(w simulation, n *env.Node) { w.leaveOneLink(n, 2*time.Second) }},
}

// leaveOneLink severs the links of N1 for d, except that to the leader or, if it leads, to N2.
func (w simulation) leaveOneLink(n *env.Node, d time.Duration) {
	for _, peer := range w.Voters(n, w.Node(max(2, w.Ballot.Leader))) {
		n.CutTo[peer.ID]++
		n.CutFrom[peer.ID]++
	}
	w.Disturb(d)
	clear(n.CutTo[:])
	clear(n.CutFrom[:])
}

// TestLongFailingPreferredMemberCostsLittle is the worst case for priorities: the preferred member
// looks healthy as a follower, and fails as soon as it leads. The first minute, which this test
// measures, has the shortest probations. Once the member stops failing, it must lead again.
func TestLongFailingPreferredMemberCostsLittle(t *testing.T) {
	testenv.Need(t, testenv.CI)
	for _, f := range failures {
		t.Run(f.name, func(t *testing.T) {
			w := startWithPriorities(t, []int{2, 1, 0, 0, 0}[:f.nodes]...)
			n := w.Node(1)
			isDue := func(peer *env.Node) bool {
				return peer.Up() && peer.Server.Status.Successor == n.ID && peer.Server.Status.SuccessorIn < w.Timeout()
			}

			end := w.Now + time.Minute
			lost := w.measureOutages(n)
			var count int
			w.Go(func() {
				for ; w.Now < end; w.Wait(10 * ms) {
					if w.leader() == n || f.early && w.AnyNode(isDue) {
						count++
						f.inject(w, n)
					}
				}
			})
			w.runUntil(end)
			require.Nil(t, w.Violation)
			share := float64(*lost) / float64(time.Minute)
			t.Logf("%d failures in a minute have cost %v, or %.1f %%", count, lost.Round(ms), 100*share)
			require.NotZero(t, *lost)
			require.Less(t, share, 0.1)
			require.LessOrEqual(t, count, 4, "the probation doubles")

			t.Logf("it leads %d leader timeouts after that minute", w.awaitLeader(t, n.ID, 320))
		})
	}
}

// measureOutages sums up the time in which commands at the other nodes are delayed. It errs on the
// high side: an outage begins with the last command that was served at once.
func (w simulation) measureOutages(faulty *env.Node) (lost *time.Duration) {
	lost = new(time.Duration)
	countedUntil := w.Now
	w.On.CallEnded.Do(func(c *env.Call) {
		if !c.IsCommand() || c.Node == faulty {
			return
		}
		if c.Err != nil || w.Now-c.CalledAt > w.Timeout()/10 {
			*lost += w.Now - countedUntil
			countedUntil = w.Now
		}
		countedUntil = max(countedUntil, c.CalledAt)
	})
	return lost
}
