// Package tallycheck turns what the clients of the full-node simulator saw into a history that
// package linear can check and draw. The simulated state machine counts its commands. A command or
// query responds with the count and its own name, but a silent command responds with nothing. The
// model of that machine here shares no code with the simulator.
package tallycheck

import (
	"cmp"
	"slices"
	"sort"
	"strconv"
	"strings"
	"sync"

	"multipaxos/checker/linear"
	"multipaxos/checker/linear/linearize"
	"multipaxos/impl/member/fullsim/tally"
)

const machine = "command-count"

// A model is the number of executed commands.
type model uint64

func (m *model) Apply(input string) string {
	kind, name, _ := strings.Cut(input, " ")
	if !m.ReadOnly(input) {
		*m++
	}
	return response(tally.Kind(kind), name, uint64(*m))
}

func (m *model) ReadOnly(input string) bool { return strings.HasPrefix(input, string(tally.Query)) }
func (m *model) Snapshot() string           { return strconv.FormatUint(uint64(*m), 10) }

func (m *model) Restore(snapshot string) error {
	count, err := strconv.ParseUint(snapshot, 10, 64)
	*m = model(count)
	return err
}

func response(kind tally.Kind, name string, count uint64) string {
	if kind == tally.Silent {
		return ""
	}
	return strconv.FormatUint(count, 10) + " " + name
}

// The model is defined only when it is needed, so that it is not listed among the machines that
// users can choose.
var define = sync.OnceFunc(func() { linear.Define(machine, func() linear.Machine { return new(model) }) })

type operation struct {
	tally.Operation
	answered bool
	count    uint64 // a command's place in the log, or the lowest count that a query may see
	session  session
}

type session struct{ client, seq uint64 }

type event struct {
	at   tally.Moment
	kind linear.Kind
	*operation
}

// FirstWrong returns the first history of a run that does not pass, with its report, or nil. It counts
// those that pass.
func FirstWrong(run *tally.Run, count *linearize.Count) (*linear.History, *linear.Report, error) {
	if run == nil {
		return nil, nil, nil
	}
	for _, cluster := range run.Clusters {
		h := convert(cluster)
		if h == nil {
			continue
		}
		report, err := linear.Check(h, linear.Options{})
		if err != nil || !report.Passed() {
			return h, report, err
		}
		count.Add(report.Operations, report.Porcupine().IsConfirmation)
	}
	return nil, nil, nil
}

// convert returns the history of one cluster. Each command has a slot of its own. In a history, a
// client makes one call at a time, so each call takes an idle client, or a new one. The result is
// nil if there are no responses.
func convert(from *tally.History) *linear.History {
	define()
	events := eventsOf(from)
	if !slices.ContainsFunc(events, func(e event) bool { return e.kind == linear.Return }) {
		return nil
	}
	h := &linear.History{
		Machine: machine, Initial: strconv.FormatUint(from.Initial, 10),
		Events: make([]linear.Event, 0, len(events)),
	}
	var idle []session
	clients, acknowledged := uint64(0), from.Initial
	for _, e := range events {
		next := linear.Event{Kind: e.kind, Time: e.at.Time}
		switch e.kind {
		case linear.Call:
			if len(idle) == 0 {
				clients++
				idle = append(idle, session{client: clients})
			}
			e.session, idle = idle[len(idle)-1], idle[:len(idle)-1]
			e.session.seq++
			if e.Kind == tally.Query {
				e.count = acknowledged
			}
			next.Node, next.Input = e.Node, string(e.Kind)+" "+e.Name
		case linear.Decided:
			next.Slot, next.Input = e.count, string(e.Kind)+" "+e.Name
		case linear.Return:
			next.Node, next.Output = e.Node, e.Output
			if e.Kind == tally.Query {
				e.count = nearestCount(from, e.operation)
				next.Before = e.count + 1
			} else {
				next.Slot = e.count
			}
			acknowledged, idle = max(acknowledged, e.count), append(idle, e.session)
		}
		next.Client, next.Seq = e.session.client, e.session.seq
		h.Events = append(h.Events, next)
	}
	return h
}

// eventsOf matches the responses with the log. A call with neither a response nor an entry had no
// effect, and is left out.
func eventsOf(h *tally.History) (events []event) {
	var operations []*operation
	executed := make(map[string]*operation, len(h.Log))
	for i, command := range h.Log {
		o := &operation{Operation: command, count: h.Initial + uint64(i) + 1}
		executed[o.Name] = cmp.Or(executed[o.Name], o)
		operations, events = append(operations, o), append(events, event{o.End, linear.Decided, o})
	}
	for _, r := range h.Responses {
		switch o := executed[r.Name]; {
		case o == nil && r.Kind == tally.Silent: // The run has ended before any state showed its place.
		case o == nil || r.Kind == tally.Query:
			operations = append(operations, &operation{Operation: r, answered: true,
				count: h.Initial + uint64(len(h.Log)) + 1})
		case !o.answered || r.Output != response(r.Kind, r.Name, o.count): // Of two responses, keep a wrong one.
			o.Operation, o.answered = r, true
		}
	}
	for _, o := range operations {
		if events = append(events, event{o.Begin, linear.Call, o}); o.answered {
			events = append(events, event{o.End, linear.Return, o})
		}
	}
	slices.SortFunc(events, func(a, b event) int {
		return cmp.Or(cmp.Compare(a.at.Time, b.at.Time), cmp.Compare(a.at.Tick, b.at.Tick))
	})
	return events
}

// nearestCount returns the possible count that is nearest to a query's response. If a stale read
// were placed at the count that it claims, the checker would blame the command that it missed.
func nearestCount(h *tally.History, query *operation) uint64 {
	number, _, _ := strings.Cut(query.Output, " ")
	claimed, _ := strconv.ParseUint(number, 10, 64)
	executed := sort.Search(len(h.Log), func(i int) bool { return h.Log[i].End.Time > query.End.Time })
	return max(query.count, min(claimed, h.Initial+uint64(executed)))
}
