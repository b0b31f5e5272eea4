package runs

import (
	"flag"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"multipaxos/impl/paxos"
	"multipaxos/impl/sim"
	"multipaxos/internal/testutil/testenv"
)

// A timer that fires too early, too late or twice violates a timing property of the run.
func TestBadTimersFailTheRun(t *testing.T) {
	scaled := func(kind paxos.TimerKind, times float64) func(*paxos.Out, int) {
		return func(out *paxos.Out, since int) {
			for i := range out.Alarms[since:] {
				if a := &out.Alarms[since+i]; a.Timer.Kind == kind {
					a.After = time.Duration(float64(a.After) * times)
				}
			}
		}
	}
	twice := func(out *paxos.Out, since int) { out.Alarms = append(out.Alarms, out.Alarms[since:]...) }
	for _, c := range []struct {
		property string
		corrupt  func(out *paxos.Out, since int)
	}{
		{OneElection, scaled(paxos.FollowTimeout, 0.05)},
		{sim.Progress, scaled(paxos.FollowTimeout, 30)},
		{"OneAlarmOfAKind", twice},
	} {
		roles := paxos.DefaultRoles()
		roles.Leader = func(n *paxos.Node, d *paxos.Durable) paxos.Role {
			return badLeader{paxos.NewLeader(n, d), c.corrupt}
		}
		roles.Replica = func(n *paxos.Node, d *paxos.Durable) paxos.Role {
			return badReplica{paxos.NewReplica(n, d), c.corrupt}
		}
		found := map[string]bool{}
		for seed := uint64(1); seed <= 30 && !found[c.property]; seed++ {
			s := SoakSimulation(seed)
			s.Roles, s.SkipLinearizability, s.SkipValidation = roles, true, true
			o, err := s.Do(nil)
			require.NoError(t, err)
			found[o.Property()] = true
		}
		assert.Contains(t, found, c.property)
	}
}

type badLeader struct {
	*paxos.Leader
	corrupt func(out *paxos.Out, since int)
}

func (b badLeader) Fire(out *paxos.Out, kind paxos.TimerKind) {
	since := len(out.Alarms)
	b.Leader.Fire(out, kind)
	b.corrupt(out, since)
}

type badReplica struct {
	*paxos.Replica
	corrupt func(out *paxos.Out, since int)
}

func (b badReplica) Fire(out *paxos.Out, kind paxos.TimerKind) {
	since := len(out.Alarms)
	b.Replica.Fire(out, kind)
	b.corrupt(out, since)
}

var (
	faultless     = flag.Uint64("faultless", 500, "number of seeds for TestLongRunsWithoutFaultsPass")
	faultlessFrom = flag.Uint64("faultless-from", 0, "the first of them")
)

func TestLongRunsWithoutFaultsPass(t *testing.T) {
	testenv.Need(t, testenv.CI)
	var span, call time.Duration
	for i := range int(*faultless) {
		s := Run{Source: FromSeed, Machine: []string{"kv", "bank"}[i/70%2], Nodes: 1 + i%smallNodes,
			Clients:    1 + i%smallClients,
			Operations: 20, Reads: i%3 == 0, Seed: *faultlessFrom + uint64(i)}
		o, err := s.Do(nil)
		require.NoError(t, err)
		assert.Empty(t, o.Failure(), s.Command())
		span, call = max(span, o.ElectionSpan), max(call, o.LongestCall)
	}
	t.Logf("elections spanned at most %v, and a call took at most %v", span, call)
}

// The first Prepare may reach a node that has yet to join. Until it is repeated, reads get
// responses while commands wait, and other members begin to campaign.
func TestLongSlowFirstElectionIsNoViolation(t *testing.T) {
	testenv.Need(t, testenv.CI)
	for seed := range uint64(20_000) {
		s := Run{Source: FromSeed, Machine: "kv", Nodes: 6, Clients: 6, Operations: 12, Reads: true, Seed: seed,
			SkipValidation: true, SkipLinearizability: true}
		o, err := s.Do(nil)
		require.NoError(t, err)
		require.Empty(t, o.Failure(), s.Command())

		for call, response := range CompletedCalls(o.History) {
			followsResponse := call.Seq > 1
			if o.Elections > 1 && followsResponse && response.Time-call.Time > fairnessBound {
				return
			}
		}
	}
	t.Fatal("no run had both a slow call and a second election")
}

