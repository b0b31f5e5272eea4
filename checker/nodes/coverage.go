package nodes

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strings"

	"multipaxos/internal/text/seqdiagram"
)

// This file records which events the runs have reached, so that the verdict can tell the rules that
// were tested from those that held only because nothing happened.

// coverage records what has happened in some run. A rule whose events never happen holds
// vacuously, and the verdict must say so.
type coverage struct {
	taken     []bool // taken marks the elements of plan.actions that a node accepted.
	leaders   map[int]bool
	addressed map[int]bool // addressed holds the destinations of messages, including unknown nodes.
	commit    uint64       // commit is the highest committed index that a node showed.
	terms     bool         // terms reports whether a log entry had a term.
	// entries holds the first two different entries of logs, and values the first two different
	// values in logs and acknowledgments. It takes two to contradict each other.
	entries       []Entry
	values        []string
	reads, writes bool // reads and writes report whether such a call was answered.
	observed      bool // observed reports whether a response of a Workload depended on a value.
	nonzero       bool // nonzero reports whether a response had an index above 0.
	hasLog        bool // hasLog reports whether a node that responded to a call showed entries.
	answered      map[string]bool
	met           map[string]bool // met holds the conditions of Sometimes that held.
	metAtStart    map[string]bool // metAtStart holds the conditions of Eventually that held after the setup.
}

func (p *plan) newCoverage() *coverage {
	return &coverage{taken: make([]bool, len(p.actions)), leaders: map[int]bool{}, addressed: map[int]bool{},
		answered: map[string]bool{}, met: map[string]bool{}, metAtStart: map[string]bool{}}
}

// firstTwo adds values to a list of at most two different ones.
func firstTwo[T comparable](list []T, values ...T) []T {
	for _, v := range values {
		if len(list) < 2 && !slices.Contains(list, v) {
			list = append(list, v)
		}
	}
	return list
}

func (c *coverage) addStep(id int, s *Status, out []message, answers []answer) {
	if s.Leads {
		c.leaders[id] = true
	}
	for _, m := range out {
		if !m.connects() {
			c.addressed[m.to] = true
		}
	}
	if n := len(s.Log); n > 0 && s.Commit >= s.first() {
		c.commit = max(c.commit, min(s.Commit, s.first()+uint64(n)-1))
	}
	c.terms = c.terms || slices.ContainsFunc(s.Log, func(e Entry) bool { return e.Term != 0 })
	for n := 0; n < len(s.Log) && (len(c.entries) < 2 || len(c.values) < 2); n++ {
		if e, ok := s.entry(s.first() + uint64(n)); ok {
			c.entries, c.values = firstTwo(c.entries, e), firstTwo(c.values, e.Data)
		}
	}
	c.hasLog = c.hasLog || len(answers) > 0 && len(s.Log) > 0
}

func (c *coverage) addAnswer(a answer, verb string) {
	read := verb == "read"
	c.observed = c.observed || read || verb == "cas" && a.result != Failed
	c.answered[a.call] = true
	c.reads, c.writes, c.nonzero = c.reads || read, c.writes || !read, c.nonzero || a.index > 0
	if !read && !a.returns {
		c.values = firstTwo(c.values, a.call)
	}
}

func (c *coverage) addConditions(conditions map[string]func([]Node) bool, nodes []Node) {
	for name, holds := range conditions {
		if !c.met[name] && holds(nodes) {
			c.met[name] = true
		}
	}
}

func (c *coverage) merge(o *coverage) {
	for i, taken := range o.taken {
		c.taken[i] = c.taken[i] || taken
	}
	maps.Copy(c.leaders, o.leaders)
	maps.Copy(c.addressed, o.addressed)
	maps.Copy(c.answered, o.answered)
	maps.Copy(c.met, o.met)
	c.commit, c.terms = max(c.commit, o.commit), c.terms || o.terms
	c.reads, c.writes = c.reads || o.reads, c.writes || o.writes
	c.observed, c.nonzero, c.hasLog = c.observed || o.observed, c.nonzero || o.nonzero, c.hasLog || o.hasLog
	c.entries, c.values = firstTwo(c.entries, o.entries...), firstTwo(c.values, o.values...)
}

