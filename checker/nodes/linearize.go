package nodes

import (
	"encoding/binary"
	"math"
	"slices"
)

// This file searches for a linearization of the calls to one key. It does not use Porcupine, so
// that users' modules need nothing but the standard library; the tests compare the two.
//
// The search is depth first, and remembers its states (Lowe, Testing for linearizability, 2017).
// Two rules keep its cost linear however many reads are open, and lose no order:
//   - A call that changes nothing takes effect as soon as the value explains its result.
//   - Written values are unique, so none is overwritten while a remaining read returns it.

// An interval is a call with one of its responses. Times are positions among the key's events.
type interval struct {
	*request
	result     string
	begin, end int // end is never if there is no response.
}

const never = math.MaxInt

// intervals returns an interval for each response and each pending update, in the order of the calls.
func intervals(events []clientEvent) []interval {
	list := make([]interval, 0, len(events)/2+maxPendingUpdates)
	responses := make(map[string][]int, len(events)/2)
	for at, e := range events {
		if e.returned {
			responses[e.name] = append(responses[e.name], at)
		}
	}
	for at, e := range events {
		if e.returned {
			continue
		}
		for _, end := range responses[e.name] {
			list = append(list, interval{e.request, events[end].result, at, end})
		}
		if responses[e.name] == nil && e.verb != "read" {
			list = append(list, interval{e.request, "", at, never})
		}
	}
	return list
}

func (c *interval) readOnly() bool {
	return c.verb == "read" || c.result == Failed || c.result == Mismatch
}

// fits reports whether the call can take effect when the key has a value.
func (c *interval) fits(value string) bool {
	switch {
	case c.verb == "read":
		return value == c.result
	case c.verb == "cas" && c.result != Failed:
		return (value != c.old) == (c.result == Mismatch)
	}
	return true
}

// written returns the value of the key after an update.
func (r request) written() string {
	if r.verb == "delete" {
		return ""
	}
	return r.name
}

// A prefix is the start of a linearization. It has the first calls, except those that are open.
type prefix struct {
	value string
	calls int
	open  []int // open is in increasing order.
}

func (p prefix) key() string {
	b := binary.AppendUvarint(nil, uint64(p.calls))
	for _, i := range p.open {
		b = binary.AppendUvarint(b, uint64(p.calls-i))
	}
	return string(b) + "\x00" + p.value
}

// advance opens the calls that precede the first open response, and places those that change
// nothing. It reports whether all responses are explained.
func (p *prefix) advance(calls []interval) (done bool) {
	placed := func(i int) bool { return calls[i].readOnly() && calls[i].fits(p.value) }
	p.open = slices.DeleteFunc(p.open, placed)
	due := never
	for _, i := range p.open {
		due = min(due, calls[i].end)
	}
	for ; p.calls < len(calls) && calls[p.calls].begin < due; p.calls++ {
		if !placed(p.calls) {
			p.open = append(p.open, p.calls)
			due = min(due, calls[p.calls].end)
		}
	}
	return due == never
}

// linearizable reports whether some order explains the calls. It is false if stopped ends the search.
func linearizable(calls []interval, stopped func() bool) bool {
	lastRead := map[string]int{} // lastRead holds the number of calls up to the last read of each value.
	for i, c := range calls {
		if c.verb == "read" && c.result != "" {
			lastRead[c.result] = i + 1
		}
	}

	visited := map[string]bool{}
	for stack := []prefix{{}}; len(stack) > 0 && !stopped(); {
		p := stack[len(stack)-1]
		stack = stack[:len(stack)-1]
		if p.advance(calls) {
			return true
		}
		key := p.key()
		if visited[key] || lastRead[p.value] > p.calls {
			continue
		}
		visited[key] = true

		// The update with the first response is the likeliest, so it goes on top.
		updates := slices.DeleteFunc(slices.Clone(p.open), func(i int) bool {
			return calls[i].readOnly() || !calls[i].fits(p.value)
		})
		slices.SortFunc(updates, func(i, j int) int { return calls[j].end - calls[i].end })
		for _, i := range updates {
			at := slices.Index(p.open, i)
			stack = append(stack, prefix{calls[i].written(), p.calls, slices.Concat(p.open[:at], p.open[at+1:])})
		}
	}
	return false
}
