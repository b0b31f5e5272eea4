package runs

import (
	"fmt"
	"iter"
	"maps"
	"slices"
	"strings"
	"time"

	"multipaxos/checker/linear"
)

// Waits is a histogram of how long clients waited for their responses, for the summaries of a run
// and of a soak. Waits["N1"][20] is the number of calls that first went to N1, and took 20 ms of
// virtual time.
type Waits map[string]map[int]int

// add counts the responses of a history.
func (w Waits) add(h *linear.History) {
	for called, answered := range CompletedCalls(h) {
		if w[called.Node] == nil {
			w[called.Node] = map[int]int{}
		}
		w[called.Node][int((answered.Time-called.Time).Milliseconds())]++
	}
}

// CompletedCalls yields each call that has a response, with that response, in response order.
func CompletedCalls(h *linear.History) iter.Seq2[*linear.Event, *linear.Event] {
	type call struct{ client, seq uint64 }
	return func(yield func(_, _ *linear.Event) bool) {
		calls := map[call]*linear.Event{}
		for i := range h.Events {
			switch e := &h.Events[i]; e.Kind {
			case linear.Call:
				calls[call{e.Client, e.Seq}] = e
			case linear.Return:
				if !yield(calls[call{e.Client, e.Seq}], e) {
					return
				}
			}
		}
	}
}

// String returns the median, 99th percentile and maximum latency of each node.
func (w Waits) String() string {
	var parts []string
	for _, node := range slices.Sorted(maps.Keys(w)) {
		parts = append(parts, fmt.Sprintf("%s %.2f %.2f %.2f", node, w.percentile(node, 50),
			w.percentile(node, 99), w.percentile(node, 100)))
	}
	return strings.Join(parts, ", ")
}

// percentile returns the given percentile of a node's latencies, in seconds.
func (w Waits) percentile(node string, percent int) float64 {
	all, answered := 0, 0
	for _, n := range w[node] {
		all += n
	}
	for _, ms := range slices.Sorted(maps.Keys(w[node])) {
		if answered += w[node][ms]; answered*100 >= all*percent {
			return (time.Duration(ms) * time.Millisecond).Seconds()
		}
	}
	return 0
}
