package fullsim_test

import (
	"fmt"
	"io"
	"strconv"
	"testing"

	"github.com/stretchr/testify/require"

	"multipaxos/impl/fullsim"
	"multipaxos/impl/paxos"
	"multipaxos/impl/sim"
	"multipaxos/impl/workload"
)

// A wallet holds money in version 1. Version 2 adds coupons.
type wallet struct {
	money, coupons int
	version        uint64
	bug            string
}

func (w *wallet) Versions() (lowest, highest uint64) { return 1, 2 }
func (w *wallet) Begin(version uint64)               { w.version = version }

func (w *wallet) Apply(input string) string {
	amount, _ := strconv.Atoi(input)
	if w.money += amount; w.version >= 2 {
		w.coupons++
	}
	return strconv.Itoa(w.money)
}

func (w *wallet) Snapshot() string {
	if w.version < 2 {
		return fmt.Sprint(w.money)
	}
	return fmt.Sprint(w.money, w.coupons)
}

func (w *wallet) Restore(snapshot string) error {
	w.coupons = 0
	if n, err := fmt.Sscan(snapshot, &w.money, &w.coupons); n == 0 {
		return err
	}
	if w.bug == "Restore loses coupons" {
		w.coupons = 0
	}
	return nil
}

func (w *wallet) Stream() func(io.Writer) error {
	copied := *w
	if w.bug == "Stream writes version 1" {
		copied.version = 1
	}
	return func(to io.Writer) error {
		source := &copied
		if w.bug == "Stream does not copy" {
			source = w
		}
		_, err := io.WriteString(to, source.Snapshot())
		return err
	}
}

func (w *wallet) RestoreFrom(from io.Reader) error {
	text, err := io.ReadAll(from)
	if err != nil {
		return err
	}
	return w.Restore(string(text))
}

func wallets(bug string) workload.Workload {
	return workload.Workload{
		NewMachine: func() paxos.Machine { return &wallet{bug: bug} },
		Next:       func(c sim.Chooser, _ int) string { return strconv.Itoa(1 + c.Choose(100)) },
	}
}

func ExampleCheck() {
	fmt.Println(fullsim.Check(wallets(""), 3))
	// Output: <nil>
}

func TestMutantsOfTheStateMachineAreFound(t *testing.T) {
	for _, bug := range []string{"Restore loses coupons", "Stream writes version 1", "Stream does not copy"} {
		v := new(fullsim.Violation)
		require.ErrorAs(t, fullsim.Check(wallets(bug), 10), &v, bug)
		// The members' own comparison of their streams may notice the bug first.
		require.Contains(t, []string{"Machine", "Divergence"}, v.Property, "%s: %v", bug, v)
		_, err := fullsim.Run(v.Options)
		require.EqualError(t, err, v.Error(), "the options repeat the failure")
	}
}

func TestCheckPassesBankAndStore(t *testing.T) {
	for _, name := range workload.Machines {
		w, err := workload.New(name)
		require.NoError(t, err)
		require.NoError(t, fullsim.Check(w, 2), name)
	}
	require.ErrorContains(t, fullsim.Check(workload.Workload{}, 1), "needs a workload")
}
