package model

import (
	"fmt"
	"reflect"
	"slices"
	"testing"

	"multipaxos/internal/testutil/testenv"
)

// A weaker Log.tla would still be refined, so this file has a copy of it.
func TestTextOfLogEqualsCopy(t *testing.T) {
	testenv.NeedTLC(t)
	requireEqualText(t, logCopy())
}

// A logEntry is a membership change if it has a Node, and otherwise a command. Zero is the no-op.
type logEntry struct {
	Command
	Node   Address
	Member bool
}

func (e logEntry) fields() []RecordField {
	all := RecordFields(reflect.TypeFor[logEntry]())
	if e.Node != Nobody {
		return all[2:]
	}
	return all[:2]
}

type logResult struct {
	Machine []Command
	Expired Nodes // a set of clients
	Members Nodes
}

type logReplica struct {
	Slot  int
	State logResult
}

type logState struct {
	Called  set[logEntry]
	Log     Table[logEntry]
	States  []logResult
	Copies  perNode[logReplica]
	Reads   perNode[perNode[int]]
	Answers set[Answer]
}

const logSlots, logSessions = 5, 2

var (
	logCommands = set[logEntry]{{Command: Command{1, 1}}, {Command: Command{2, 1}}, {Command: Command{2, 2}},
		{Command: Command{3, 1}}, {Command: Command{4, 1}}}
	logChanges = set[logEntry]{{Node: 1}, {Node: 2}, {Node: 1, Member: true}, {Node: 2, Member: true}}
)

func logCopy() moduleCopy[logState] {
	first := logResult{Members: nodesOf([]Address{1})}
	var initial []logState
	for _, called := range logCommands.subsets() {
		initial = append(initial, logState{Called: called, States: []logResult{first},
			Copies: []logReplica{{1, first}, {1, first}}, Reads: []perNode[int]{{0, 0}, {0, 0}}})
	}
	r := newRand()
	var all []sample[logState]
	for range 300 {
		s := pick(r, initial)
		s.Called = union(s.Called, pick(r, initial).Called...)
		for range 16 {
			choices := s.decisions(pick(r, []int{s.firstUndecided(), s.firstUndecided(), 1 + r.IntN(logSlots)}))
			if r.IntN(6) == 0 {
				choices = s.requests()
			} else if choices == nil || r.IntN(3) == 0 {
				choices = s.executions(1+r.IntN(2), 1+r.IntN(min(s.firstUndecided(), len(s.States)+2)))
			}
			if s = pick(r, choices); s.firstUndecided() <= len(s.States)+2 { // More would have too many successors.
				all = append(all, sample[logState]{state: s, features: s.features()})
			}
		}
	}
	return moduleCopy[logState]{module: "Log", vars: "logVars",
		definitions: fmt.Sprintf("SomeCommands == %s\nSomeNoop == %s\nSomeSlots == 1 .. %d",
			tla(logCommands), tla(logEntry{}), logSlots),
		constants: fmt.Sprint("Nodes = {1, 2} FirstMembers = {1} Reads = {1, 2} Commands <- SomeCommands ",
			"Noop <- SomeNoop Slots <- SomeSlots MaxSessions = ", logSessions),
		initial:        map[string][]logState{"LogInit": initial},
		samples:        covering(r, all),
		actions:        []string{"LogNext"},
		steps:          logState.steps,
		invariants:     []string{"OneMachine", "EffectOnce", "AnswersFollow", "OnlyCalled"},
		StepInvariants: []string{"LogOnlyGrows"},
		judge:          logState.judge,
		quota:          func(string) int { return 5 },
	}
}

func (s logState) steps() map[string][]logState {
	next := s.requests()
	for slot := 1; slot <= logSlots; slot++ {
		next = append(next, s.decisions(slot)...)
	}
	for slot := 1; slot <= s.firstUndecided(); slot++ {
		next = slices.Concat(next, s.executions(1, slot), s.executions(2, slot))
	}
	return map[string][]logState{"LogNext": next}
}

func (s logState) firstUndecided() (slot int) {
	for slot = 1; s.Log.Has(slot); slot++ {
	}
	return slot
}

// requests returns the steps of Call and BeginRead.
func (s logState) requests() (next []logState) {
	for _, e := range union(logCommands, logChanges...) {
		t := s
		t.Called = union(s.Called, e)
		next = append(next, t)
	}
	for n, reads := range s.Reads {
		for number := range reads {
			t := s
			t.Reads = s.Reads.put(n+1, reads.put(number+1, s.firstUndecided()))
			next = append(next, t)
		}
	}
	return next
}

func (s logState) decisions(slot int) (next []logState) {
	if slot > logSlots || s.Log.Has(slot) {
		return nil
	}
	for _, e := range union(s.Called, logEntry{}) {
		t := s
		t.Log = s.Log.Put(slot, e)
		next = append(next, t)
	}
	return next
}