// A majority can respond before the other nodes have joined. In a short run, the probing clients
// call at those nodes, and wait for a Join to be retransmitted.
func TestFairnessIgnoresTimeBeforeNodeJoins(t *testing.T) {
	slowCalls := 0
	for nodes := 3; nodes <= smallNodes; nodes++ {
		for seed := uint64(1); seed <= 10; seed++ {
			s := Run{Source: FromSeed, Machine: "kv", Nodes: nodes, Clients: 1, Operations: 2, Seed: seed,
				SkipValidation: true}
			o, err := s.Do(nil)
			require.NoError(t, err)
			assert.Empty(t, o.Failure(), s.Command())

			for call, response := range CompletedCalls(o.History) {
				if call.Client > 1 && response.Time-call.Time > fairnessBound {
					slowCalls++
				}
			}
		}
	}
	assert.Positive(t, slowCalls, "no call waited long for its node to join")
}

// The first call at a node that has joined is not excused.
func TestFairnessFailsIfLeaderIgnoresOneNode(t *testing.T) {
	s := Run{Source: FromSeed, Machine: "kv", Nodes: 3, Clients: 1, Operations: 40, Seed: 1, SkipValidation: true}
	s.Roles = paxos.DefaultRoles()
	s.Roles.Leader = func(n *paxos.Node, d *paxos.Durable) paxos.Role {
		return &unfairLeader{Leader: paxos.NewLeader(n, d), ignores: 6}
	}
	o, err := s.Do(nil)
	require.NoError(t, err)
	assert.Equal(t, Fairness, o.Property(), o.Failure())
}

// An unfairLeader ignores the first commands that N3 proposes.
type unfairLeader struct {
	*paxos.Leader
	ignores int
}

func (u *unfairLeader) Deliver(out *paxos.Out, from paxos.Address, m paxos.Message) {
	if p, ok := m.(paxos.Propose); ok && p.Proposal.Caller == 3 && p.Proposal.ClientID != 0 && u.ignores > 0 {
		u.ignores--
		return
	}
	u.Leader.Deliver(out, from, m)
}

// A large cluster, or one with many clients, may take longer.
func TestTimingIsCheckedInSmallClustersOnly(t *testing.T) {
	for nodes, want := range map[int]bool{smallNodes: true, smallNodes + 1: false} {
		o := Outcome{Nodes: nodes, Healing: sim.HealBound}
		assert.Equal(t, want, o.checkTiming() != nil)
	}
}

// The figures are those of docs/library/guarantees.md#progress, in leader timeouts.
func TestWorstCaseAllowsWhatTheManualDoes(t *testing.T) {
	for nodes, timeouts := range map[int]float64{3: 8.8 / 0.2, 5: 12.5 / 0.2} {
		s := Run{Source: FromSeed, Nodes: nodes, Clients: 1, WorstCase: true}
		for _, s.Faults = range []sim.Faults{{OneWayLong: true}, {Deaf: true}, sim.AllFaults()} {
			assert.InDelta(t, timeouts, float64(s.maxSilence())/float64(paxos.LeaderTimeout), 0.5, "%d nodes", nodes)
		}

		s.Faults = sim.Faults{}
		o := Outcome{Run: s, ElectionSpan: time.Minute, LongestCall: 21 * paxos.LeaderTimeout / 2}
		assert.Nil(t, o.checkTiming())
		o.LongestCall *= 2
		assert.Equal(t, Fairness, o.checkTiming().Property)
	}
}

// A saved run must fail again, so its text keeps the limits.
func TestChoicesKeepTheirLimits(t *testing.T) {
	for worstCase, want := range map[bool]string{false: Fairness, true: ""} {
		s := Run{Source: FromChoices, Machine: "kv", Nodes: 3, Clients: 1, Operations: 40, WorstCase: worstCase}
		text, err := s.Text()
		require.NoError(t, err)
		r, err := ParseRun("f", text, 1)
		require.NoError(t, err)

		r.SkipValidation, r.Roles = true, paxos.DefaultRoles()
		r.Roles.Leader = func(n *paxos.Node, d *paxos.Durable) paxos.Role {
			return &unfairLeader{Leader: paxos.NewLeader(n, d), ignores: 6}
		}
		r.Source, r.Seed = FromSeed, 1
		o, err := r.Do(nil)
		require.NoError(t, err)
		assert.Equal(t, want, o.Property(), o.Failure())
	}
}
