package runs

import (
	"flag"
	"fmt"
	"maps"
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"multipaxos/checker/linear"
	"multipaxos/impl/bank"
	"multipaxos/impl/paxos"
	"multipaxos/impl/sim"
	"multipaxos/impl/workload"
	"multipaxos/impl/workload/edgecase"
)

var edgeRuns = flag.Uint64("edge-runs", 12, "the number of runs of each machine in TestRunsWithEdgeCases")

// The ordinary workloads never overflow a balance or open an account, so their runs do not show the
// models all that a machine does.
func TestRunsWithEdgeCases(t *testing.T) {
	for _, name := range append(slices.Clip(workload.Machines), "bank with serials") {
		t.Run(name, func(t *testing.T) {
			machine, hasSerials := strings.CutSuffix(name, " with serials")
			w, err := workload.New(machine)
			require.NoError(t, err)
			outcomes := edgecase.Outcomes[machine]
			if hasSerials {
				w.NewMachine, outcomes = bankWithSerials(t, 0), slices.Concat(outcomes, edgecase.SerialOutcomes)
			}
			isRead := w.ReadOnly
			w.ReadOnly = func(input string) bool { return isRead(input) || strings.HasSuffix(input, "10") } // a few writes

			seen := map[string]bool{}
			for seed := range *edgeRuns {
				commands, err := edgecase.New(seed, w.NewMachine().Snapshot(), workload.Teller)
				require.NoError(t, err)
				s := Run{Source: FromSeed, Machine: machine, Nodes: 3, Clients: 1 + int(seed%3), Operations: 300,
					Checkpoint: 16,
					Reads:      seed%2 == 0, Faults: sim.Faults{Crash: true}, Seed: seed}
				options := sim.Options{Faults: s.Faults, Next: func(sim.Chooser, int) string { return commands.Next() }}
				o, err := s.execute(w, options, sim.Seeded(seed), nil)
				require.NoError(t, err)
				if o.Failure() != "" {
					t.Fatalf("seed %d: %s\n%s", seed, o.Failure(), o.Verdict())
				}
				if seed == 0 { // This simulator calls neither Stream nor RestoreFrom.
					require.NoError(t, o.CheckMachine())
				}
				for _, op := range o.History.Operations() {
					if !op.Pending() {
						seen[edgecase.Outcome(op.Input, op.Output)] = true
					}
				}
			}
			require.ElementsMatch(t, outcomes, slices.Collect(maps.Keys(seen)))
		})
	}
}

// An idleBank reports transfers, but moves no money.
type idleBank struct{ *bank.Bank }

func (b idleBank) Apply(input string) string {
	if strings.HasPrefix(input, bank.VerbTransfer) {
		return b.Clone().Apply(input)
	}
	return b.Bank.Apply(input)
}

func TestWrongBankIsNotBlamedOnTheProtocol(t *testing.T) {
	w, err := workload.New("bank")
	require.NoError(t, err)
	honest := w.NewMachine
	w.NewMachine = func() paxos.Machine { return idleBank{honest().(*bank.Bank)} }

	s := Run{Source: FromSeed, Machine: "bank", Nodes: 3, Clients: 2, Operations: 30}
	o, err := s.execute(w, sim.Options{Next: w.Next}, sim.Seeded(1), nil)
	require.NoError(t, err)
	require.Equal(t, Linearizability, o.Property())
	require.Equal(t, linear.Violation, o.Report.Porcupine().Verdict)
	require.Regexp(t, `without a cluster:\n  Apply\("transfer .*\n  Apply.*\n.*sequential/bank.go wants "`,
		fmt.Sprint(o.checkMachine(w)))
}
