package runs

import (
	"context"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"multipaxos/checker/refine"
	"multipaxos/fuzz/runs/faultyroles"
	"multipaxos/impl/sim"
	"multipaxos/internal/system/stall"
)

var shortWatch = stall.Watch{Patience: 50 * time.Millisecond}

// A step that does not return ends the soak with an error that has its stack and a command to
// reproduce it.
func TestSoakReportsHangingSeed(t *testing.T) {
	roles := faultyroles.Endless(t, 20)
	withBug := func(seed uint64) Run {
		s := SoakSimulation(seed)
		if seed == 3 {
			s.Roles, s.Watchdog = roles, shortWatch
		}
		return s
	}
	_, err := Soak(context.Background(), SoakOptions{Simulation: withBug, First: 1, Last: 1 << 40, Workers: 1})
	var stalled *Stalled
	require.ErrorAs(t, err, &stalled)
	assert.Equal(t, "seed 3", stalled.Run)
	assert.Equal(t, SoakSimulation(3).Command(), stalled.Command)
	require.NotEmpty(t, stalled.Cause.Stack)
	assert.Contains(t, stalled.Cause.Stack[0], "faultyroles.endless.Deliver")

	_, err = withBug(3).Do(nil)
	var again *Stalled
	require.ErrorAs(t, err, &again)
	assert.Equal(t, stalled.Cause.Step, again.Cause.Step)
}

// A hanging run that no seed determines is saved to a file, which hangs in the same step.
func TestHangingScheduleIsSaved(t *testing.T) {
	t.Setenv("TMPDIR", t.TempDir())
	s := Run{Machine: "kv", Nodes: 3, Clients: 2, Operations: 9, Seed: 3, Roles: faultyroles.Endless(t, 5),
		Watchdog: shortWatch, Acts: []sim.Act{{Kind: sim.Drop}, {}, {Kind: sim.Kill, Which: 1}}}
	_, err := s.Do(nil)
	step := requireSavedHang(t, err, s)

	choices := Run{Source: FromChoices, Machine: "kv", Nodes: 3, Clients: 2, Operations: 9, Roles: s.Roles,
		Watchdog: shortWatch, Choices: []int{0, 7}}
	_, err = choices.Do(nil)
	requireSavedHang(t, err, s)
	assert.Positive(t, step)
}

// skipAtOnce is a Scheduler without acts that skips the clients' calls.
type skipAtOnce struct{}

func (skipAtOnce) Next(v sim.View) (sim.Act, bool) {
	v.SkipCalls()
	return sim.Act{}, false
}

// With all its operations, the saved schedule would reach the endless slot in another step.
func TestHangAfterSkippedCallsIsSaved(t *testing.T) {
	t.Setenv("TMPDIR", t.TempDir())
	s := Run{Machine: "kv", Nodes: 3, Clients: 1, Operations: 99, Roles: faultyroles.Endless(t, 3),
		Watchdog: shortWatch}
	_, err := s.By(skipAtOnce{}).Do(nil)
	requireSavedHang(t, err, s)
}

// requireSavedHang checks that the error names a file that hangs in the same step with the roles of
// s. It returns that step.
func requireSavedHang(t *testing.T, err error, s Run) uint64 {
	var stalled, again *Stalled
	require.ErrorAs(t, err, &stalled)
	file, ok := strings.CutPrefix(stalled.Command, "make try REPLAY=")
	require.True(t, ok, stalled.Command)
	r, err := ReadRun(file)
	require.NoError(t, err)
	r.Roles, r.Watchdog = s.Roles, s.Watchdog
	_, err = r.Do(nil)
	require.ErrorAs(t, err, &again)
	assert.Equal(t, stalled.Cause.Step, again.Cause.Step)
	return stalled.Cause.Step
}

func TestPanicWithUnknownFormatOfStackSaysSo(t *testing.T) {
	f := new(Outcome).findingOf(&sim.Violation{Property: "NoPanic", Stack: "paxos.f at f.go:7"})
	require.Equal(t, []string{stall.Unreadable}, f.Stack)
}

// The directory of a run with a step that does not return has the events so far, and says why they
// end.
func TestHangingRunIsSaved(t *testing.T) {
	s := Run{Source: FromSeed, Machine: "kv", Nodes: 3, Clients: 2, Operations: 30,
		Roles: faultyroles.Endless(t, 9), Watchdog: shortWatch}
	_, f, err := s.Save(t.TempDir(), "")
	require.ErrorAs(t, err, new(*Stalled))
	require.ErrorContains(t, err, f.Dir)

	result, err := refine.File(f.Trace)
	require.NoError(t, err)
	assert.Nil(t, result.Verdict)
	assert.Positive(t, result.Summary.Actions["ReceiveDecision"])
	require.NotNil(t, result.Violation)
	assert.Regexp(t, `(?s)^Termination: step \d+ has not returned.*endless.Deliver`, result.Violation.Failure)
	for _, file := range []string{f.History, f.Page, f.Verdict, f.Ladder, f.Summary} {
		assert.FileExists(t, file)
	}
}
