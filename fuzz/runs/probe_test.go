package runs

import (
	"bytes"
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"multipaxos/impl/paxos"
	"multipaxos/impl/sim"
	"multipaxos/impl/sim/probe"
)

// probeHeader begins a schedule whose first stage lets three nodes form a cluster under N1.
const probeHeader = `schedule 1
machine kv
nodes 3
clients 1
operations 1
checkpoint 0
window 0
reads
ask-ahead
seed 0
probe 0
stage delay=10ms write=N1 for=3s
`

func withStages(t *testing.T, stages ...string) Run {
	text := probeHeader + "stage " + strings.Join(stages, "\nstage ") + "\nend\n"
	s, err := ParseSchedule("probe", text)
	require.NoError(t, err)
	require.Equal(t, text, s.String())
	return s
}

// randomActs returns a schedule with all kinds of acts.
func randomActs(seed uint64) Run {
	r := rand.New(rand.NewPCG(seed, 0))
	s := Run{Machine: "kv", Nodes: 3 + r.IntN(3), Clients: 8, Operations: 100, Checkpoint: 2, Window: 2, Alpha: 4,
		Reads: true, AskAhead: true, Learners: seed%2 == 0, Acts: make([]sim.Act, 600)}
	for i := range s.Acts {
		if r.IntN(12) == 0 {
			s.Acts[i] = sim.Act{Kind: sim.ActKind(r.IntN(int(sim.Kinds))), Which: uint8(r.Uint32()), How: uint8(r.IntN(4))}
		}
	}
	s.Acts = append(s.Acts, sim.Act{Kind: sim.Mend})
	return s
}

// probeAtEnd probes a copy of the state in which its acts end.
type probeAtEnd struct {
	sim.Scheduler
	seed   uint64
	result probe.Result
}

func (p *probeAtEnd) Next(v sim.View) (sim.Act, bool) {
	a, ok := p.Scheduler.Next(v)
	if !ok {
		v.Probe(p.seed + 1) // its memory is reused
		p.result = v.Probe(p.seed)
		v.Stop()
	}
	return a, ok
}

// The run itself also has trace validation, the linearizability check and a recovery.
func TestProbeTakesTheSameStepsInACopy(t *testing.T) {
	for seed := range uint64(80) {
		s := randomActs(seed)
		first, p := s, &probeAtEnd{Scheduler: Follow(s.Acts), seed: seed}
		first.ProbeEvery, first.SkipValidation, first.SkipLinearizability = 1, true, true
		first.ProbeEndless = seed >= 40
		_, err := first.Trial(p, Budget).Do(nil)
		require.NoError(t, err)

		s.Probe = &p.result.Plan
		s, err = ParseSchedule("probe", s.String())
		require.NoError(t, err)
		o, err := s.Do(nil)
		require.NoError(t, err)
		require.Equal(t, p.result.Outbid, o.Failure() != "", "%s\n%v", o.Failure(), s)
		o.Probed.Failure = o.Failure()
		o.Probed.Event, o.Probed.Plan = 0, p.result.Plan // a copy has no trace, and the text no empty lists
		require.Equal(t, p.result, *o.Probed, "seed %d", seed)
	}
}

func TestProbesLeaveTheRunAsItIs(t *testing.T) {
	for seed := range uint64(4) {
		s := randomActs(seed)
		want, err := s.Do(nil)
		require.NoError(t, err)
		s.ProbeEvery = 20
		got, err := s.By(Follow(s.Acts)).Do(nil)
		require.NoError(t, err)
		require.Positive(t, got.Probes.Steps)
		require.Equal(t, want.Result, got.Result)
		require.Equal(t, want.History.Events, got.History.Events)
	}
}

func TestProbeJudgesOnlyACallerWithAMajority(t *testing.T) {
	for faults, majority := range map[string]string{
		"":                    "[N1 N2 N3]",
		"down=N1 ":            "[N2 N3]",
		"cut=N2->N1 ":         "[N2 N3]",
		"down=N2 ":            "[]",
		"down=N1,N3 ":         "[]",
		"down=N1 cut=N3->N2 ": "[]",
		"cut=N2->N1,N3->N2 ":  "[]",

		"flap=N1:mute:1s:1s ":           "[N2 N3]",
		"flap=N2:down:1s:1s ":           "[]",
		"down=N3 flap=N1:paused:1s:1s ": "[]",
	} {
		o, err := withStages(t, "delay=50ms "+faults+"write=N2").Do(nil)
		require.NoError(t, err)
		assert.Empty(t, o.Failure(), faults)
		assert.Equal(t, majority, fmt.Sprint(o.Probed.Majority), faults)
	}
}

