package fullsim_test

import (
	"encoding/gob"
	"encoding/json"
	"fmt"
	"io"
	"strconv"
	"strings"
	"testing"
	"testing/synctest"

	"github.com/stretchr/testify/require"

	"multipaxos/impl/member/fullsim"
	"multipaxos/impl/paxos"
	"multipaxos/impl/sim"
	"multipaxos/impl/workload"
	"multipaxos/internal/testutil/testenv"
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
	testenv.Need(t, testenv.CI)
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

// A directory is a map that makes one mistake. Its commands are "+NAME" and "-NAME".
type directory struct {
	names   map[string]int
	mistake string
}

func (d *directory) Apply(input string) string {
	if name, ok := strings.CutPrefix(input, "-"); ok {
		delete(d.names, name)
	} else {
		d.names[input[1:]]++
	}
	if d.mistake == "panic" && input == "+7" {
		panic("no seventh name")
	}
	if d.mistake == "map order" {
		for name := range d.names {
			return name
		}
	}
	return ""
}

func (d *directory) Read(name string) string {
	if d.mistake == "Read writes" {
		d.names[name]++
	}
	return strconv.Itoa(d.names[name])
}

func (d *directory) Snapshot() string {
	var b strings.Builder
	if d.mistake == "gob" {
		_ = gob.NewEncoder(&b).Encode(d.names)
	} else {
		_ = json.NewEncoder(&b).Encode(d.names)
	}
	return b.String()
}

func (d *directory) Restore(snapshot string) error {
	if d.mistake != "Restore merges" {
		clear(d.names)
	}
	if d.mistake == "gob" {
		return gob.NewDecoder(strings.NewReader(snapshot)).Decode(&d.names)
	}
	return json.Unmarshal([]byte(snapshot), &d.names)
}

func directories(mistake string, sharedState bool) workload.Workload {
	return workload.Workload{
		NewMachine:  func() paxos.StateMachine { return &directory{map[string]int{}, mistake} },
		Next:        func(c sim.Chooser, _ int) string { return fmt.Sprintf("%c%d", "+-"[c.Choose(2)], c.Choose(8)) },
		Read:        "1",
		SharedState: sharedState,
	}
}

func TestCheckNamesTheMistake(t *testing.T) {
	for mistake, want := range map[string]string{
		"gob":            "which encoding/gob does not",
		"map order":      "the order of a map",
		"Read writes":    "Read must not change the state",
		"Restore merges": "Restore must discard the old state",
	} {
		require.ErrorContains(t, fullsim.Check(directories(mistake, true), 20), want, mistake)
	}
	require.NoError(t, fullsim.Check(directories("", true), 2))
	require.NoError(t, fullsim.Check(directories("panic", true), 2), "all replicas panic alike")
	require.NoError(t, fullsim.Check(directories("Restore merges", false), 2), "a new instance has nothing to discard")

	w, one := directories("", true), map[string]int{}
	w.NewMachine = func() paxos.StateMachine { return &directory{names: one} }
	require.ErrorContains(t, fullsim.Check(w, 1), "give each machine a new state")
}

// A diary keeps every command, so its snapshots grow far beyond those of the built-in machine.
type diary struct{ text string }

func (d *diary) Apply(input string) string { d.text += input; return "" }
func (d *diary) Snapshot() string          { return d.text }

func (d *diary) Restore(snapshot string) error {
	d.text = snapshot
	return nil
}

func TestLongCheckAllowsForTheSizeOfTheState(t *testing.T) {
	testenv.Need(t, testenv.CI)
	require.NoError(t, fullsim.Check(workload.Workload{
		NewMachine: func() paxos.StateMachine { return &diary{} },
		Next:       func(sim.Chooser, int) string { return strings.Repeat("x", 2001) },
	}, 8))
}

// A waiter waits for a channel in one method.
type waiter struct {
	diary
	method   string
	released chan struct{}
}

func (w *waiter) Apply(string) string {
	if w.method == "Apply" {
		<-w.released
	}
	return ""
}

func (w *waiter) Restore(string) error {
	if w.method == "Restore" {
		<-w.released
	}
	return nil
}

func TestCheckReportsACallThatBlocks(t *testing.T) {
	for _, method := range []string{"Apply", "Restore"} {
		synctest.Test(t, func(t *testing.T) {
			released := make(chan struct{})
			defer close(released)
			err := fullsim.Check(workload.Workload{
				NewMachine: func() paxos.StateMachine { return &waiter{method: method, released: released} },
				Next:       func(sim.Chooser, int) string { return "x" },
			}, 1)
			require.ErrorContains(t, err, "since "+method+" was called: a state machine must not loop, or wait")
		})
	}
}

// A liveFork's fork points to the state that Apply changes.
type liveFork struct{ diary }

func (f *liveFork) Fork() func() string { return f.Snapshot }

func TestCheckReportsAForkThatIsNotFrozen(t *testing.T) {
	err := fullsim.Check(workload.Workload{
		NewMachine: func() paxos.StateMachine { return &liveFork{} },
		Next:       func(sim.Chooser, int) string { return "x" },
	}, 1)
	require.ErrorContains(t, err, "it must be a copy")
}
