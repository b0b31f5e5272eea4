package nodes

import (
	"fmt"
	"slices"
	"strings"
)

// A trace is one run of a generated protocol, with everything that happened in it. The reference
// search extends traces and never merges two. It shares no logic with the checker: each rule is its
// definition in the manual, applied to the whole trace.
type trace struct {
	g       *generated
	model   *Model
	values  []value
	flying  []message // flying holds the messages that can be delivered, oldest first.
	may     []string  // may holds the orders of May that are left.
	crashes int
	events  []event
	length  int  // length is the number of steps since the setup.
	goal    bool // goal reports whether the condition of Eventually has held.
}

// An event is the start of a node, or one of its steps.
type event struct {
	node     int
	order    string
	status   Status
	answers  []answer
	panicked bool
}

// A move is a step that a trace allows.
type move struct {
	node int
	input
	may, crash bool
	flying     int // flying is the index of the message.
}

func (t trace) moves() (list []move) {
	for i, m := range t.flying {
		sameLink := func(o message) bool { return o.from == m.from && o.to == m.to }
		if !slices.Contains(t.flying[:i], m) && !(t.model.FIFO && slices.ContainsFunc(t.flying[:i], sameLink)) {
			list = append(list, move{node: m.to, from: m.from, message: m.body, flying: i})
		}
	}
	for i, text := range t.may {
		if !slices.Contains(t.may[:i], text) {
			list = append(list, move{node: int(text[1] - '0'), order: text[3:], may: true})
		}
	}
	for id := 1; id <= t.model.Size; id++ {
		for _, order := range t.model.Always {
			list = append(list, move{node: id, order: order})
		}
		if t.crashes < t.model.Crashes {
			list = append(list, move{node: id, order: Crash, crash: true})
		}
	}
	return slices.DeleteFunc(list, func(m move) bool { return t.g.step(m.node, t.values[m.node-1], m.input).refused })
}

// after returns the trace with one more step. In the setup, no message is duplicated.
func (t trace) after(m move, setup bool) trace {
	e := t.g.step(m.node, t.values[m.node-1], m.input)
	t.values, t.flying = slices.Clone(t.values), slices.Clone(t.flying)
	t.values[m.node-1] = e.to
	if m.order == "" && (setup || t.model.Once || t.model.FIFO) {
		t.flying = slices.Delete(t.flying, m.flying, m.flying+1)
	}
	for _, sent := range e.sent {
		if sent.to > 0 && sent.to <= t.model.Size {
			t.flying = append(t.flying, sent)
		}
	}
	if m.may {
		at := slices.Index(t.may, fmt.Sprintf("N%d %s", m.node, m.order))
		t.may = slices.Concat(t.may[:at], t.may[at+1:])
	}
	if m.crash {
		t.crashes++
	}
	t.events = append(slices.Clip(t.events), event{m.node, m.order, t.g.status(m.node, e.to.number), e.answers,
		e.panics})
	if !setup {
		t.length++
		t.goal = t.goal || t.holds(t.model.Eventually)
	}
	return t
}

func (t trace) nodes() (nodes []Node) {
	for _, v := range t.values {
		nodes = append(nodes, &generatedNode{number: v.number})
	}
	return nodes
}

// holds evaluates the only condition in a map, if there is one.
func (t trace) holds(conditions map[string]func([]Node) bool) bool {
	for _, holds := range conditions {
		return holds(t.nodes())
	}
	return false
}

// newTrace carries out the setup, up to the first violation. ok is false if the model is invalid.
func newTrace(g *generated, m *Model) (t trace, ok bool) {
	t = trace{g: g, model: m, may: m.May}
	for range m.Size {
		t.values = append(t.values, value{fuel: g.fuel})
	}
	for id := 1; id <= m.Size; id++ {
		t.events = append(t.events, event{node: id, status: g.status(id, 0)})
	}
	for before := m.Before; len(t.violations()) == 0; {
		moves := t.moves()
		at := slices.IndexFunc(moves, func(m move) bool { return m.order == "save" })
		if at < 0 {
			at = slices.IndexFunc(moves, func(m move) bool { return m.order == "" })
		}
		var next move
		switch {
		case at >= 0:
			next = moves[at]
		case len(before) == 0:
			t.goal = t.holds(m.Eventually)
			return t, true
		default:
			next, before = move{node: int(before[0][1] - '0'), order: before[0][3:]}, before[1:]
		}
		if e := g.step(next.node, t.values[next.node-1], next.input); e.refused || e.panics {
			return t, false
		}
		t = t.after(next, true)
	}
	return t, true
}

// entries returns the entries that a status shows, by index.
func entries(s Status) map[uint64]Entry {
	byIndex := map[uint64]Entry{}
	for i, e := range s.Log {
		if index := max(s.First, 1) + uint64(i); !slices.Contains(s.Holes, index) {
			byIndex[index] = e
		}
	}
	return byIndex
}

// A claim says that an entry is at an index for good.
type claim struct {
	index uint64
	Entry
	committed bool // committed is false for a response.
	read      bool // read is set if a read has returned the entry.
}

// An operation is a client call. Times are indexes of events.
type operation struct {
	name      string
	read      bool
	called    int
	responses []reply
}

type reply struct {
	at    int
	index uint64
}

