package triage

import (
	"errors"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"multipaxos/checker/model"
	"multipaxos/checker/predicate"
	"multipaxos/fuzz/runs"
	"multipaxos/fuzz/runs/faultyroles"
	"multipaxos/fuzz/savedrun"
	"multipaxos/fuzz/search"
	"multipaxos/impl/paxos"
)

// wavering is an Acceptor that takes its promise back and renews it, in one atomic write. That
// breaks PromisesNeverFall, and harms nobody.
type wavering struct{ *paxos.Acceptor }

func (w wavering) Deliver(out *paxos.Out, from paxos.Address, m paxos.Message) {
	w.Acceptor.Deliver(out, from, m)
	if _, ok := m.(paxos.Prepare); ok {
		out.Write(paxos.Promised{})
		out.Write(paxos.Promised{BallotNum: w.BallotNum})
	}
}

func waveringRoles() paxos.Constructors {
	roles := paxos.DefaultRoles()
	roles.Acceptor = func(n *paxos.Node, d *paxos.Durable) paxos.Role { return wavering{paxos.NewAcceptor(n, d)} }
	return roles
}

// searchWithoutHarm makes this many runs, and requires that none shows harm.
func searchWithoutHarm(t *testing.T, o search.Options, count int) (report string, f *Failure) {
	o.Method, o.HarmOnly, o.Runs = search.Mixed, true, count
	r, err := search.Search(t.Context(), o)
	require.NoError(t, err)
	require.Nil(t, r.Failure)
	require.Equal(t, count, r.Runs)
	report, f, err = WithoutHarm(t.Context(), o, r)
	require.NoError(t, err)
	return report, f
}

// investigateBriefly investigates a failure with a small budget, and returns the report and the saved run.
func investigateBriefly(t *testing.T, f Failure) (report, path string) {
	f.ShrinkBudget, f.HarmBudget = 50_000, 20_000
	file, err := f.Investigate(t.Context())
	require.NoError(t, err)
	path, err = file.SaveFound(t.TempDir())
	require.NoError(t, err)
	return Report(file, path, WithoutCheck), path
}

func TestUnchangedProtocolBreaksNothing(t *testing.T) {
	report, f := searchWithoutHarm(t, search.Options{}, 3)
	assert.Nil(t, f)
	assert.Regexp(t, `(?s)no verdict: +on 0 of 3 histories.*agrees with it in the first 3 runs.*only the proof`, report)
}

func TestReportSaysWhereTheCodeDiffers(t *testing.T) {
	o := search.Options{Method: search.Mixed, HarmOnly: true, Roles: faultyroles.Plants["forgetful"]}
	report, _, err := WithoutHarm(t.Context(), o, search.Result{Runs: 3})
	require.NoError(t, err)
	assert.Regexp(t, `(?s)\ncode: .*\nhelpers: .*the code differs from it: event`, report)
}

func TestBrokenRuleFailsWithoutHarm(t *testing.T) {
	report, f := searchWithoutHarm(t, search.Options{Roles: waveringRoles(), Dropped: []string{runs.SlotOrder}}, 20)
	assert.Regexp(t, `\nbroken: +PromisesNeverFall: .*\n\S`, report, "the rule is listed once")
	require.NotNil(t, f)

	report, path := investigateBriefly(t, *f)
	assert.Regexp(t, `(?s)\d+ steps\ntrace page: .*\ninvariants: +broken: PromisesNeverFall\n`+
		`harm: +none found in .* steps\nnext: .*make try DROP=SlotOrder,PromisesNeverFall\n$`, report)
	trace, history := savedrun.Pages(path)
	for _, page := range []string{trace, history} {
		text, err := os.ReadFile(page)
		require.NoError(t, err)
		assert.True(t, regexp.MustCompile(`a rule of today.{1,10}s design`).Match(text), filepath.Base(page))
	}
}

