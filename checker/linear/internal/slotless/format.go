package slotless

import (
	"cmp"
	"regexp"
	"slices"
	"strings"

	"multipaxos/checker/linear/internal/datatypes"
	"multipaxos/checker/linear/internal/semantics"
)

// FormatState describes, for a report, the state that the operations on some keys see, as in
// "expected 2, from the state 1".
func FormatState(s semantics.State) string {
	if s, ok := s.(*datatypes.Store); ok {
		return s.DescribePartition()
	}
	return cmp.Or(manySerials.ReplaceAllString(s.Snapshot(), "$1 … $2"), "(empty)")
}

// manySerials matches three or more serial numbers of deposits in a bank's snapshot. Thousands of
// them would bury its balances.
var manySerials = regexp.MustCompile(`^(bank 2 \S+ #\S+)(?: #\S+)+ (#\S+)`)

// formatStateBefore describes a state in which an operation takes effect, or returns "" if there is
// nothing to say. Of a store with transactions, it has only the keys on which the response depends.
// The values of the other keys would mislead, because a search resets them, or orders their writes
// freely.
func formatStateBefore(s semantics.State, o *Operation) string {
	if s == nil {
		return ""
	}
	keyed, ok := s.(*datatypes.Store)
	if !ok || keyed.Layout != datatypes.InTransactions {
		return FormatState(s)
	}
	var entries []string
	for _, a := range keyed.Parse(o.Input) {
		if dependsOnKey(o, a) {
			entries = append(entries, a.Key+"="+keyed.Value(a.Key).String())
		}
	}
	slices.Sort(entries)
	return strings.Join(slices.Compact(entries), " ")
}
