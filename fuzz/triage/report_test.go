package triage

import (
	"context"
	"os"
	"regexp"
	"strconv"
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"multipaxos/checker/refine"
	"multipaxos/fuzz/episode"
	"multipaxos/fuzz/runs"
	"multipaxos/fuzz/runs/faultyroles"
	"multipaxos/impl/paxos"
	"multipaxos/impl/sim"
)

// failing returns the Failure of a schedule, with small budgets.
func failing(t *testing.T, s runs.Run) Failure {
	o, err := s.Do(nil)
	require.NoError(t, err)
	require.NotEmpty(t, o.Failure())
	f := NewFailure(s, o, "found by a test")
	f.Scripted, f.ShrinkBudget, f.HarmBudget = true, 100_000, 1
	return f
}

// wrongStep returns a failure whose shrunk run has only a wrong step.
func wrongStep(t *testing.T) Failure {
	return failing(t, runs.Run{Machine: "kv", Nodes: 3, Clients: 1, Operations: 1,
		Roles: faultyroles.Plants["forgetful"]})
}

// searchHook returns a NewBar that calls a function when the search for harm begins.
func searchHook(begins func()) func(string, int) Bar {
	return func(name string, _ int) Bar {
		if strings.HasPrefix(name, "searching") {
			begins()
		}
		return barFunc(func() {})
	}
}

// pageOf returns the text of the first Porcupine page that a report names.
func pageOf(t *testing.T, report string) string {
	path := regexp.MustCompile(`\nPorcupine page: (.*)`).FindStringSubmatch(report)
	require.NotNil(t, path, report)
	page, err := os.ReadFile(path[1])
	require.NoError(t, err)
	return string(page)
}

func TestInterruptedSearchKeepsTheShrunkRun(t *testing.T) {
	ctx, interrupt := context.WithCancel(t.Context())
	defer interrupt()
	var output strings.Builder
	f, before := wrongStep(t), ""
	f.NewBar = searchHook(func() {
		before = output.String()
		interrupt()
	})
	require.ErrorIs(t, f.Print(ctx, Output{Writer: &output, Dir: t.TempDir()}), context.Canceled)
	assert.Regexp(t, `(?s)\nshrunk to \d+ steps\nso far: +Refinement: .*\ncode: .*make try REPLAY=`, before)
	assert.FileExists(t, regexp.MustCompile(`\ntrace page: +(.*)`).FindStringSubmatch(before)[1])
	assert.NotContains(t, before, "Porcupine", "the history is linearizable, and the search has not given up")
	assert.NotContains(t, output.String(), "\nharm:", "an interrupted search has no verdict")
}

func TestSearchWithoutResultAddsOnlyANoteAndTheVerdicts(t *testing.T) {
	var output strings.Builder
	f := failing(t, runs.Run{Machine: "kv", Nodes: 1, Clients: 1, Operations: 1, Roles: withRequester(
		func(q *paxos.Requester, out *paxos.Out) {
			q.Fire(out, paxos.Retransmit)
			q.SendInvoke(out) // a second Propose does no harm
		})})
	require.NoError(t, f.Print(t.Context(), Output{Writer: &output, Dir: t.TempDir()}))
	report := output.String()
	assert.Equal(t, 1, strings.Count(report, "FAILED"), report)
	assert.Regexp(t, `(?s)Ctrl-C.*\nNo non-linearizable history .*\n\nspecification: .*\nharm: +none`, report)
	assert.Regexp(t, `\nopen: +\S+-\w+\.html\n$`, report, "the trace page shows the wrong step")
	assert.Contains(t, pageOf(t, report), "No non-linearizable history")
}

