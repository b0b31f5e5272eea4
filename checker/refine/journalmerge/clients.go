package journalmerge

import (
	"cmp"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"multipaxos/checker/linear"
	"multipaxos/impl/batch"
	"multipaxos/impl/journal"
	"multipaxos/impl/paxos"
)

// This file builds the clients' history from the journals of a real cluster, for the check of
// linearizability. It works in three stages:
//
//   - During the merge, recordCall and recordStep collect the calls, the responses and the
//     decisions.
//   - replayLog executes the decisions, and operations matches each call with its place in the log.
//   - historyEvents puts the calls, executions and responses in order.
//
// A call is either a command, which goes through the log, or a query, which only reads.

// clients collects the calls and responses in the journals, and the log that explains them.
//
// Clocks of different machines cannot order these events. They are placed by the progress of the
// log instead: an event's position is the first slot that no node had executed at that point of the
// merge. The merged order is a possible run of the protocol, so a correct cluster is linearizable
// in it.
type clients struct {
	initial string // the snapshot of the bootstrapped machine
	decided map[paxos.Slot]decision
	end     paxos.Slot // the first slot that no node has executed
	calls   []*call
	pending [paxos.MaxAddress + 1]map[uint64]*call // the open calls of each node, by their number
}

type decision struct {
	paxos.Proposal
	at time.Duration // when it was first announced
}

// A call is a client's call, with its response if it got one.
type call struct {
	journal.Call
	node              paxos.Address
	called, responded moment
	response          *journal.Response
}

// A moment is a point in the merged order.
type moment struct {
	slot paxos.Slot // the first slot that no node had executed
	at   time.Duration
}

// recordStep records the decisions and the progress of a node's step.
func (c *clients) recordStep(n *paxos.Node, out *paxos.Out, at time.Duration) {
	if r := n.Replica; r != nil && r.Slot > c.end {
		if c.end == 0 {
			c.initial, c.decided = r.Machine.Snapshot(), map[paxos.Slot]decision{}
		}
		c.end = r.Slot
	}
	for _, e := range out.Messages {
		if m, ok := e.Message.(paxos.Decision); ok {
			if _, known := c.decided[m.Slot]; !known {
				c.decided[m.Slot] = decision{m.Proposal, at}
			}
		}
	}
}

// recordCall records a call or a response.
func (c *clients) recordCall(node paxos.Address, r *journal.Record, at time.Duration) {
	now := moment{max(c.end, 1), at}
	if r.Call != nil {
		if c.pending[node] == nil || r.Call.Number == 1 { // each journal numbers its calls from 1
			c.pending[node] = map[uint64]*call{}
		}
		next := &call{Call: *r.Call, node: node, called: now}
		c.calls, c.pending[node][next.Number] = append(c.calls, next), next
	} else if done := c.pending[node][r.Response.Number]; done != nil {
		done.response, done.responded = r.Response, now
		delete(c.pending[node], done.Number)
	}
}

// An entry is a command in the log, with its result.
type entry struct {
	batch.Command
	batch.Answer
	slot paxos.Slot
	at   time.Duration
}

// replayLog executes the log on a new machine. It calls visit before each slot and after the last,
// and returns the commands of all batches that took effect.
func (c *clients) replayLog(m *batch.Machine, visit func(next paxos.Slot)) (log []entry, err error) {
	if err := m.Restore(c.initial); err != nil {
		return nil, err
	}
	var sessions paxos.Sessions
	for slot := paxos.Slot(1); ; slot++ {
		visit(slot)
		d, ok := c.decided[slot]
		if !ok {
			return log, nil
		}
		// A no-op or a membership change has no client. A batch that is decided twice runs once.
		if d.ClientID == 0 || sessions.Executed(d.ClientID, d.Seq) {
			continue
		}
		sessions.Put(paxos.Session{ClientID: d.ClientID, Seq: d.Seq, Slot: slot})
		sessions.Keep(paxos.DefaultSessions)
		commands, err := batch.Decode(d.Input)
		if err != nil {
			return nil, fmt.Errorf("slot %d: %w", slot, err)
		}
		answers, err := batch.Answers(m.Apply(d.Input), len(commands))
		if err != nil {
			return nil, fmt.Errorf("slot %d: %w", slot, err)
		}
		for i := range commands {
			log = append(log, entry{commands[i], answers[i], slot, d.at})
		}
	}
}

