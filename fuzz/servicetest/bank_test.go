package servicetest_test

import (
	"fmt"
	"maps"
	"strings"
	"testing"

	"github.com/anishathalye/porcupine"

	"multipaxos/fuzz/servicetest"
	"multipaxos/impl/bank"
	"multipaxos/impl/paxos"
	"multipaxos/impl/workload"
	"multipaxos/internal/testutil/testenv"
)

func TestBank(t *testing.T) {
	s := bankService(t)
	if !testenv.AtLeast(testenv.Release) {
		s.Seeds = 1
	}
	servicetest.Test(t, s)
}

func FuzzBank(f *testing.F) { servicetest.Fuzz(f, bankService(f)) }

func FuzzBankCommands(f *testing.F) {
	s := bankService(f)
	s.Model = porcupine.Model{} // it does not verify signatures
	servicetest.FuzzCommands(f, s)
}

// bankService shares its commands, and its invariant that money is conserved, with the protocol's
// fuzzer.
func bankService(t testing.TB) servicetest.Service[paxos.StateMachine] {
	w, err := workload.New("bank")
	if err != nil {
		t.Fatal(err)
	}
	return servicetest.Service[paxos.StateMachine]{
		New:     w.NewMachine,
		Command: func(s *servicetest.Source, _ paxos.StateMachine) string { return w.Next(chooser{s}, 0) },
		Query: func(s *servicetest.Source, _ paxos.StateMachine) string {
			return bank.GetBalance(s.Pick("alice", "bob", "nobody"))
		},
		Invariant: w.Invariant,
		Model:     porcupine.Model{Init: func() any { return w.NewMachine().(*bank.Bank).Balances() }, Step: stepBank},
	}
}

type chooser struct{ *servicetest.Source }

func (c chooser) Choose(n int) int { return c.IntN(n) }

// stepBank is a model of the bank. It leaves open how a refusal is worded.
func stepBank(state, input, output any) (ok bool, next any) {
	balances := maps.Clone(state.(map[string]int64))
	op, err := bank.Parse(input.(string))
	from, isKnown := balances[op.Account]
	to, hasDestination := balances[op.Destination]

	switch {
	case err != nil || !isKnown: // the workload's deposits to other accounts are forged
	case op.Verb == bank.VerbGetBalance:
		return output == fmt.Sprint("ok ", from), balances
	case op.Verb == bank.VerbDeposit:
		balances[op.Account] += op.Amount
		return output == fmt.Sprint("ok ", from+op.Amount), balances
	case hasDestination && op.Account != op.Destination && 0 < op.Amount && op.Amount <= from:
		balances[op.Account], balances[op.Destination] = from-op.Amount, to+op.Amount
		return output == fmt.Sprint("ok ", from-op.Amount, to+op.Amount), balances
	}
	return !strings.HasPrefix(output.(string), "ok"), balances
}
