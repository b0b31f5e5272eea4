package command

import (
	"path/filepath"
	"strconv"
	"strings"
	"testing"
	"testing/synctest"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"multipaxos/checker/command/internal/console"
	"multipaxos/fuzz/runs"
	"multipaxos/fuzz/servicetest"
	"multipaxos/impl/member"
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
		{"search", "--machine", "dispenser", "--runs", "5", "--limit", "0"},
		{"verify", console.OutDir + "/run/trace.ndjson"},
		{"verify", console.OutDir + "/run/history.ndjson"},
	} {
		code, stdout, stderr := check(t, args...)
		assert.Zero(t, code, "%v: %s%s", args, stdout, stderr)
	}
	code, _, stderr := check(t, "soak", "--machine", "cards")
	assert.Equal(t, 2, code)
	assert.Contains(t, stderr, `unknown state machine "cards"`)
}

// byteCounter has a snapshot that is not UTF-8.
type byteCounter struct{ count byte }

func (c *byteCounter) Apply(string) string           { c.count++; return strconv.Itoa(int(c.count)) }
func (c *byteCounter) Snapshot() string              { return string([]byte{c.count}) }
func (c *byteCounter) Restore(snapshot string) error { c.count = snapshot[0]; return nil }

func TestSavedHistoryOfBinaryStatePasses(t *testing.T) {
	runs.Register("byte-counter", func() workload.Workload {
		return workload.Workload{
			NewMachine: func() paxos.Machine { return &byteCounter{0x80} },
			Next:       func(sim.Chooser, int) string { return "take" },
			Read:       "take",
		}
	})
	t.Chdir(t.TempDir())
	for _, args := range [][]string{
		{"run", "--machine", "byte-counter", "--ops", "10"}, {"history", console.OutDir + "/run/history.ndjson"},
	} {
		code, stdout, stderr := check(t, args...)
		assert.Zero(t, code, "%v: %s%s", args, stdout, stderr)
	}
}

// swapper responds with the previous command.
type swapper struct{ last string }

func (s *swapper) Apply(input string) (output string) { output, s.last = s.last, input; return output }
func (s *swapper) Snapshot() string                   { return s.last }
func (s *swapper) Restore(snapshot string) error      { s.last = snapshot; return nil }

func TestVerifiesHistoryThatNoFileCanHold(t *testing.T) {
	for name, c := range map[string]struct{ initial, command string }{
		"binary command":  {"a", "\xff"},
		"binary response": {"\xff", ""},
		"long command":    {"a", strings.Repeat("x", member.MaxCommand)},
	} {
		t.Run(name, func(t *testing.T) {
			create, dir := func() paxos.Machine { return &swapper{c.initial} }, t.TempDir()
			runs.Register("swapper", func() workload.Workload { return workload.Workload{NewMachine: create} })
			synctest.Test(t, func(t *testing.T) {
				cluster := servicetest.StartCluster(t, 1, func(o *member.Options) {
					o.Machine, o.MachineName, o.Journal = create, "swapper", dir
				})
				_, err := cluster.Member(1).Invoke(t.Context(), c.command)
				require.NoError(t, err)
			})

			code, stdout, stderr := check(t, "verify", dir)
			require.Zero(t, code, stdout+stderr)
			assert.Regexp(t, `is not written: .*\nhistory: one order of the 1 `, stdout)
			assert.NoFileExists(t, filepath.Join(dir, "recorded-history.ndjson"))
		})
	}
}
