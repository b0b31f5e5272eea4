package fullsim_test

import (
	"errors"
	"strings"
	"sync/atomic"
	"testing"

	"github.com/stretchr/testify/require"

	"multipaxos/impl/bank"
	"multipaxos/impl/member/fullsim"
	"multipaxos/impl/paxos"
	"multipaxos/impl/sim"
	"multipaxos/impl/workload"
)

// Clients repeat deposits of both formats, while the nodes restart, upgrade the bank from format 1,
// and restore a backup.
func TestBankIsUpgradedUnderRepeatedDeposits(t *testing.T) {
	w, err := workload.New("bank")
	require.NoError(t, err)
	newBank, teller := w.NewMachine, bank.TellerKey(workload.Teller)
	w.NewMachine = func() paxos.Machine { return bank.Upgradable{Bank: newBank().(*bank.Bank)} }
	w.Next = func(c sim.Chooser, _ int) string {
		if c.Choose(4) == 0 {
			return bank.DepositWithoutSerial(teller, "alice", 1)
		}
		return bank.DepositWithSerial(teller, "alice", 1, uint64(c.Choose(40)))
	}

	var paidOnce atomic.Bool
	w.Invariant = func(_, after paxos.Machine, command, output string) error {
		b := after.(bank.Upgradable)
		if !b.RequiresSerials() || !strings.HasPrefix(output, "ok ") {
			return nil
		}
		paidOnce.Store(true)
		if b.Clone().Apply(command) != "refused already-paid" {
			return errors.New("the deposit can be paid again")
		}
		return nil
	}
	require.NoError(t, fullsim.Check(w, 2))
	require.True(t, paidOnce.Load(), "no deposit was paid after the upgrade")
}