// An operation is a command, with all its retries, or a query.
type operation struct {
	*call            // its first call; nil if the log has a command that nobody called
	entry  *entry    // its execution, or nil
	index  uint64    // its place among the executions, from 1; for a query, that of the next command
	answer *call     // the call whose response is checked, or nil
	client [2]uint64 // its client and sequence number in the history
}

// A commandKey identifies a command across retries.
type commandKey struct {
	session, seq uint64
	input        string
}

// isExecuted reports whether a status says that the state machine has run the command.
func isExecuted(status batch.Status) bool { return status == batch.Executed || status == batch.Literal }

// These are reasons why [Result.History] has no history.
var (
	// ErrUpgraded means that the state machine has a sequential model, but that an upgrade during
	// the run keeps the model from checking the recorded responses.
	ErrUpgraded = errors.New("the state machine changed its version, which a history cannot express")
	// ErrNoCalls means that there are no responses to check.
	ErrNoCalls = errors.New("the journals contain no calls")
	// ErrPartial means that the Result is Partial or Wrong.
	ErrPartial = errors.New("the journals cover only a part of the run")
)

// history returns what the clients saw. It includes the order of the log, which the checker can
// verify instead of searching for an order.
func (c *clients) history(machine string, newMachine func() paxos.Machine) (*linear.History, error) {
	m, ok := newMachine().(*batch.Machine)
	if !ok || len(c.calls) == 0 || c.end == 0 {
		return nil, ErrNoCalls
	}
	header, version := linear.Header{Machine: strings.TrimPrefix(machine, "batch ")}, uint64(0)
	queries := newReadMatcher(c.calls)
	log, err := c.replayLog(m, func(next paxos.Slot) {
		if next == 1 {
			header.Initial, version = m.Inner().Snapshot(), m.Version()
		}
		queries.visit(next, m.Inner())
	})
	if err != nil {
		return nil, err
	}
	if _, ok := m.Inner().(batch.Versioned); ok {
		header.Run = map[string]string{"machine_version": fmt.Sprint(version)}
	}
	h := &linear.History{Header: header, Events: historyEvents(c.operations(log, queries))}
	if !slices.ContainsFunc(h.Events, func(e linear.Event) bool { return e.Kind == linear.Call }) {
		return nil, ErrNoCalls // No call was executed, so none has an effect or a response.
	}

	// The snapshot of a bank whose deposits have serial numbers begins with "bank 2".
	isBankWithSerials := header.Machine == "bank" && strings.HasPrefix(header.Initial, "bank 2 ")
	if m.Version() != version && !isBankWithSerials { // That bank is the same under all versions.
		if err := linear.Validate(h); errors.Is(err, linear.ErrUnknownMachine) {
			return nil, err
		}
		return nil, ErrUpgraded
	}
	return h, nil
}

// operations matches the calls with the log.
func (c *clients) operations(log []entry, queries *readMatcher) (all []*operation) {
	byKey := map[commandKey]*operation{}
	for i := range log {
		e := &log[i]
		if k := (commandKey{e.Session, e.Seq, e.Input}); e.Applies() && isExecuted(e.Status) && byKey[k] == nil {
			byKey[k] = &operation{entry: e, index: uint64(len(all) + 1)}
			all = append(all, byKey[k])
		}
	}
	commands := slices.Clip(all)
	unanswered := map[string]*call{} // the first call of each input without a result
	for _, call := range c.calls {
		r := call.response
		switch {
		case r == nil || !isExecuted(batch.Status(r.Status)):
			unanswered[call.Input] = cmp.Or(unanswered[call.Input], call)
		case call.Query:
			slot := cmp.Or(queries.matched[call], call.called.slot)
			before, _ := slices.BinarySearchFunc(commands, slot, func(o *operation, slot paxos.Slot) int {
				return cmp.Compare(o.entry.slot, slot)
			})
			call.responded.slot = max(call.responded.slot, slot)
			all = append(all, &operation{call: call, answer: call, index: uint64(before + 1)})
		case r.Session != 0: // a command that got its result
			o := byKey[commandKey{r.Session, r.Seq, call.Input}]
			if o == nil { // it was acknowledged but never executed
				o = &operation{index: uint64(len(commands) + 1)}
				all = append(all, o)
			}
			// Of the responses to retries, a wrong one must reach the checker.
			if o.call = cmp.Or(o.call, call); o.answer == nil || r.Output != o.entry.Output {
				o.answer = call
			}
		}
	}
	for _, o := range commands {
		o.call = cmp.Or(o.call, unanswered[o.entry.Input])
	}
	return all
}