func TestStuckRunIsReportedAtOnceAndUpToItsRepetition(t *testing.T) {
	var output strings.Builder
	f, searches := failing(t, runs.Run{Machine: "bank", Nodes: 2, Clients: 1, Operations: 1, SkipValidation: true,
		Roles: withRequester((*paxos.Requester).SendInvoke), Acts: []sim.Act{{Kind: sim.Turn}}}), 0
	f.NewBar = searchHook(func() { searches++ })
	require.NoError(t, f.Print(t.Context(), Output{Writer: &output, Dir: t.TempDir()}))
	report := output.String()
	assert.Zero(t, searches, "the run already shows harm")
	assert.Regexp(t, `\nharm: +found: Liveness\n`, report)

	length := regexp.MustCompile(` (\d+) steps; after event (\d+), `).FindStringSubmatch(report)
	require.NotNil(t, length, report)
	steps, _ := strconv.Atoi(length[1])
	assert.Less(t, steps, 100)
	assert.Contains(t, pageOf(t, report), "The "+length[2]+" events before the run repeats itself")

	f.Goal = WrongOrStuckResponse
	_, err := f.Investigate(t.Context())
	require.NoError(t, err)
	assert.Zero(t, searches, "the run already shows a stuck call")

	f.Goal = WrongResponse
	_, err = f.Investigate(t.Context())
	require.NoError(t, err)
	assert.Equal(t, 1, searches)
}

// secretive is an Acceptor that hides its votes from readers, so a node that lags serves stale reads.
type secretive struct{ *paxos.Acceptor }

func (s secretive) Deliver(out *paxos.Out, from paxos.Address, m paxos.Message) {
	s.Acceptor.Deliver(out, from, m)
	for i, e := range out.Messages {
		if told, ok := e.Message.(paxos.Told); ok {
			told.Slot = 1
			out.Messages[i].Message = told
		}
	}
}

func TestLongRunWithAWrongResponseIsFollowedByAShortOne(t *testing.T) {
	walk := episode.Walk{Machine: "bank", Roles: paxos.DefaultRoles(), Adapt: func(s runs.Run) runs.Run {
		s.Reads, s.HarmOnly, s.SkipValidation, s.SkipLinearizability = true, true, true, false
		s.SkipExplanation = true
		return s
	}}
	walk.Roles.Acceptor = func(n *paxos.Node, d *paxos.Durable) paxos.Role { return secretive{paxos.NewAcceptor(n, d)} }
	var f Failure
	for isLong := false; !isLong; walk.Seed++ {
		require.Less(t, walk.Seed, uint64(100), "no walk has a late wrong response")
		o, err := walk.AsRun().Do(nil)
		require.NoError(t, err)
		if o.Failure() == "" {
			continue
		}
		f = NewFailure(o.Run, o, "found by a test")
		f.Scripted, f.ShrinkBudget, f.HarmBudget = true, 1, 400_000
		shrunk, _, err := f.shrink(t.Context())
		require.NoError(t, err)
		isLong = isLongWrongResponse(shrunk)
	}

	var output strings.Builder
	require.NoError(t, f.Print(t.Context(), Output{Writer: &output, Dir: t.TempDir()}))
	_, second, _ := strings.Cut(output.String(), "\nsearching for a shorter run;")
	assert.Regexp(t, `(?s)\nshrunk to 1?\d\d steps\n.*\nharm: +found: Linearizability\n`, second)
	assert.Equal(t, 1, strings.Count(output.String(), "FAILED"), output.String())
	page := regexp.MustCompile(`\nPorcupine page: (.*)`).FindStringSubmatch(second)[1]
	assert.True(t, strings.HasSuffix(second, "\nopen:           "+page+"\n"), second)
}

func TestReportSaysShrunkOnlyOfAShorterRun(t *testing.T) {
	f := wrongStep(t)
	f.ShrinkBudget = 1
	f.Outcome.Steps = 1 // no run is shorter
	var output strings.Builder
	require.NoError(t, f.Print(t.Context(), Output{Writer: &output, Dir: t.TempDir()}))
	first, _, _ := strings.Cut(output.String(), "Ctrl-C")
	assert.Regexp(t, `\nthe run has \d+ steps\n`, first)
	assert.NotContains(t, first, "shrunk")

	run := func(wrongStep uint64, steps int) *runs.Outcome {
		o := &runs.Outcome{Failures: []runs.Failure{runs.StepFailure(&refine.Verdict{Seq: wrongStep})}}
		o.Steps = steps
		return o
	}
	assert.True(t, isShorter(run(70, 90), run(2437, 2500)))
	assert.True(t, isShorter(run(1, 14), run(1, 3240)))
	assert.False(t, isShorter(run(2437, 2271), run(2437, 2500)), "only the end of the run is gone")
	assert.False(t, isShorter(run(2700, 4186), run(2734, 2800)))
}