// A noRelay is a Leader that forwards no commands. A recovery would hide that.
type noRelay struct{ *paxos.Leader }

func (l noRelay) Deliver(out *paxos.Out, from paxos.Address, m paxos.Message) {
	if _, ok := m.(paxos.Propose); !ok || l.Active || from == l.BallotNum.Leader {
		l.Leader.Deliver(out, from, m)
	}
}

func TestStuckCallIsDescribed(t *testing.T) {
	s := withStages(t, "delay=50ms cut=N1->N2,N2->N1 write=N2")
	s.Roles, s.SkipValidation = paxos.DefaultRoles(), true
	s.Roles.Leader = func(n *paxos.Node, d *paxos.Durable) paxos.Role { return noRelay{paxos.NewLeader(n, d)} }
	o, err := s.Do(nil)
	require.NoError(t, err)
	require.Equal(t, sim.CallsKeepBound, o.Property())
	assert.Equal(t, o.Probed.Limit(), o.Probed.Took)
	for _, want := range []string{
		"at N2 has no response", "the majority [N2 N3]", "lost on N1->N2, N2->N1", "N1 leads", "N2 to N1 (lost), N3: Propose",
	} {
		assert.Contains(t, o.Verdict(), want)
	}

	s.HarmOnly = true
	o, err = s.Do(nil)
	require.NoError(t, err)
	assert.Equal(t, sim.Progress, o.Property(), "the call never ends")
	assert.Equal(t, o.Probed.Patience(), o.Probed.Took)
	assert.True(t, hasBreach(o.Breaches(), sim.CallsKeepBound))
}

func TestSecondReadAsksAhead(t *testing.T) {
	s := withStages(t, "delay=50ms read=N2 for=10ms", "delay=50ms read=N2")
	for _, s.AskAhead = range []bool{true, false} {
		var recorded bytes.Buffer
		o, err := s.Do(&recorded)
		require.NoError(t, err)
		require.Empty(t, o.Failure())
		assert.Equal(t, s.AskAhead, strings.Contains(recorded.String(), `"AskAhead"`))
		assert.Equal(t, s.AskAhead, o.Probed.Took == 2*s.Probe.Stages[2].Delay, "took %v", o.Probed.Took)
	}
}

func TestInvalidProbes(t *testing.T) {
	for stage, want := range map[string]string{
		"write=N1":                            ":13: delay must be between 1ms and 1s, not 0s",
		"delay=soon":                          `:13: "delay=soon": time: invalid duration`,
		"delay=1s write=N4":                   ":13: a cluster of 3 nodes has no N4",
		"delay=1s down=N200":                  `:13: "down=N200": expected a node such as N1`,
		"delay=1s cut=N1":                     `:13: "cut=N1": expected a node such as N1`,
		"delay=1s cut=N1->N1":                 ":13: cut must name two different nodes",
		"delay=1s read=N1 read=N2":            ":13: read is given twice",
		"delay=1s color=red":                  `:13: "color=red": unknown field`,
		"delay=1s write=N1 burst=999":         ":13: burst must be between 0 and 256",
		"delay=1s write=N1 for=1h":            ":13: for must be between",
		"delay=1s":                            ":14: the last stage of a probe must have either write or read",
		"delay=1s cut=N1->N2 read=N1 for=10s": ":14: the last stage of a probe may set for= only",

		"delay=1s flap=N1:down":               "expected NODE:KIND:OFF:ON",
		"delay=1s flap=N4:down:1s:1s":         ":13: a cluster of 3 nodes has no N4",
		"delay=1s flap=N1:wet:1s:1s":          `:13: unknown kind of flap "wet"`,
		"delay=1s flap=N1:down:0s:1s":         ":13: the times of a flap must be between",
		"delay=1s down=N1 flap=N1:down:1s:1s": ":13: a node may have only one flap",

		strings.Join(slices.Repeat([]string{"delay=1s"}, 16), "\nstage "): "between 1 and 16 stages, not 17",
	} {
		_, err := ParseSchedule("probe", probeHeader+"stage "+stage+"\nend\n")
		assert.ErrorContains(t, err, want)
	}
}
