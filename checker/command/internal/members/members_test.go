package members

import (
	"fmt"
	"math/rand/v2"
	"path/filepath"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"multipaxos/checker/linear"
	"multipaxos/impl/member/fullsim"
	"multipaxos/impl/member/fullsim/tally"
	"multipaxos/internal/testutil/porcupinepage"
)

// Each response is planted after the run, so no oracle of the simulator has seen it.
func TestPorcupineRejectsWrongResponsesOfMembers(t *testing.T) {
	o := fullsim.Options{Commands: 60}
	result, err := fullsim.Run(o)
	require.NoError(t, err)
	require.NoError(t, judgeResponses(o, result, nil))

	h, random, planted := result.Responses.Clusters[0], rand.New(rand.NewPCG(1, 1)), map[tally.Kind]int{}
	for i, right := range h.Responses {
		count := len(h.Log) + 1
		if right.Begin.Tick > h.Log[len(h.Log)/2].End.Tick && random.IntN(2) == 0 {
			count = 0 // stale
		}
		if planted[right.Kind] > 10 && count != 0 {
			continue
		}
		planted[right.Kind]++
		h.Responses[i].Output = fmt.Sprint(count, " ", right.Name)
		_, report, err := firstWrongHistory(result, nil)
		require.NoError(t, err)
		require.NotNil(t, report, "%+v", h.Responses[i])
		require.Equal(t, linear.Violation, report.Porcupine().Verdict)
		require.Equal(t, h.Responses[i].Output, report.Counterexample.Operation.Output, "the blamed response")
		h.Responses[i] = right
	}
	require.Positive(t, planted[tally.Query])
	require.Positive(t, planted[tally.Command])

	h.Responses[len(h.Responses)-1].Output = "wrong"
	var v *fullsim.Violation
	require.ErrorAs(t, judgeResponses(o, result, nil), &v)
	var output strings.Builder
	dir := t.TempDir()
	drawWrongResponse(&output, v, result, dir)
	require.Equal(t, "Porcupine page: "+filepath.Join(dir, "history.html")+"\n", output.String())
	require.Contains(t, porcupinepage.RequireViolation(t, filepath.Join(dir, "history.html")).Wrong, "-> wrong")
}

func TestSummaryCountsSkippedHistoriesApart(t *testing.T) {
	var runs soakTally
	runs.addPass(1, fullsim.Result{})
	require.Contains(t, runs.summary(1), "all 1 seeds passed;")

	runs.addPass(2, fullsim.Result{Abandoned: true})
	runs.addPass(3, fullsim.Result{Abandoned: true, CopyExcused: true})
	require.Contains(t, runs.summary(3), "1 of 3 seeds passed and none failed; Porcupine skipped the histories of 2;")
}
