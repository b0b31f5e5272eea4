package journalmerge

import (
	"slices"
	"testing"

	"github.com/stretchr/testify/require"

	"multipaxos/checker/linear"
	"multipaxos/impl/journal"
	"multipaxos/impl/kv"
)

// checkRecordedHistory checks that the recorded history of a key-value store is linearizable, and
// that it is not after each of several changes to one response.
func checkRecordedHistory(t *testing.T, result Result, operations int) {
	check := func() *linear.Report {
		h, err := result.History()
		require.NoError(t, err)
		report, err := linear.Check(h, linear.Options{})
		require.NoError(t, err)
		return report
	}
	report := check()
	require.True(t, report.Passed(), "%v", report)
	require.Equal(t, operations, report.Operations)

	empty := kv.New().Apply(kv.Get("k0"))
	for name, c := range map[string]struct {
		query  bool
		change func(*journal.Response)
	}{
		"stale read":     {true, func(r *journal.Response) { r.Output = empty }},
		"wrong output":   {false, func(r *journal.Response) { r.Output += "0" }},
		"never executed": {false, func(r *journal.Response) { r.Seq += 1000 }},
	} {
		calls := slices.Clone(result.recorded.calls)
		slices.Reverse(calls)
		last := calls[slices.IndexFunc(calls, func(other *call) bool { return other.Query == c.query })]
		original := *last.response
		c.change(last.response)
		require.False(t, check().Passed(), name)
		*last.response = original
	}

	result.Partial = "a journal ended early"
	_, err := result.History()
	require.ErrorContains(t, err, "only a part of the run")
}