// digest returns the claims, the calls and all responses of the trace.
func (t trace) digest() (claims []claim, operations []*operation, responses []reply) {
	for at, e := range t.events {
		for index, entry := range entries(e.status) {
			if index <= e.status.Commit {
				claims = append(claims, claim{index, entry, true, false})
			}
		}
		if verb, name, _ := strings.Cut(e.order, " "); verb == "read" || verb == "write" {
			operations = append(operations, &operation{name: name, read: verb == "read", called: at})
		}
		for _, a := range e.answers {
			responses = append(responses, reply{at, a.index})
			i := slices.IndexFunc(operations, func(o *operation) bool { return o.name == a.call })
			if i >= 0 {
				operations[i].responses = append(operations[i].responses, reply{at, a.index})
			}
			if i < 0 || !operations[i].read {
				claims = append(claims, claim{a.index, Entry{Data: a.call}, false, false})
				continue
			}
			for index, entry := range entries(e.status) {
				if index <= a.index {
					claims = append(claims, claim{index, entry, false, true})
				}
			}
		}
	}
	return claims, operations, responses
}

// violations returns the names of all rules that the trace violates, given that no prefix of it
// violates one.
func (t trace) violations() (rules []string) {
	note := func(rule string, violated bool) {
		if violated && !slices.Contains(rules, rule) {
			rules = append(rules, rule)
		}
	}
	if t.events[len(t.events)-1].panicked {
		return []string{"panic"}
	}
	note("invariant", t.model.Invariant != nil && t.model.Invariant(t.nodes()) != nil)
	current := make([]Status, t.model.Size)
	for _, a := range t.events {
		current[a.node-1] = a.status
		for _, b := range t.events {
			note("election safety", a.node != b.node && a.status.Leads && b.status.Leads &&
				a.status.Term == b.status.Term && a.status.Term != 0)
		}
	}
	for i, a := range current {
		for _, b := range current[:i] {
			note("election safety", a.Leads && b.Leads && a.Term+b.Term == 0)
			x, y := entries(a), entries(b)
			for index, e := range x {
				for earlier, f := range x {
					other, known := y[earlier]
					note("log matching", e.Term != 0 && e.Term == y[index].Term && known && f != other &&
						(earlier == index || earlier < index && t.model.Raft))
				}
			}
		}
	}
	claims, operations, responses := t.digest()
	for _, a := range claims {
		note("lost write", a.index == 0)
		for _, b := range claims {
			if a.committed && b.committed {
				note("state machine safety", a.index == b.index && (a.Data != b.Data || t.model.Raft &&
					a.Term != b.Term))
			} else if a.read || b.read {
				note("dirty read", a.index == b.index && a.Data != b.Data)
			} else {
				note("lost write", a.index == b.index && a.Data != b.Data)
			}
		}
	}
	var known uint64
	for _, e := range t.events {
		known = max(known, e.status.Commit)
	}
	for _, c := range claims {
		known = max(known, c.index)
		isWrite := func(order string) bool { return order[3:] == "write "+c.Data }
		note("dirty read", c.read && slices.ContainsFunc(slices.Concat(t.model.Before, t.model.May), isWrite) &&
			!slices.ContainsFunc(operations, func(o *operation) bool { return o.name == c.Data }))
	}
	hasLog := slices.ContainsFunc(claims, func(c claim) bool { return c.committed })
	writePending := slices.ContainsFunc(operations, func(o *operation) bool {
		return !o.read && !slices.ContainsFunc(claims, func(c claim) bool { return c.Data == o.name })
	})
	for _, read := range operations {
		for _, seen := range read.responses {
			if !read.read {
				continue
			}
			s := t.events[seen.at].status
			beyondLog := len(s.Log)+int(max(s.First, 1)+s.Commit) > 1 && seen.index >= max(s.First, 1)+uint64(len(s.Log))
			note("dirty read", seen.index > known && (beyondLog || hasLog && !writePending))
			note("stale read", slices.ContainsFunc(responses, func(r reply) bool {
				return r.at < read.called && r.index > seen.index
			}))
			for _, write := range operations {
				for _, c := range claims {
					passed := func(r reply) bool { return r.at < write.called && r.index >= c.index }
					earlierCopy := func(d claim) bool { return d.Data == c.Data && d.index < c.index }
					laterAck := func(r reply) bool { return r.index > c.index }
					note("linearizability", !write.read && c.Data == write.name && c.index <= seen.index &&
						(slices.ContainsFunc(responses, passed) || slices.ContainsFunc(claims, earlierCopy) ||
							slices.ContainsFunc(write.responses, laterAck)))
				}
			}
		}
	}
	return rules
}

// linearizable tries all orders of the operations on a log that reads return and writes append to.
// It shows that the rules about indexes imply linearizability as Herlihy and Wing define it.
func (t trace) linearizable() bool {
	claims, operations, _ := t.digest()
	slices.SortFunc(claims, func(a, b claim) int { return int(a.index) - int(b.index) })
	claims = slices.CompactFunc(claims, func(a, b claim) bool { return a.index == b.index })
	returned := func(read *operation) (log string) {
		for _, c := range claims {
			isWrite := slices.ContainsFunc(operations, func(o *operation) bool { return !o.read && o.name == c.Data })
			if isWrite && c.index <= read.responses[0].index {
				log += c.Data
			}
		}
		return log
	}
	var try func(left []*operation, log string) bool
	try = func(left []*operation, log string) bool {
		if !slices.ContainsFunc(left, func(o *operation) bool { return len(o.responses) > 0 }) {
			return true // Operations without a response need not take effect.
		}
		for i, o := range left {
			mustWait := slices.ContainsFunc(left, func(p *operation) bool {
				return len(p.responses) > 0 && p.responses[0].at < o.called
			})
			rest := slices.Concat(left[:i], left[i+1:])
			if !mustWait && (!o.read && try(rest, log+o.name) ||
				o.read && len(o.responses) > 0 && returned(o) == log && try(rest, log)) {
				return true
			}
		}
		return false
	}
	return try(operations, "")
}
