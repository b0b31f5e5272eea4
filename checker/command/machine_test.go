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

// tickets is a user's state machine, which hands out numbers.
type tickets struct{ taken int }

func (t *tickets) Apply(string) string { t.taken++; return t.Snapshot() }
func (t *tickets) Snapshot() string    { return strconv.Itoa(t.taken) }
func (t *tickets) Restore(snapshot string) (err error) {
	t.taken, err = strconv.Atoi(snapshot)
	return err
}

// After one call of Register, all commands know a user's machine.
func TestRegisteredMachine(t *testing.T) {
	runs.Register("tickets", func() workload.Workload {
		return workload.Workload{NewMachine: func() paxos.Machine {
			return new(tickets)
		}, Next: func(sim.Chooser, int) string { return "take" }, Read: "take"}
	})
	t.Chdir(t.TempDir())
	for _, args := range [][]string{
		{"run", "--machine", "tickets", "--ops", "30"}, {"soak", "--machine", "tickets", "--seeds", "5"},
		{"search", "--machine", "tickets", "--runs", "5", "--limit", "0"}, {"verify", outDir + "/run/trace.ndjson"},
		{"judge", outDir + "/run/history.ndjson"},
	} {
		code, stdout, stderr := check(t, args...)
		assert.Zero(t, code, "%v: %s%s", args, stdout, stderr)
	}
	code, _, stderr := check(t, "soak", "--machine", "cards")
	assert.Equal(t, 2, code)
	assert.Contains(t, stderr, `unknown state machine "cards"`)
}
