package servicetest

import (
	"fmt"
	"io"
	"math/rand/v2"
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"

	"multipaxos/checker/linear"
	"multipaxos/checker/refine/journalmerge"
	"multipaxos/fuzz/runs"
	"multipaxos/fuzz/triage"
	"multipaxos/impl/bank"
	"multipaxos/impl/member"
	"multipaxos/impl/paxos"
	"multipaxos/impl/sim"
	"multipaxos/impl/workload"
	"multipaxos/internal/testutil/testenv"
)

// These tests give this package's awkward machines to the checkers that runs.Register serves.

func register(name string, create func() paxos.Machine) {
	runs.Register(name, func() workload.Workload {
		return workload.Workload{
			NewMachine: create,
			Next: func(c sim.Chooser, _ int) string {
				return []string{"take a 0", "take b 20", "evict a 0", "panic", "?a", "?b"}[c.Choose(6)]
			},
			Read:     "?a",
			ReadOnly: func(input string) bool { return input[0] == '?' },
		}
	})
}

// requireVerdicts checks a history with and without its slots, and then with a wrong last response.
func requireVerdicts(t *testing.T, h *linear.History) {
	bare := *h
	bare.Events = slices.DeleteFunc(slices.Clone(h.Events), func(e linear.Event) bool { return e.Kind == linear.Decided })
	for i := range bare.Events {
		bare.Events[i].Slot, bare.Events[i].Before = 0, 0
	}
	for _, h := range []*linear.History{h, &bare} {
		operations := h.Operations()
		for _, want := range []linear.Verdict{linear.Linearizable, linear.Violation} {
			report, err := linear.Check(h, linear.Options{})
			require.NoError(t, err)
			require.Equal(t, want, report.Verdict, "%v", report)
			require.Empty(t, report.Disagreement)
			require.Equal(t, want, linear.Porcupine(h, linear.Options{}))
			if len(operations) <= linear.MaxBruteForce {
				require.Equal(t, want, linear.BruteForce(h, linear.Options{}))
			}
			h.Events[operations[len(operations)-1].Return].Output = "impossible"
		}
	}
}

func TestSimulatedRunsOfAnyMachine(t *testing.T) {
	register("registry", func() paxos.Machine {
		r := newRegistry("")
		r.Issued = rand.IntN(1 << 30) // a cluster starts from the state of one machine
		return r
	})
	count := 2
	if testenv.AtLeast(testenv.Release) {
		count = 8
	}
	for seed := range uint64(count) {
		s := runs.Run{Source: runs.FromSeed, Machine: "registry", Nodes: 3, Clients: 3, Operations: 4 + 4*int(seed),
			Reads:  seed%2 == 0,
			Faults: sim.AllFaults(), Checkpoint: 2, Seed: seed}
		o, err := s.Do(nil)
		require.NoError(t, err)
		require.Empty(t, o.Failure())
		requireVerdicts(t, o.History)
	}
}

// record returns the merged journals of a cluster that has served a few calls, and run on for a
// time.
func record(t *testing.T, name string, lasts time.Duration,
	create func(paxos.NodeID) paxos.Machine) journalmerge.Result {
	runs.Register(name, func() workload.Workload {
		return workload.Workload{NewMachine: func() paxos.Machine { return create(1) },
			ReadOnly: func(input string) bool { return input[0] == '?' }}
	})
	dir := t.TempDir()
	synctest.Test(t, func(t *testing.T) {
		c := StartCluster(t, 3, func(o *member.Options) {
			o.Machine, o.MachineName, o.Journal = func() paxos.Machine { return create(o.Self) }, name, dir
			o.CompareEvery = 10 * time.Second
		})
		for _, command := range []string{"take a 0", "panic", "take a 20"} {
			_, err := c.Member(1).Invoke(t.Context(), command)
			require.Equal(t, command == "panic", err != nil)
			if lasts == 0 {
				break // a panic starts a comparison
			}
		}
		_, err := c.Member(2).Read(t.Context(), "?a")
		require.NoError(t, err)
		time.Sleep(lasts)
	})
	result, err := journalmerge.Dir(dir, io.Discard, journalmerge.Options{})
	require.NoError(t, err)
	return result
}

func TestRecordingsOfAnyMachine(t *testing.T) {
	for lasts, compared := range map[time.Duration]int{0: 0, 15 * time.Second: 3} {
		result := record(t, "versioned", lasts, func(paxos.NodeID) paxos.Machine {
			return &versioned{labeled: newLabeled("")}
		})
		require.NoError(t, result.Diverged)
		require.Equal(t, compared, result.Compared.Len())
		h, err := result.History()
		require.NoError(t, err)
		requireVerdicts(t, h)
	}
}

func TestRecordingOfDivergedCluster(t *testing.T) {
	result := record(t, "diverging", 15*time.Second, func(id paxos.NodeID) paxos.Machine {
		return newRegistry(map[paxos.NodeID]string{3: "old token"}[id])
	})
	require.NoError(t, result.Replicas.Check(), "a replay cannot know")
	require.Regexp(t, `N3.* had different states after slot`, fmt.Sprint(result.Diverged))
}

func TestShrinkingChecksTheMachineFirst(t *testing.T) {
	register("forgetful", func() paxos.Machine { return newRegistry("omitted field") })
	o, err := runs.Run{Source: runs.FromSeed, Machine: "forgetful", Nodes: 3, Clients: 3, Operations: 40, Checkpoint: 2,
		Faults: sim.AllFaults()}.Do(nil)
	require.NoError(t, err)
	require.NotEmpty(t, o.Failure())
	_, err = triage.Failure{Outcome: o}.Investigate(t.Context())
	require.ErrorAs(t, err, new(*triage.MachineError))
	require.ErrorContains(t, err, "Snapshot and Restore must carry over")
}

// A greedy bank repeats each deposit.
type greedy struct{ *bank.Bank }

func (g greedy) Apply(input string) string {
	if op, _ := bank.Parse(input); op.Verb == bank.VerbDeposit {
		g.Bank.Apply(input)
	}
	return g.Bank.Apply(input)
}

func TestSimulatedRunsCheckTheMoney(t *testing.T) {
	honest, err := workload.New("bank")
	require.NoError(t, err)
	w := honest
	w.NewMachine = func() paxos.Machine { return greedy{honest.NewMachine().(*bank.Bank)} }
	w.Invariant = func(before, after paxos.Machine, command, output string) error {
		return honest.Invariant(before.(greedy).Bank, after.(greedy).Bank, command, output)
	}
	runs.Register("greedy", func() workload.Workload { return w })

	o, err := runs.Run{Source: runs.FromSeed, Machine: "greedy", Nodes: 3, Clients: 2, Operations: 100}.Do(nil)
	require.NoError(t, err)
	require.Equal(t, "Invariant", o.Property())
	require.Regexp(t, `without a cluster:\n  Apply\("deposit .*\nmoney is not conserved`, o.Verdict())
}