func TestReportNamesTheRulesThatWereNotEvaluated(t *testing.T) {
	report, f := searchWithoutHarm(t, search.Options{CheckArgument: true}, 100)
	assert.Nil(t, f)
	assert.Regexp(t, `\nargument: +checked on the code's own steps in \d+ runs\n`, report)
	assert.NotContains(t, report, "not evaluated")

	o := search.Options{Method: search.Mixed, HarmOnly: true, CheckArgument: true}
	report, _, err := WithoutHarm(t.Context(), o, search.Result{Runs: 1})
	require.NoError(t, err)
	assert.Regexp(t, `\nnot evaluated: +AcceptorsTellTruth: (?s:.*)\ninvariants: +some were not evaluated`, report)
}

// eager is an Acceptor that confirms an Accept without voting if it knows that the value is
// decided. That is safe, but not by the usual argument.
type eager struct {
	*paxos.Acceptor
	node *paxos.Node
}

func (e eager) Deliver(out *paxos.Out, from paxos.Address, m paxos.Message) {
	if accept, ok := m.(paxos.Accept); ok {
		if decided, ok := e.node.Replica.Decisions.Get(accept.Slot); ok && decided == accept.Proposal {
			out.Send(from, paxos.Accepted{Slot: accept.Slot, BallotNum: accept.BallotNum, Disk: e.node.Disk})
			return
		}
	}
	e.Acceptor.Deliver(out, from, m)
}

func TestCodeThatDiffersIsHeldToTheArgument(t *testing.T) {
	o := search.Options{CheckArgument: true, Roles: paxos.DefaultRoles()}
	o.Roles.Acceptor = func(n *paxos.Node, d *paxos.Durable) paxos.Role { return eager{paxos.NewAcceptor(n, d), n} }
	_, f := searchWithoutHarm(t, o, 100)
	require.NotNil(t, f)
	report, _ := investigateBriefly(t, *f)
	assert.Regexp(t, `the code differs from it.*\ninvariants: +broken: AcceptorsTellTruth\nharm: +none`, report)

	o.Dropped = []string{"AcceptorsTellTruth"}
	_, f = searchWithoutHarm(t, o, 100)
	assert.Nil(t, f)
}

func TestDroppedRulePasses(t *testing.T) {
	report, f := searchWithoutHarm(t, search.Options{Roles: waveringRoles(), Dropped: []string{"PromisesNeverFall"}}, 20)
	assert.Nil(t, f)
	assert.Regexp(t, `\ninvariants: +dropped: PromisesNeverFall\nharm: +none found`, report)
}

func TestHarmIsFoundPastItsRule(t *testing.T) {
	for _, dropped := range [][]string{nil, {"PromisesNeverFall", "OneValuePerBallot", runs.SlotOrder}} {
		o := search.Options{Method: search.Mixed, HarmOnly: true, Dropped: dropped, Runs: 5000,
			Roles: faultyroles.Plants["pliant"]}
		r, err := search.Search(t.Context(), o)
		require.NoError(t, err)
		require.NotNil(t, r.Failure)
		assert.True(t, r.Report().Harm)
		assert.Equal(t, dropped == nil, slices.Contains(r.RuleNames(), "PromisesNeverFall"))

		report, _ := investigateBriefly(t, Searched(o, r))
		assert.Regexp(t, `\nharm: +found: [\w, ]+\n`, report)
		assert.NotContains(t, report, "before it was shrunk")
	}
}

// A predicate stands in for an invariant of the validator, which only a changed specification could
// break.
func TestRuleOfTheValidatorCanBeDropped(t *testing.T) {
	predicate.All["TestNever"] = func([]*model.Node) error { return errors.New("never") }
	defer delete(predicate.All, "TestNever")
	report, f := searchWithoutHarm(t, search.Options{}, 1)
	assert.Regexp(t, `\nbroken by both: .*TestNever`, report)
	require.NotNil(t, f)
	report, _ = investigateBriefly(t, *f)
	assert.Regexp(t, `the code agrees with it\ninvariants: +broken: TestNever\n.*\n.*make try DROP=TestNever\n`, report)

	_, f = searchWithoutHarm(t, search.Options{Dropped: []string{"TestNever"}}, 1)
	assert.Nil(t, f)
}

func TestUnchangedCostIsCurrent(t *testing.T) {
	c, last, err := measureCost(search.Options{})
	require.NoError(t, err)
	require.Empty(t, last.Failure())
	assert.Equal(t, c.String(), unchangedCost.String(), "update unchangedCost in cost.go")
}
