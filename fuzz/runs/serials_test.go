package runs

import (
	"fmt"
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

// bankWithSerials returns the constructor of the simulated bank in format 2. The serials up to 3
// have expired, and the bank lists that many paid ones, which are higher than any that a test
// draws.
func bankWithSerials(t *testing.T, listed int) func() paxos.Machine {
	w, err := workload.New("bank")
	require.NoError(t, err)
	fields := strings.SplitN(w.NewMachine().Snapshot(), " ", 4)
	var snapshot strings.Builder
	fmt.Fprintf(&snapshot, "bank 2 %s #..%024x", fields[2], 3)
	for i := range listed {
		fmt.Fprintf(&snapshot, " #%024x", 1<<32+i)
	}

	initial := w.NewMachine().(*bank.Bank)
	require.NoError(t, initial.Restore(snapshot.String()+" "+fields[3]))
	return func() paxos.Machine { return initial.Clone() }
}

// runRepeatedDeposits lets clients send the same deposits again and again, under all faults. The
// serials rise slowly, so that deposits also overtake each other and expire.
func runRepeatedDeposits(t *testing.T, newBank func() paxos.Machine, seed uint64) *Outcome {
	w, err := workload.New("bank")
	require.NoError(t, err)
	w.NewMachine = newBank
	drawn := 0
	next := func(c sim.Chooser, _ int) string {
		drawn++
		serial := drawn/2 + c.Choose(16)
		return bank.DepositWithSerial(bank.TellerKey(workload.Teller), payees[serial%len(payees)], 1, uint64(serial))
	}

	s := Run{Source: FromSeed, Machine: "bank", Nodes: 3, Clients: 4, Operations: 100, Checkpoint: 16,
		Faults: sim.AllFaults(), Seed: seed}
	o, err := s.execute(w, sim.Options{Faults: s.Faults, Next: next}, sim.Seeded(seed), nil)
	require.NoError(t, err)
	return o
}

func TestRepeatedDepositsArePaidOnce(t *testing.T) {
	seen, newBank := map[string]bool{}, bankWithSerials(t, bank.MaxSerials-6)
	for seed := range uint64(4) {
		o := runRepeatedDeposits(t, newBank, seed)
		require.Empty(t, o.Failure(), "seed %d: %s", seed, o.Verdict())

		paid := map[string]bool{}
		for _, op := range o.History.Operations() {
			if op.Pending() {
				continue
			}
			seen[edgecase.Outcome(op.Input, op.Output)] = true
			if strings.HasPrefix(op.Input, bank.VerbDeposit) && strings.HasPrefix(op.Output, "ok ") {
				require.False(t, paid[op.Input], "seed %d: %s is paid twice", seed, op.Input)
				paid[op.Input] = true
			}
		}
	}
	for _, outcome := range []string{"deposit ok", "deposit refused already-paid", "deposit refused expired"} {
		require.True(t, seen[outcome], outcome)
	}
}

// A forgetfulBank loses its serials after each command.
type forgetfulBank struct{ *bank.Bank }

func (b forgetfulBank) Apply(input string) string {
	output := b.Bank.Apply(input)
	var kept []string
	for field := range strings.FieldsSeq(b.Snapshot()) {
		if !strings.HasPrefix(field, "#0") {
			kept = append(kept, field)
		}
	}
	if err := b.Restore(strings.Join(kept, " ")); err != nil {
		return err.Error()
	}
	return output
}

func TestPorcupineFindsADepositThatIsPaidTwice(t *testing.T) {
	honest := bankWithSerials(t, 0)
	o := runRepeatedDeposits(t, func() paxos.Machine { return forgetfulBank{honest().(*bank.Bank)} }, 1)
	require.Equal(t, linear.Violation, o.Report.Porcupine().Verdict)
}
