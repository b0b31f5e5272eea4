package coverage

import (
	"maps"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"multipaxos/internal/testutil/testenv"
)

var root = testenv.Root()

func read(t *testing.T) (*Spec, []Function) {
	spec, err := readSpec(filepath.Join(root, "spec/MultiPaxos.tla"))
	require.NoError(t, err)
	methods, err := readFunctions(filepath.Join(root, "impl/paxos"))
	require.NoError(t, err)
	return spec, methods
}

// The Go method (*Acceptor).HandlePrepare corresponds to the operator AcceptorHandlePrepare. A
// method is an action if its last parameter is an *Out, and an operator is one if its name matches
// handler. The specification lists the methods that it omits, with reasons.
func TestActionsAndHandlersHaveTheSameNames(t *testing.T) {
	spec, methods := read(t)
	assert.Empty(t, unmatchedNames(spec, methods))
	mirrored, err := readFunctions(filepath.Join(root, "checker/model"))
	require.NoError(t, err)
	for _, name := range slices.Concat(spec.Handlers(), stepsOf(mirrored)) {
		assert.True(t, mirrors(name, mirrored), "checker/model has no function %s", name)
		assert.NotZero(t, spec.Lines[name], "MultiPaxos.tla has no operator %s", name)
	}
	assert.Greater(t, len(spec.Handlers()), 25)
	assert.Greater(t, len(stepsOf(mirrored)), 15)
}

// unmatchedNames describes the handlers and methods that have no counterpart.
func unmatchedNames(spec *Spec, methods []Function) (wrong []string) {
	handlers, actions := spec.Handlers(), []string{}
	for _, f := range methods {
		name := f.Operator()
		if !f.Action {
			continue
		}
		actions = append(actions, name)
		if defined := slices.Contains(handlers, name); defined == (spec.Unmodelled[name] != "") {
			wrong = append(wrong, name+": MultiPaxos.tla must either define this operator or list it as Unmodelled")
		}
	}
	for _, name := range slices.Concat(handlers, slices.Sorted(maps.Keys(spec.Unmodelled))) {
		if !slices.Contains(actions, name) && name != "NodeFire" { // NodeFire takes an *Out, but belongs to no role.
			wrong = append(wrong, name+": impl/paxos has no such method")
		}
	}
	return wrong
}

// Removing any one name from either side must be detected.
func TestMissingCounterpartIsDetected(t *testing.T) {
	spec, methods := read(t)
	for i, f := range methods {
		if f.Action {
			fewer := slices.Delete(slices.Clone(methods), i, i+1)
			assert.Equal(t, []string{f.Operator() + ": impl/paxos has no such method"}, unmatchedNames(spec, fewer))
		}
	}
	for _, name := range spec.Handlers() {
		line := spec.Lines[name]
		delete(spec.Lines, name)
		assert.Len(t, unmatchedNames(spec, methods), 1, name)
		spec.Lines[name] = line
	}
}

func TestStepsThatUseAnOperator(t *testing.T) {
	spec, _ := read(t)
	steps := spec.Reaches()
	assert.Equal(t, []string{"ReceivePrepare"}, steps["AcceptorHandlePrepare"])
	assert.Contains(t, steps["LeaderHandleAdopted"], "ReceivePromise")
	assert.Contains(t, steps["ReplicaHandleDecision"], "ReceiveWelcome")
	assert.NotContains(t, steps["LeaderHandlePropose"], "ReceiveAccept")
	assert.Equal(t, []string{"FireLeaderSendActive", "ReceivePromise"}, steps["LeaderSendActive"])
	assert.NotContains(t, steps["CommanderSendAccept"], "FireLeaderSendActive")
	for _, name := range spec.Handlers() {
		assert.NotEmpty(t, steps[name], "%s is used in no step", name)
	}
}

// The map must list, for some known methods, the steps that use them and their scenarios.
func TestLongSpecMapListsHandlersAndScenarios(t *testing.T) {
	testenv.Need(t, testenv.CI)
	scenarios, err := Scenarios(t.Context(), root)
	require.NoError(t, err)
	text, err := SpecMap(root, scenarios)
	require.NoError(t, err)
	assert.NotContains(t, text, "|  |", "an empty cell")
	assert.Regexp(t, `(?m)^\| Acceptor\.HandlePrepare \| ReceivePrepare \| .*\d+ more \|$`, text)
	assert.Regexp(t, `(?m)^\| Bootstrap\.HandleWelcome \| ReceiveWelcome \| .+ \|$`, text)
	spec, _ := read(t)
	assert.Equal(t, len(spec.Handlers())+len(spec.Unmodelled), strings.Count(text, "\n| ")-2)
}
