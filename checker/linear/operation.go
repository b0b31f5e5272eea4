package linear

import (
	"cmp"
	"fmt"
	"math"
	"slices"
	"strconv"
)

// A history lists calls and responses as separate events, but the checkers order operations. This
// file pairs each call with its response. The width of a history is the largest number of
// operations that are open at once, and the time of a search grows exponentially with it.

// Infinity is the Return of a pending operation.
const Infinity = math.MaxInt64

// An Operation is a call with its response, if there is one.
type Operation struct {
	Client uint64
	Seq    uint64
	Node   string // Node is where it was invoked.
	Input  string
	Call   int64  // Call is the index of the call event. Indices are in real-time order.
	Output string // Output is empty if the operation is pending.
	Slot   uint64 // Slot is where it was executed, or 0 if it is pending or that is unknown.
	Before uint64 // Before is set if a read bypassed the log; it saw the state before this slot.
	Return int64  // Return is the index of the return event, or Infinity if it is pending.
}

// Pending reports whether the operation has no response. It may then take effect at any time after
// its call, or never.
func (o *Operation) Pending() bool { return o.Return == Infinity }

// String shows an operation as `client 3 seq 7 "transfer a b 5" -> "ok 1 9" (slot 12)`.
func (o *Operation) String() string { return o.format(strconv.Quote) }

// format is String with a function that writes the input and the response.
func (o *Operation) format(show func(string) string) string {
	answer := show(o.Output)
	switch {
	case o.Pending():
		answer = "no response"
	case o.Before != 0:
		answer += fmt.Sprintf(" (before slot %d)", o.Before)
	case o.Slot != 0:
		answer += fmt.Sprintf(" (slot %d)", o.Slot)
	}
	return fmt.Sprintf("client %d seq %d %s -> %s", o.Client, o.Seq, show(o.Input), answer)
}

// Operations pairs the calls and responses of a valid history, in order of invocation.
func (h *History) Operations() []Operation {
	calls := 0
	for i := range h.Events {
		if h.Events[i].Kind == Call {
			calls++
		}
	}
	operations := make([]Operation, 0, calls)
	open := map[uint64]int{} // client -> index of its latest operation
	for i := range h.Events {
		switch e := &h.Events[i]; e.Kind {
		case Call:
			open[e.Client] = len(operations)
			operations = append(operations, Operation{Client: e.Client, Seq: e.Seq, Node: e.Node, Input: e.Input,
				Call: int64(i), Return: Infinity})
		case Return:
			o := &operations[open[e.Client]]
			o.Output, o.Slot, o.Before, o.Return = e.Output, e.Slot, e.Before, int64(i)
		}
	}
	return operations
}

// widthWithPending returns the largest number of operations that are open at the same time.
func widthWithPending(operations []Operation) int { return width(operations, true) }

// width returns the largest number of concurrent operations, with or without the pending ones.
func width(operations []Operation, withPending bool) int {
	var edges []int64 // the index of each call, and the negated index of each return
	for i := range operations {
		if o := &operations[i]; !o.Pending() {
			edges = append(edges, o.Call, -o.Return)
		} else if withPending {
			edges = append(edges, o.Call)
		}
	}
	slices.SortFunc(edges, func(a, b int64) int { return cmp.Compare(max(a, -a), max(b, -b)) })
	width, open := 0, 0
	for _, edge := range edges {
		if edge < 0 {
			open--
		} else {
			open++
		}
		width = max(width, open)
	}
	return width
}

func (o *Operation) isSameCall(other Operation) bool { return o.Call == other.Call }

func byCall(a, b Operation) int { return cmp.Compare(a.Call, b.Call) }
