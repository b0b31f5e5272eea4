package histories_test

import (
	"encoding/json"
	"fmt"
	"testing"

	"github.com/anishathalye/porcupine"
	"github.com/stretchr/testify/require"

	"multipaxos/checker/linear"
	"multipaxos/checker/linear/histories"
)

// docs/other-systems/histories.md prints this function.
func requireLinearizable(t require.TestingT, operations []porcupine.Operation) {
	dump, err := json.Marshal(operations)
	require.NoError(t, err)
	file, err := histories.Parse("history", dump, histories.Options{})
	require.NoError(t, err)
	report, err := file.Judge(linear.Options{})
	require.NoError(t, err)
	require.True(t, report.Passed(), report.String())
}

// A recordedTest keeps the message of a failure.
type recordedTest struct{ failure string }

func (r *recordedTest) Errorf(format string, args ...any) { r.failure += fmt.Sprintf(format, args...) }
func (r *recordedTest) FailNow()                          {}

func TestOperationsOfGoTest(t *testing.T) {
	type input struct{ Op, Key, Value string }
	type output struct{ Value string }
	history := func(read string) []porcupine.Operation {
		return []porcupine.Operation{
			{Input: input{"Put", "x", "a"}, Output: output{}, Call: 0, Return: 1},
			{Input: input{"Put", "x", "b"}, Output: output{}, Call: 2, Return: 3},
			{ClientId: 1, Input: input{"Get", "x", ""}, Output: output{read}, Call: 4, Return: 5},
		}
	}
	requireLinearizable(t, history("b"))

	var stale recordedTest
	requireLinearizable(&stale, history("a"))
	require.Regexp(t, `(?s)VIOLATION.*get x -> a.*expected +b`, stale.failure)
}
