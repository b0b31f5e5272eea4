package command

import (
	"strconv"
	"testing"

	"github.com/stretchr/testify/assert"

	"multipaxos/fuzz/runs"
	"multipaxos/impl/paxos"
	"multipaxos/impl/sim"
	"multipaxos/impl/workload"
)

// dispenser is a user's state machine, which hands out numbers.
type dispenser struct{ taken int }

func (t *dispenser) Apply(string) string { t.taken++; return t.Snapshot() }
func (t *dispenser) Snapshot() string    { return strconv.Itoa(t.taken) }
func (t *dispenser) Restore(snapshot string) (err error) {
	t.taken, err = strconv.Atoi(snapshot)
	return err
}

// After one call of Register, all commands accept a user's state machine.
func TestRegisteredMachine(t *testing.T) {
	runs.Register("dispenser", func() workload.Workload {
		return workload.Workload{NewMachine: func() paxos.Machine {
			return new(dispenser)
		}, Next: func(sim.Chooser, int) string { return "take" }, Read: "take"}
	})
	t.Chdir(t.TempDir())
	for _, args := range [][]string{
		{"run", "--machine", "dispenser", "--ops", "30"}, {"soak", "--machine", "dispenser", "--seeds", "5"},
		{"search", "--machine", "dispenser", "--runs", "5", "--limit", "0"}, {"verify", outDir + "/run/trace.ndjson"},
		{"judge", outDir + "/run/history.ndjson"},
	} {
		code, stdout, stderr := check(t, args...)
		assert.Zero(t, code, "%v: %s%s", args, stdout, stderr)
	}
	code, _, stderr := check(t, "soak", "--machine", "cards")
	assert.Equal(t, 2, code)
	assert.Contains(t, stderr, `unknown state machine "cards"`)
}
