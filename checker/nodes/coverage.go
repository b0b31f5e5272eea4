package nodes

import (
	"fmt"
	"maps"
	"slices"
	"strings"
)

// coverage records what has happened in some run. A rule whose events never happen holds
// vacuously, and the verdict must say so.
type coverage struct {
	taken         []bool // taken marks the elements of plan.actions that a node accepted.
	leaders       map[int]bool
	commit        uint64 // commit is the highest committed index that a node showed.
	terms         bool   // terms reports whether a log entry had a term.
	reads, writes bool   // reads and writes report whether such a call was answered.
	answered      map[string]bool
	met           map[string]bool // met holds the conditions of Sometimes that held.
}

func (p *plan) newCoverage() *coverage {
	return &coverage{taken: make([]bool, len(p.actions)), leaders: map[int]bool{}, answered: map[string]bool{},
		met: map[string]bool{}}
}

func (c *coverage) addStep(id int, s *Status, answers []answer) {
	if s.Leads {
		c.leaders[id] = true
	}
	if n := len(s.Log); n > 0 && s.Commit >= s.first() {
		c.commit = max(c.commit, min(s.Commit, s.first()+uint64(n)-1))
	}
	c.terms = c.terms || slices.ContainsFunc(s.Log, func(e Entry) bool { return e.Term != 0 })
	for _, a := range answers {
		c.answered[a.call] = true
	}
}

// addHistory notes which kinds of calls have been answered in a run.
func (c *coverage) addHistory(h *history) {
	c.reads, c.writes = c.reads || h.answeredRead, c.writes || h.answeredWrite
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
	maps.Copy(c.answered, o.answered)
	maps.Copy(c.met, o.met)
	c.commit, c.terms = max(c.commit, o.commit), c.terms || o.terms
	c.reads, c.writes = c.reads || o.reads, c.writes || o.writes
}

// checkTaken returns an error if no run took one of the actions that the search offered.
func (p *plan) checkTaken(c *coverage, random bool) error {
	var list []string
	for i, a := range p.actions {
		if c.taken[i] || a.source == fromOften && !random {
			continue
		}
		text := fmt.Sprintf("%q in %s", a, a.source)
		if a.source == fromMay && i > 0 && p.actions[i-1] == a {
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
	return fmt.Errorf("model %s: no verdict: no run took %s; %s", p.Name, strings.Join(slices.Compact(list), ", "),
		remedy)
}

// rules returns the rules that had something to check, and the built-in ones that did not.
func (p *plan) rules(c *coverage) (checked, vacuous []string) {
	add := func(name string, exercised bool, lack string) {
		if exercised {
			checked = append(checked, name)
		} else if lack != "" {
			vacuous = append(vacuous, name+" ("+lack+")")
		}
	}
	add("no panic or hang", true, "")
	add("election safety", len(c.leaders) > 0, "no leader")
	add("state machine safety", c.commit > 0, "no commit")
	if p.Raft {
		add("log matching as in Raft", c.terms, "no entry with a term")
	} else {
		add("log matching", c.terms, "no entry with a term")
	}
	add("no lost write", c.writes, "no acknowledged write")
	add("linearizability", c.reads, "no answered read")
	add("invariant", p.Invariant != nil, "")
	for _, name := range slices.Sorted(maps.Keys(p.Sometimes)) {
		add(fmt.Sprintf("sometimes %q", name), true, "")
	}
	for _, name := range slices.Sorted(maps.Keys(p.Eventually)) {
		add(fmt.Sprintf("eventually %q", name), true, "")
	}
	return checked, vacuous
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