func (s logState) executions(n Address, slot int) (next []logState) {
	if known := len(s.States); known < slot {
		for _, outcome := range s.States[known-1].outcomes(s.Log[known-1].Value) {
			t := s
			t.States = append(slices.Clip(s.States), outcome)
			next = append(next, t.executions(n, slot)...)
		}
		return next
	}

	var responses set[Answer]
	for _, e := range s.Log.Below(slot) {
		if len(s.States[e.Slot].Machine) > len(s.States[e.Slot-1].Machine) {
			responses = append(responses, Answer{e.Value.ClientID, e.Value.Seq, e.Slot})
		}
	}
	for _, c := range logCommands {
		if s.States[slot-1].Expired.Has(c.ClientID) {
			responses = append(responses, Answer{c.ClientID, c.Seq, 0})
		}
	}
	for number, began := range s.Reads[n-1] {
		if began != 0 && began <= slot {
			responses = append(responses, Answer{0, number + 1, slot})
		}
	}
	s.Copies = s.Copies.put(n, logReplica{slot, s.States[slot-1]})
	for _, given := range without(responses, s.Answers).subsets() {
		t := s
		t.Answers = union(s.Answers, given...)
		next = append(next, t)
	}
	return next
}

func (s logResult) outcomes(e logEntry) (all []logResult) {
	isLate := slices.ContainsFunc(s.Machine, func(c Command) bool { return c.ClientID == e.ClientID && c.Seq >= e.Seq })
	switch {
	case e.Member:
		return []logResult{s, {s.Machine, s.Expired, s.Members.With(e.Node)}}
	case e.Node != Nobody:
		return []logResult{s, {s.Machine, s.Expired, s.Members &^ Nodes(0).With(e.Node)}}
	case e == logEntry{} || isLate || s.Expired.Has(e.ClientID):
		return []logResult{s}
	}

	machine := append(slices.Clip(s.Machine), e.Command)
	var served Nodes
	var mayExpire set[int]
	highestIdle := 0
	for _, c := range slices.Backward(machine) {
		if !served.Has(c.ClientID) && served.Len() >= logSessions {
			mayExpire, highestIdle = append(mayExpire, c.ClientID), max(highestIdle, c.ClientID)
		}
		served = served.With(c.ClientID)
	}
	for client := 1; client < highestIdle; client++ {
		if !served.Has(client) {
			mayExpire = append(mayExpire, client)
		}
	}
	for _, more := range mayExpire.subsets() {
		all = append(all, logResult{machine, s.Expired | nodesOf(more), s.Members})
	}
	return all
}

func (s logState) features() []string {
	last, undecided := s.States[len(s.States)-1], s.firstUndecided()
	features := []string{fmt.Sprint("log ", undecided, s.Log.Last() > undecided),
		fmt.Sprint("copies ", s.Copies[0].Slot == s.Copies[1].Slot, min(len(s.Copies[0].State.Machine), 3))}
	if e, ok := s.Log.Get(len(s.States)); ok {
		isServed := slices.ContainsFunc(last.Machine, func(c Command) bool { return c.ClientID == e.ClientID })
		outcomes := last.outcomes(e)
		features = append(features, fmt.Sprint("change ", e.Node, e.Member, last.Members.Has(e.Node)),
			fmt.Sprint("command ", e.Seq, isServed, slices.Contains(last.Machine, e.Command),
				last.Expired.Has(e.ClientID)))
		if len(outcomes[0].Machine) > len(last.Machine) {
			features = append(features,
				fmt.Sprint("expiry ", len(last.Machine), len(outcomes), isServed, last.Expired != 0))
		}
	}
	return features
}

func (s logState) judge(after logState) (violated, undefined []string) {
	check := func(name string, isViolated bool) {
		if isViolated {
			violated = union(violated, name)
		}
	}
	for _, a := range after.Copies {
		check("EffectOnce", somePair(a.State.Machine, func(c, d Command) bool { return c == d }))
		for _, b := range after.Copies {
			check("OneMachine", a.Slot <= b.Slot && !isPrefix(a.State.Machine, b.State.Machine) ||
				a.Slot == b.Slot && (a.State.Expired != b.State.Expired || a.State.Members != b.State.Members))
			if a.Slot < b.Slot && len(a.State.Machine) > len(b.State.Machine) {
				undefined = append(undefined, "OneMachine")
			}
		}
	}

	done := slices.DeleteFunc(slices.Clone(after.Answers),
		func(a Answer) bool { return a.ClientID == 0 || a.Slot == 0 })
	for _, a := range done {
		e, ok := after.Log.Get(a.Slot)
		check("AnswersFollow", e.Command != Command{a.ClientID, a.Seq})
		if !ok {
			undefined = append(undefined, "AnswersFollow")
		}
	}
	check("AnswersFollow", somePair(done, func(a, b Answer) bool {
		return a.ClientID == b.ClientID && a.Seq == b.Seq && a != b
	}))

	for _, e := range after.Log {
		isNoop := e.Value.Node == Nobody && e.Value.Command == Command{}
		check("OnlyCalled", !isNoop && !slices.Contains(after.Called, e.Value))
	}
	check("LogOnlyGrows", len(without(s.Log, after.Log)) > 0 || len(without(s.Answers, after.Answers)) > 0)
	return without(violated, undefined), undefined
}
