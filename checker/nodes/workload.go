package nodes

import (
	"errors"
	"fmt"
	"math/rand/v2"
	"slices"
	"sort"
	"strings"
)

// This file defines the client calls of a register and of a key-value store, and collects their
// results for the check of linearizability.

// A Workload is an object whose calls are judged by their results alone. Nodes respond with
// [Out.Return], and the checker searches for a linearization. At first, no key has a value.
//
// Every call has a name of its own, which is also the value that it writes. These are the orders of
// KeyValue, and their results. Those of Register have no KEY.
//
//	read NAME KEY       the value, or "" if there is none
//	write NAME KEY      OK or Failed
//	delete NAME KEY     OK or Failed
//	cas NAME KEY OLD    OK if the value was OLD and is now NAME; otherwise Mismatch or Failed
//
// Without OLD, cas expects no value. In Model.Often, the OLD "?" stands for a value that a client
// has recently tried to write to the key, or for none: "cas * k ?". An update without a response
// may take effect at any later time, or never.
type Workload string

// These are the workloads.
const (
	Register Workload = "register"
	KeyValue Workload = "kv"
)

// These are the results of updates.
const (
	OK       = "ok"
	Mismatch = "mismatch" // Mismatch means that a cas found another value.
	Failed   = "failed"   // Failed means that the update has no effect, now or later.
)

const anyValue = "?"

// A request is a call of a Workload.
type request struct{ order, verb, name, key, old string }

// parse reports whether an order is a call of the workload. It does not count its words.
func (w Workload) parse(order string) (r request, isCall bool) {
	if w == "" || !slices.Contains([]string{"read", "write", "delete", "cas"}, kind(order)) {
		return r, false
	}
	var words [4]string
	copy(words[:], strings.Fields(order))
	if w == Register {
		words[2], words[3] = "", words[2]
	}
	return request{order, words[0], words[1], words[2], words[3]}, true
}

// checkOrder rejects a call with the wrong number of words.
func (w Workload) checkOrder(order string) error {
	r, isCall := w.parse(order)
	if !isCall {
		return nil
	}
	form := []string{r.verb, "NAME"}
	if w == KeyValue {
		form = append(form, "KEY")
	}
	least := len(form)
	if r.verb == "cas" {
		form = append(form, "[OLD]")
	}
	if words := len(strings.Fields(order)); words < least || words > len(form) {
		return fmt.Errorf("in the workload %q, this call has the form %q", w, strings.Join(form, " "))
	}
	return nil
}

// A clientEvent is a call, or a response to it.
type clientEvent struct {
	*request
	returned bool
	result   string

	// These are not part of the state.
	serial int // serial counts the earlier events of all keys.
	turns  int // turns is the length of the run with this event.
}

// registers holds the calls of a Workload. Keys need no common order, because a history is
// linearizable if its part for each key is.
type registers struct {
	events         map[string][]clientEvent // by key
	pendingUpdates map[string]int           // by key
	unchecked      map[string]bool          // unchecked holds the keys with a response since the last check.
	requests       map[string]*request      // by name
	results        map[string][]string      // by name
	serial, turns  int                      // These are for the next event.
}

func newRegisters() registers {
	return registers{events: map[string][]clientEvent{}, pendingUpdates: map[string]int{},
		unchecked: map[string]bool{}, requests: map[string]*request{}, results: map[string][]string{}}
}

// add appends an event. The order among adjacent calls, or among adjacent responses, does not
// affect linearizability, so they are sorted: Explore then merges more states.
func (rs *registers) add(e clientEvent) {
	e.serial, e.turns = rs.serial, rs.turns
	rs.serial++
	events := rs.events[e.key]
	at := len(events)
	for at > 0 && events[at-1].returned == e.returned && events[at-1].name > e.name {
		at--
	}
	rs.events[e.key] = slices.Insert(events, at, e)

	opened := 1
	rs.requests[e.name] = e.request
	if e.returned {
		opened = -1
		rs.results[e.name] = append(rs.results[e.name], e.result)
	}
	if e.verb != "read" {
		rs.pendingUpdates[e.key] += opened
	}
}

