package proof

import (
	"fmt"
	"slices"
)

// Source is a proof: a protocol, its invariant, and mistakes that must break the proof.
type Source struct {
	File      string
	Sorts     []Symbol
	Scopes    map[string]int    // elements of each sort in a counterexample
	Orders    map[string]string // a relation in whose order they are numbered
	Constants []Symbol
	States    []Symbol // all variables, including the history variables
	History   []string // the names of the history variables, on which no action depends
	Defines   []Define
	Axioms    []Formula
	Init      Term
	Actions   []Action
	Conjuncts []Formula
	Goal      Formula   // the first of Goals
	Goals     []Formula // the properties that the conjuncts imply
	Variants  []Variant

	Abstracted []Symbol // handlers of the specification that are no actions here, and why
}

// Formula is a closed term, and an obligation that fails without it. An axiom or a guard may lack
// the latter.
type Formula struct {
	Name, Text string
	Needs      Place
	Uses       []string // for a goal, the conjuncts and earlier goals that imply it; empty means all conjuncts
	Term       Term
	Line       int
}

// Define is an abbreviation.
type Define struct {
	Symbol
	Params []Symbol
	Term   Term
}

// Action is a step: it may happen when all guards hold.
type Action struct {
	Name, Text string
	Params     []Symbol
	Guards     []Formula
	Updates    []Update
	Line       int
}

// Update sets a state for the given arguments.
type Update struct {
	State Symbol
	Args  []Term // a ?variable is any element
	Term  Term
	Line  int
}

// Place names an obligation: an action preserves a conjunct, or, for the action "goal", the goal
// follows.
type Place struct {
	Action, Conjunct string
	Line             int
}

func (p Place) String() string { return p.Action + " " + p.Conjunct }

// goalStep is the action of the obligation that the invariant implies the goal.
const goalStep = "goal"

// Variant is the protocol with a mistake in it, and the obligation that then fails.
type Variant struct {
	Name, Text string
	Breaks     Place
	Conjuncts  []string    // left out
	Axioms     []string    // left out
	Guards     [][2]string // left out: action and guard
	Updates    []ActionUpdate
	Line       int
}

// ActionUpdate replaces an action's update of the same state.
type ActionUpdate struct {
	Action string
	Update Update
}

// apply returns the proof with the mistake in it.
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

// named returns the formula with the given name, if the list has one.
func named(list []Formula, name string) (Formula, bool) {
	i := slices.IndexFunc(list, func(f Formula) bool { return f.Name == name })
	if i < 0 {
		return Formula{}, false
	}
	return list[i], true
}

// guards are the guards of all actions.
func (s *Source) guards() (list []Formula) {
	for _, a := range s.Actions {
		list = append(list, a.Guards...)
	}
	return list
}

func (s *Source) String() string {
	return fmt.Sprintf("%s: %d actions, %d conjuncts, %d variants", s.File, len(s.Actions),
		len(s.Conjuncts), len(s.Variants))
}
