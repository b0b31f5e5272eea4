package slotless

import (
	"cmp"
	"math"
	"slices"

	"multipaxos/checker/linear/internal/semantics"
	"multipaxos/checker/linear/internal/work"
)

// The methods of this package need little of an operation: its input, its response, and the times
// of both. A time is the index of an event in the history, so no two are equal, and the time of its
// call identifies an operation. Every list of operations is in order of invocation.

// Never is the Return of a pending operation.
const Never = math.MaxInt64

// An Operation is a call with its response, if there is one.
type Operation struct {
	Client       uint64 // Client is only for messages.
	Input        string
	Output       string // Output is empty if the operation is pending.
	Call, Return int64
}

// Pending reports whether the operation has no response. It may then take effect at any time after
// its call, or never.
func (o *Operation) Pending() bool { return o.Return == Never }

func (o *Operation) isSameCall(other Operation) bool { return o.Call == other.Call }

func byCall(a, b Operation) int { return cmp.Compare(a.Call, b.Call) }

// isRefusal reports whether a write responded that it changed nothing. A search can then treat it
// like a read.
func isRefusal(model *semantics.Model, o *Operation) bool {
	return model.IsRefusal != nil && model.IsRefusal(o.Input, o.Output)
}

// quickSteps returns the steps of work that a search gets if it must take linear time.
func quickSteps(operations []Operation) int { return work.LinearSteps(len(operations)) }

// answeredInTime lists the completed operations in order of response.
func answeredInTime(operations []Operation) []int {
	var answered []int
	for i := range operations {
		if !operations[i].Pending() {
			answered = append(answered, i)
		}
	}
	slices.SortFunc(answered, func(i, j int) int { return cmp.Compare(operations[i].Return, operations[j].Return) })
	return answered
}

// Prefix returns the prefix of a history up to an event. Calls that return later become pending.
func Prefix(operations []Operation, end int64) []Operation {
	var before []Operation
	for _, o := range operations {
		if o.Call > end {
			break
		}
		if o.Return > end {
			o.Return, o.Output = Never, ""
		}
		before = append(before, o)
	}
	return before
}

// merged returns two lists of operations in order of invocation.
func merged(a, b []Operation) []Operation {
	return slices.SortedFunc(slices.Values(slices.Concat(a, b)), byCall)
}

// without returns the operations whose index is not in the sorted list.
func without(operations []Operation, indices []int) []Operation {
	kept := make([]Operation, 0, len(operations)-len(indices))
	for i := range operations {
		if len(indices) > 0 && indices[0] == i {
			indices = indices[1:]
		} else {
			kept = append(kept, operations[i])
		}
	}
	return kept
}