// respond records a response. It leaves the search for an order to check.
func (rs *registers) respond(name, result string) error {
	r, called := rs.requests[name]
	if !called {
		return fmt.Errorf("linearizability: %q gets a response, but has not been called", name)
	}
	if r.verb != "read" && result != OK && result != Failed && (r.verb != "cas" || result != Mismatch) {
		return modelErrorf("%q has the result %q, but an update must have %q or %q, or for cas %q", r.order, result,
			OK, Failed, Mismatch)
	}
	// A duplicated message may cause a second response, and the client may get either.
	switch earlier := rs.results[name]; {
	case slices.Contains(earlier, result):
		return nil
	case earlier != nil && r.verb != "read":
		return fmt.Errorf("linearizability: %q returns both %q and %q", r.order, earlier[0], result)
	}
	rs.add(clientEvent{request: r, returned: true, result: result})
	rs.unchecked[r.key] = true
	return nil
}

// check returns a *notLinearizable for the first response that no order explains. If stopped, which
// must then stay true, ends a search, the error is about the model.
func (rs *registers) check(stopped func() bool) (err error) {
	valid := rs.serial // So many events may be linearizable.
	for key := range rs.unchecked {
		upTo := func(serial int) []clientEvent {
			if serial == rs.serial-1 {
				return rs.events[key]
			}
			return slices.DeleteFunc(slices.Clone(rs.events[key]), func(e clientEvent) bool { return e.serial > serial })
		}
		fails := func(serial int) bool { return !linearizable(intervals(upTo(serial)), stopped) }
		if !fails(valid - 1) {
			continue
		}
		valid = sort.Search(valid-1, fails)
		if stopped() {
			return modelErrorf("no verdict: the search ended before it had checked the calls of its last run")
		}
		events := upTo(valid)
		err = &notLinearizable{events, slices.IndexFunc(events, func(e clientEvent) bool { return e.serial == valid })}
	}
	clear(rs.unchecked)
	return err
}

func neverStopped() bool { return false }

// checkCalls ends a run at the first response that no order explains. A run is checked only at its
// end, because a search after each response would take quadratic time.
func (x *execution) checkCalls(stopped func() bool) {
	err := x.history.registers.check(stopped)
	if e, ok := errors.AsType[*notLinearizable](err); ok {
		x.turns, x.err = x.turns[:e.events[e.invalid].turns], err
	} else if x.err == nil {
		x.err = err
	}
}

// notLinearizable is the violation of a Workload.
type notLinearizable struct {
	events  []clientEvent
	invalid int // invalid is the index of the response.
}

func (e *notLinearizable) Error() string {
	r := e.events[e.invalid]
	text := fmt.Sprintf("linearizability: no order of the calls explains that %q returns %q", r.order, r.result)
	for _, w := range e.events {
		if r.verb == "read" && w.verb != "read" && w.name == r.result && w.result == Failed {
			text += fmt.Sprintf("\n%q has failed; if its outcome is unknown, it must get no response", w.order)
		}
	}
	return text
}

// maxPendingUpdates is the number of updates of one key without a response at which random runs
// stop updating it. Each can double the search for a linearization.
const maxPendingUpdates = 8

// recent returns one of the last three values that calls have tried to give a key, which starts
// without one.
func (rs *registers) recent(key string, r *rand.Rand) string {
	const choices = 3
	var values []string
	for _, e := range slices.Backward(rs.events[key]) {
		if len(values) == choices {
			break
		}
		if e.verb != "read" && !e.returned {
			values = append(values, e.written())
		}
	}
	values = append(values, "")
	return values[r.IntN(min(choices, len(values)))]
}