// historyEvents lists the calls, decisions and responses of the operations by their positions.
//
// Journals do not record forwarded commands and their responses, so the merge may put a call after
// the execution of its command, or a response before it. Such an event moves to the execution.
func historyEvents(operations []*operation) []linear.Event {
	type event struct {
		moment
		kind linear.Kind
		*operation
	}
	var all []event
	for _, o := range operations {
		latestCall, earliestReturn := moment{slot: ^paxos.Slot(0)}, paxos.Slot(0)
		if e := o.entry; e != nil {
			latestCall, earliestReturn = moment{e.slot, e.at}, e.slot+1
			all = append(all, event{latestCall, linear.Decided, o})
		}
		if o.call != nil {
			all = append(all, event{moment{min(o.called.slot, latestCall.slot), o.called.at}, linear.Call, o})
		}
		if a := o.answer; a != nil {
			all = append(all, event{moment{max(a.responded.slot, earliestReturn), a.responded.at}, linear.Return, o})
		}
	}
	// Between two decisions the state is constant, so calls and responses commute there. The order
	// within a slot is: responses to earlier calls, new calls, their responses, the decision.
	rank := func(e event) int {
		switch {
		case e.kind == linear.Decided:
			return 3
		case e.kind == linear.Call:
			return 1
		case e.called.slot < e.slot:
			return 0
		}
		return 2
	}
	slices.SortStableFunc(all, func(a, b event) int {
		return cmp.Or(cmp.Compare(a.slot, b.slot), cmp.Compare(rank(a), rank(b)))
	})
	var (
		list    []linear.Event
		idle    [][2]uint64 // clients without an open call
		clients uint64
		now     time.Duration
	)
	for _, e := range all {
		// A client of the history has one call open at a time. So a new operation takes an idle
		// client, or else a new one, and that client's next sequence number.
		if e.client[0] == 0 {
			if len(idle) == 0 {
				clients++
				idle = append(idle, [2]uint64{clients, 0})
			}
			e.client, idle = idle[len(idle)-1], idle[:len(idle)-1]
			e.client[1]++
		}
		now = max(now, e.at)
		next := linear.Event{Kind: e.kind, Time: now, Client: e.client[0], Seq: e.client[1]}
		switch {
		case e.kind == linear.Call:
			next.Node, next.Input = e.node.String(), e.Input
		case e.kind == linear.Decided:
			next.Slot, next.Input = e.index, e.entry.Input
		case e.Query:
			next.Before = e.index
		default:
			next.Slot = e.index
		}
		if e.kind == linear.Return {
			next.Node, next.Output, idle = e.answer.node.String(), e.answer.response.Output, append(idle, e.client)
		}
		list = append(list, next)
	}
	return list
}

// A readMatcher finds for each answered query the first state since its call that gives its output.
type readMatcher struct {
	coming  []*call              // the queries that are called at a later slot
	open    []*call              // the queries that were called, and that no state has matched yet
	matched map[*call]paxos.Slot // the slot before which the state gives the output
}

// maxQueryLead bounds how far beyond the executed log a query may have seen. A member applies
// decisions before its Replica records them. The bound keeps the search for a wrong output short.
const maxQueryLead = 4096

func newReadMatcher(calls []*call) *readMatcher {
	isIrrelevant := func(c *call) bool { return !c.Query || c.response == nil }
	return &readMatcher{coming: slices.DeleteFunc(slices.Clone(calls), isIrrelevant), matched: map[*call]paxos.Slot{}}
}

// visit tries the open queries on the state before a slot.
func (r *readMatcher) visit(slot paxos.Slot, m paxos.Machine) {
	for len(r.coming) > 0 && r.coming[0].called.slot <= slot {
		r.open, r.coming = append(r.open, r.coming[0]), r.coming[1:]
	}
	r.open = slices.DeleteFunc(r.open, func(c *call) bool {
		if output, _ := paxos.Query(m, c.Input); output == c.response.Output {
			r.matched[c] = slot
			return true
		}
		return slot > c.responded.slot+maxQueryLead
	})
}
