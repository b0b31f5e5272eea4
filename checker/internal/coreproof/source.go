package coreproof

import (
	"fmt"
	"slices"
)

// This file defines the parsed form of a proof file. parse.go reads the text.

// A Source is a parsed proof: a protocol, its invariant, and buggy variants that must break it.
type Source struct {
	File      string
	Sorts     []Symbol
	Scopes    map[string]int    // Scopes is the number of elements of each sort in a counterexample.
	Orders    map[string]string // Orders names, per sort, the relation by which elements are numbered.
	Constants []Symbol
	States    []Symbol // States lists all variables, including the history variables.
	History   []string // History names the history variables, on which no action depends.
	Defines   []Define
	Axioms    []Formula
	Init      Term
	Actions   []Action
	Conjuncts []Formula
	Goal      Formula   // Goal is the first of Goals.
	Goals     []Formula // Goals are the properties that the conjuncts imply.
	Variants  []Variant

	Abstracted []Symbol // Abstracted lists the specification's handlers that have no action here, and why.
}

// A Formula is a closed term. Needs names an obligation that fails without it, and is optional for
// an axiom or a guard.
type Formula struct {
	Name, Text string
	Needs      Place
	Uses       []string // Uses lists the conjuncts and earlier goals that imply a goal. Empty means all conjuncts.
	Term       Term
	Line       int
}

// A Define is a named abbreviation for a term.
type Define struct {
	Symbol
	Params []Symbol
	Term   Term
}

// An Action is a transition. It is enabled when all its guards hold.
type Action struct {
	Name, Text string
	Params     []Symbol
	Guards     []Formula
	Updates    []Update
	Line       int
}

// An Update assigns to a state variable at the given arguments.
type Update struct {
	State Symbol
	Args  []Term // Args may contain ?variables, which match any element.
	Term  Term
	Line  int
}

// A Place names an obligation: that Action preserves Conjunct or, if Action is "goal", that the
// goal named by Conjunct follows.
type Place struct {
	Action, Conjunct string
	Line             int
}

func (p Place) String() string { return p.Action + " " + p.Conjunct }

// goalStep is the Action of a Place that refers to a goal.
const goalStep = "goal"

// A Variant is the protocol with a bug. Breaks names the obligation that must then fail.
type Variant struct {
	Name, Text string
	Breaks     Place
	Conjuncts  []string    // Conjuncts are omitted from the invariant.
	Axioms     []string    // Axioms are omitted.
	Guards     [][2]string // Guards are omitted; each is an action and a guard.
	Updates    []ActionUpdate
	Line       int
}

// ActionUpdate replaces an action's update of the same state.
type ActionUpdate struct {
	Action string
	Update Update
}

// apply returns a copy of s with the variant's bug.
func (v Variant) apply(s *Source) *Source {
	changed := *s
	changed.Axioms = without(s.Axioms, func(name string) bool { return slices.Contains(v.Axioms, name) })
	changed.Conjuncts = without(s.Conjuncts, func(name string) bool { return slices.Contains(v.Conjuncts, name) })
	changed.Actions = slices.Clone(s.Actions)
	for i := range changed.Actions {
		v.edit(&changed.Actions[i])
	}
	return &changed
}

func (v Variant) edit(a *Action) {
	a.Guards = without(a.Guards, func(name string) bool { return slices.Contains(v.Guards, [2]string{a.Name, name}) })
	for _, u := range v.Updates {
		if u.Action != a.Name {
			continue
		}
		a.Updates = append(slices.DeleteFunc(slices.Clone(a.Updates), func(o Update) bool {
			return o.State.Name == u.Update.State.Name
		}), u.Update)
	}
}

func without(list []Formula, out func(name string) bool) []Formula {
	return slices.DeleteFunc(slices.Clone(list), func(f Formula) bool { return out(f.Name) })
}

// index returns the position of the formula with the given name, or -1.
func index(list []Formula, name string) int {
	return slices.IndexFunc(list, func(f Formula) bool { return f.Name == name })
}

func has(list []Formula, name string) bool { return index(list, name) >= 0 }

// actionIndex returns the position of the action with the given name, or -1.
func (s *Source) actionIndex(name string) int {
	return slices.IndexFunc(s.Actions, func(a Action) bool { return a.Name == name })
}

func (s *Source) String() string {
	return fmt.Sprintf("%s: %d actions, %d conjuncts, %d variants", s.File, len(s.Actions),
		len(s.Conjuncts), len(s.Variants))
}
