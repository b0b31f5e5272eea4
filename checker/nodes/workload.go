package nodes

import (
	"fmt"
	"html"
	"math/rand/v2"
	"slices"
	"strconv"
	"strings"

	"github.com/anishathalye/porcupine"
)

// A Workload is an object whose calls are judged by their results alone. Nodes respond with
// [Out.Return], and Porcupine searches for a linearization after each response.
//
// Every call has a name of its own, which is also the value that it writes. These are the orders of
// KeyValue, and their results. Those of Register have no KEY.
//
//	read NAME KEY       the value, or "" if there is none
//	write NAME KEY      OK or Failed
//	delete NAME KEY     OK or Failed
//	cas NAME KEY OLD    OK if the value was OLD and is now NAME; otherwise Mismatch or Failed
//
// Without OLD, cas expects no value. In Model.Often, the OLD "?" stands for a recent value. An
// update without a response may take effect at any later time, or never.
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
	words := append(strings.Fields(order), "", "", "")
	if w == Register {
		words = slices.Insert(words, 2, "")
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
	request
	returned bool
	result   string
}

// registers holds the events of each key. Keys need no common order, because a history is
// linearizable if its part for each key is.
type registers map[string][]clientEvent

// add appends an event. The order among adjacent calls, or among adjacent responses, does not
// affect linearizability, so they are sorted: Explore then merges more states.
func (rs registers) add(e clientEvent) {
	events := rs[e.key]
	at := len(events)
	for at > 0 && events[at-1].returned == e.returned && events[at-1].name > e.name {
		at--
	}
	rs[e.key] = slices.Insert(events, at, e)
}

// find returns the call with the given name.
func (rs registers) find(name string) (request, bool) {
	for _, events := range rs {
		if at := slices.IndexFunc(events, func(e clientEvent) bool { return e.name == name }); at >= 0 {
			return events[at].request, true
		}
	}
	return request{}, false
}

// respond records a response, and checks the history of its key.
func (rs registers) respond(name, result string) error {
	r, called := rs.find(name)
	if !called {
		return fmt.Errorf("linearizability: %q gets a response, but has not been called", name)
	}
	if r.verb != "read" && result != OK && result != Failed && (r.verb != "cas" || result != Mismatch) {
		return modelErrorf("%q has the result %q, but an update must have %q or %q, or for cas %q", r.order, result,
			OK, Failed, Mismatch)
	}
	// A duplicated message may cause a second response, and the client may get either.
	for _, e := range rs[r.key] {
		if e.name != name || !e.returned {
			continue
		}
		if e.result == result {
			return nil
		}
		if r.verb != "read" {
			return fmt.Errorf("linearizability: %q returns both %q and %q", r.order, e.result, result)
		}
	}
	rs.add(clientEvent{r, true, result})
	events := rs[r.key]
	// Each pending update can double the search, so first try without those that seem to be lost.
	if porcupine.CheckOperations(registerModel, operations(events, false)) ||
		porcupine.CheckOperations(registerModel, operations(events, true)) {
		return nil
	}
	return &notLinearizable{slices.Clone(events), r.order, result}
}

// notLinearizable is the violation of a Workload.
type notLinearizable struct {
	events        []clientEvent
	order, result string
}

func (e *notLinearizable) Error() string {
	return fmt.Sprintf("linearizability: no order of the calls explains that %q returns %q", e.order, e.result)
}

// operations returns an operation for each response, and for pending updates: for all of them, or
// for those whose value another call mentions. The output of a pending update is nil.
func operations(events []clientEvent, allPending bool) (list []porcupine.Operation) {
	calledAt, answered, mentioned := map[string]int64{}, map[string]bool{}, map[string]bool{}
	add := func(r request, result any, end int) {
		list = append(list, porcupine.Operation{ClientId: len(list), Input: r, Output: result,
			Call: calledAt[r.name], Return: int64(end)})
	}
	for at, e := range events {
		if mentioned[e.old], mentioned[e.result] = true, true; e.returned {
			answered[e.name] = true
			add(e.request, e.result, at)
		} else {
			calledAt[e.name] = int64(at)
		}
	}
	for _, e := range events {
		if !answered[e.name] && e.verb != "read" && (allPending || mentioned[e.name]) {
			add(e.request, nil, len(events))
		}
	}
	return list
}

// registerModel is the sequential specification of one key. A pending update always applies: if it
// never took effect, it is ordered last.
var registerModel = porcupine.Model{
	Init: func() any { return "" },
	Step: func(value, input, result any) (bool, any) {
		r := input.(request)
		switch {
		case r.verb == "read":
			return result == value, value
		case result == Failed:
			return true, value
		case r.verb == "cas" && value != r.old:
			return result != OK, value
		case r.verb == "delete":
			return true, ""
		}
		return result != Mismatch, r.name
	},
	DescribeOperation: func(input, result any) string {
		if result == nil {
			return input.(request).order + " (no response)"
		}
		return fmt.Sprintf("%s → %q", input.(request).order, result)
	},
	// Porcupine's page shows an operation as text, but a state as HTML.
	DescribeState: func(value any) string { return html.EscapeString(strconv.Quote(value.(string))) },
}

// maxPendingUpdates is the number of updates of one key without a response at which random runs
// stop updating it. This bounds Porcupine's search.
const maxPendingUpdates = 8

func (rs registers) pendingUpdates(key string) (count int) {
	for _, e := range rs[key] {
		if e.verb != "read" && e.returned {
			count--
		} else if e.verb != "read" {
			count++
		}
	}
	return count
}

// recent returns one of the last three values that calls have tried to give a key, which starts
// without one.
func (rs registers) recent(key string, r *rand.Rand) string {
	values := []string{""}
	for _, e := range rs[key] {
		if e.verb == "delete" && !e.returned {
			values = append(values, "")
		} else if e.verb != "read" && !e.returned {
			values = append(values, e.name)
		}
	}
	return values[len(values)-1-r.IntN(min(3, len(values)))]
}
