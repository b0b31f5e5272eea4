package triage

import (
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"multipaxos/checker/refine"
	"multipaxos/fuzz/runs"
	"multipaxos/fuzz/runs/faultyroles"
	"multipaxos/fuzz/savedrun"
)

func TestVerdictsSeparateDifferenceFromHarm(t *testing.T) {
	for _, c := range []struct{ conjunct, broken, want string }{
		{refine.Messages, "Refinement", `the code differs.*\nharm: +none in this run\nnext: .*make try`},
		{refine.Messages, "Refinement Agreement", `the code differs.*\nharm: +found: Agreement\nnext: +fix`},
		{refine.Messages, "Refinement ReadsSeeAll", `\ninvariants: +broken: ReadsSeeAll\nharm: +none.*\nnext: +today's`},
		{refine.Messages, "Refinement ReadsSeeAll Linearizability", `broken: ReadsSeeAll\nharm: +found: Linearizability\n`},
		{refine.Messages, "Refinement SlotOrder FallsQuiet", `broken: SlotOrder, FallsQuiet\nharm: +none`},
		{"DecidedChosen", "Refinement", `no step .*\ninvariants: +broken: DecidedChosen\nharm: +none`},
		{"Agreement", "Refinement", `no step .*\nharm: +found: Agreement\nnext: .*same mistake`},
		{"Agreement", "Refinement Agreement", `no step .*\nharm: +found: Agreement\nnext: .*same mistake`},
	} {
		step := &refine.Verdict{Conjunct: c.conjunct, IsInvariant: c.conjunct != refine.Messages}
		o := runs.Outcome{Failures: []runs.Failure{runs.StepFailure(step)}}
		f := &savedrun.File{Broken: strings.Fields(c.broken), BrokenInvariants: o.BrokenInvariants()}
		assert.Regexp(t, c.want, summarize(f))
	}
}

func TestVerdictsListEveryBrokenInvariant(t *testing.T) {
	wrong := refine.Verdict{Action: "ReceiveAccepted", Conjunct: "DecidedChosen", IsInvariant: true,
		AlsoBroken: []string{"Agreement", "ChosenInOneBallot"}}
	f := &savedrun.File{Broken: []string{runs.Refinement}}
	f.BrokenInvariants = (&runs.Outcome{Failures: []runs.Failure{runs.StepFailure(&wrong)}}).BrokenInvariants()
	assert.Regexp(t, `broken: DecidedChosen, ChosenInOneBallot\nharm: +found: Agreement\n`, summarize(f))
}

func TestVerdictsKeepTheHarmThatShrinkingLost(t *testing.T) {
	for unshrunk, want := range map[string]string{
		"Liveness": "found: Liveness, but only in the run before it was shrunk\nnext: +fix",
		"":         "none in this run", runs.Refinement: "none in this run", "ReadsSeeAll": "none in this run",
	} {
		saved := &savedrun.File{Broken: []string{runs.Refinement}, Unshrunk: unshrunk}
		assert.Regexp(t, `harm: +`+want, summarize(saved))
	}
	both := &savedrun.File{Broken: []string{runs.Refinement, "Agreement"}, Unshrunk: "Liveness"}
	assert.Regexp(t, `harm: +found: Agreement\n`, summarize(both))
}

func TestInvestigateRemembersTheOriginalHarm(t *testing.T) {
	s := runs.Run{Source: runs.FromSeed, Machine: "kv", Nodes: 3, Clients: 1, Operations: 1,
		Roles: faultyroles.Plants["forgetful"]}
	o, err := s.Do(nil)
	require.NoError(t, err)
	require.Equal(t, runs.Refinement, o.Property())
	o.Failures = append(o.Failures, runs.Failure{Property: "Liveness"}) // which no shrunk run will have

	f := Failure{Outcome: o, Origin: "found by a test", ShrinkBudget: 1000, HarmBudget: 1}
	file, err := f.Investigate(t.Context())
	require.NoError(t, err)
	assert.Regexp(t, `harm: +found: Liveness, but only`, Report(file, "run.txtar", "check"))
}