// checkTaken returns an error if no run took one of the actions that the search offered.
func (p *plan) checkTaken(c *coverage, random bool) error {
	var list []string
	for i, a := range p.actions {
		if c.taken[i] || a.source == fromOften && !random {
			continue
		}
		text := fmt.Sprintf("%q in %s", a, a.source)
		if a.once() && p.repeats(i) {
			text = "the repeated " + text
		}
		list = append(list, text)
	}
	if len(list) == 0 {
		return nil
	}
	remedy := "check the spelling, or remove it"
	if random {
		remedy = "check the spelling, or try more runs"
	}
	return fmt.Errorf("no verdict: no run took %s; %s", strings.Join(slices.Compact(list), ", "), remedy)
}

// rules returns the rules that a run could have broken, and the others with the reason why not.
func (p *plan) rules(c *coverage) (checked, vacuous []string) {
	unless := func(ok bool, lack string) string {
		if ok {
			return ""
		}
		return lack
	}
	add := func(name string, lacks ...string) {
		if lack := cmp.Or(lacks...); lack != "" {
			vacuous = append(vacuous, name+" ("+lack+")")
		} else {
			checked = append(checked, name)
		}
	}
	const oneValue = "only one value"
	add("no panic or hang")
	add("election safety", unless(len(c.leaders) > 0, "no leader"), unless(len(c.leaders) > 1, "only one node led"))
	add("state machine safety", unless(c.commit > 0, "no commit"),
		unless(len(c.values) > 1 || p.Raft && len(c.entries) > 1, oneValue))
	matching := "log matching"
	if p.Raft {
		matching += " as in Raft"
	}
	add(matching, unless(c.terms, "no entry with a term"), unless(p.Size > 1, "only one node"),
		unless(len(c.entries) > 1, oneValue))
	if p.Workload == "" {
		add("no lost write", unless(c.writes, "no acknowledged write"), unless(len(c.values) > 1, oneValue))
		add("linearizability", unless(c.reads, "no answered read"), unless(c.nonzero, "all responses have index 0"))
		if c.reads && c.nonzero && !c.hasLog {
			add("values of reads", "the responding nodes show no log")
		}
	} else {
		add("linearizability", unless(c.observed, "no answered read or cas"))
	}
	if p.Invariant != nil {
		add("invariant")
	}
	for _, name := range slices.Sorted(maps.Keys(p.Sometimes)) {
		add(fmt.Sprintf("sometimes %q", name))
	}
	for _, name := range slices.Sorted(maps.Keys(p.Eventually)) {
		add(fmt.Sprintf("eventually %q", name), unless(!c.metAtStart[name], "it holds at the start; see Recoverable"))
	}
	for _, name := range slices.Sorted(maps.Keys(p.Recoverable)) {
		add(fmt.Sprintf("recoverable %q", name))
	}
	return checked, vacuous
}

// warnings describes signs that the nodes are not connected as their author meant.
func (p *plan) warnings(c *coverage) (list []string) {
	var unknown, idle []string
	for _, id := range slices.Sorted(maps.Keys(c.addressed)) {
		if !p.has(id) {
			unknown = append(unknown, fmt.Sprint("N", id))
		}
	}
	if len(unknown) == 0 {
		return nil
	}
	list = append(list, fmt.Sprintf("messages to %s were lost, because the nodes are N1 to N%d",
		seqdiagram.Truncate(strings.Join(unknown, ", "), maxNote), p.Size))
	for id := 1; id <= p.Size; id++ {
		if !c.addressed[id] {
			idle = append(idle, fmt.Sprint("N", id))
		}
	}
	if len(idle) > 0 {
		list = append(list, "no message was sent to "+strings.Join(idle, ", "))
	}
	return list
}

// reached describes the events that happened in some run.
func (c *coverage) reached() (list []string) {
	const maxNames = 12
	var names []string
	for _, id := range slices.Sorted(maps.Keys(c.leaders)) {
		names = append(names, fmt.Sprint("N", id))
	}
	if len(names) > 0 {
		list = append(list, strings.Join(names, ", ")+" led")
	}
	if c.commit > 0 {
		list = append(list, fmt.Sprintf("index %d was committed", c.commit))
	}
	if n := len(c.answered); n > maxNames {
		list = append(list, fmt.Sprintf("%d calls were answered", n))
	} else if n > 0 {
		list = append(list, fmt.Sprintf("the calls %q were answered", slices.Sorted(maps.Keys(c.answered))))
	}
	return list
}
