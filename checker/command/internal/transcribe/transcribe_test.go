package transcribe

import (
	"bytes"
	"os"
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"multipaxos/checker/internal/playback"
	"multipaxos/checker/tracepage"
	"multipaxos/fuzz/episode"
	"multipaxos/fuzz/runs"
	"multipaxos/impl/trace"
	"multipaxos/internal/testutil/testenv"
	"multipaxos/internal/text/textfile"
)

// simulate saves a short soak run or, for an odd seed, a walk.
func simulate(t *testing.T, seed uint64) runs.Files {
	if seed%2 == 0 {
		s := runs.SoakSimulation(seed)
		s.Operations = 12
		_, files, err := s.Save(t.TempDir(), "")
		require.NoError(t, err)
		return files
	}
	o, err := episode.Walk{Seed: seed}.AsRun().Do(nil)
	require.NoError(t, err)
	_, files, err := o.Run.Save(t.TempDir(), "")
	require.NoError(t, err)
	return files
}

func TestLongCorrectRunsBecomeScenariosThatPass(t *testing.T) {
	testenv.Need(t, testenv.CI)
	const seeds = 10
	written := 0
	for seed := range uint64(seeds) {
		s, err := Run(simulate(t, seed), "")
		if err != nil {
			t.Logf("seed %d: %v", seed, err)
			assert.Regexp(t, "more than 20000 events|a learner gets a copy|reads of a node overlap", err.Error())
			continue
		}
		played := playback.Play(playback.Request{Scenario: s.Text})
		assert.Empty(t, played.Problems, "seed %d", seed)
		assert.True(t, s.Text == played.Output, "seed %d: the scenario has another output", seed)
		written++
	}
	t.Logf("%d of %d runs became a scenario", written, seeds)
	require.Greater(t, written, seeds/2)
}

func saveShortRun(t *testing.T) runs.Files {
	schedule := runs.Run{Machine: "kv", Nodes: 3, Clients: 1, Operations: 1}
	_, files, err := schedule.Save(t.TempDir(), "")
	require.NoError(t, err)
	return files
}

// Each edit leaves the moves as they are, so that they no longer give the steps of the trace.
func TestRunWithAnotherCourseIsRefused(t *testing.T) {
	files := saveShortRun(t)
	_, err := Run(files, "")
	require.NoError(t, err)
	text, err := os.ReadFile(files.Trace)
	require.NoError(t, err)
	runEdited := func(old, new string) error {
		require.NoError(t, os.WriteFile(files.Trace, []byte(strings.Replace(string(text), old, new, 1)), 0o644))
		_, err := Run(files, "")
		return err
	}

	for _, edit := range []struct{ old, new string }{
		{`"output":"`, `"output":"other `},
		{`"next_slot":1`, `"next_slot":9`},
		{`"type":"Scouted","fields":{"ballot_num":{"n":1`, `"type":"Scouted","fields":{"ballot_num":{"n":2`},
		{`"type":"Active","fields":{"ballot_num":{"n":1`, `"type":"Active","fields":{"ballot_num":{"n":2`},
	} {
		require.True(t, strings.Contains(string(text), edit.old), edit.old)
		assert.ErrorContains(t, runEdited(edit.old, edit.new), "another course from event", edit.old)
	}
	assert.ErrorContains(t, runEdited(`"action":"End",`, `"action":"End","text":"NoPanic: boom",`),
		"lacks the step that violates NoPanic")
}

// The added move takes no step, so only its failure shows that the scenario is wrong.
func TestMoveThatDoesNotApplyIsRefused(t *testing.T) {
	files := saveShortRun(t)
	moves, err := readMoves(files)
	require.NoError(t, err)
	played := playback.Play(playback.Request{Scenario: layOut(append(moves, "heal N1 N2"), "", false)})
	assert.ErrorContains(t, checkCourse(files.Trace, played, false), "a move does not apply")
}

func TestRunBeyondALimitIsRefused(t *testing.T) {
	files := saveShortRun(t)
	_, err := Run(files, strings.Repeat("x", textfile.MaxSize)) // the scenario's comment names the bug
	assert.ErrorContains(t, err, "more than 16 MiB")

	short, err := trace.Open(files.Trace)
	require.NoError(t, err)
	header := short.Header()
	require.NoError(t, short.Close())
	var long bytes.Buffer
	events := trace.NewRecorder(&long, header)
	for range 20_001 {
		events.Disturb(0, 0, "pause", trace.Change{})
	}
	require.NoError(t, events.Close())
	require.NoError(t, os.WriteFile(files.Trace, long.Bytes(), 0o644))
	_, err = Run(files, "")
	assert.ErrorContains(t, err, "more than 20000 events")
}

func TestViolationThatTheScenarioLacksIsNamed(t *testing.T) {
	files := saveShortRun(t)
	v, err := tracepage.ReadVerdict(files.Verdict)
	require.NoError(t, err)
	v.Findings = []tracepage.Finding{{Property: runs.Refinement}, {Property: "BallotsNeverFall"},
		{Property: "Liveness"}}
	require.NoError(t, v.Write(files.Verdict, files.Trace))

	s, err := Run(files, "")
	require.NoError(t, err)
	assert.Equal(t, []string{"BallotsNeverFall", "Liveness"}, s.Unshown)
	assert.Contains(t, s.Text, "\nquietly recover\n")
}

func TestStepsDifferOnlyInTheNamesOfDisksAndReads(t *testing.T) {
	trace := func(fields ...string) (text []byte) {
		for _, f := range fields {
			text = append(text, "\n"+`{"node":"N1","sent":[{`+f+`}]}`...)
		}
		return text
	}
	simulated := trace(`"id":1,"disk":7`, `"number":7`, `"disk":7`)
	assert.NoError(t, compareSteps(simulated, trace(`"id":5,"disk":17`, `"number":1`, `"disk":17`), false))
	assert.Error(t, compareSteps(simulated, trace(`"id":5,"disk":17`, `"number":1`, `"disk":18`), false))
	assert.Error(t, compareSteps(simulated, trace(`"id":5,"disk":17`, `"number":1`), true))

	longer := trace(`"id":1,"disk":7`, `"number":7`, `"disk":7`, `"slot":1`)
	assert.Error(t, compareSteps(simulated, longer, false))
	assert.NoError(t, compareSteps(simulated, longer, true))
}
