package model

import (
	"fmt"
	"regexp"
	"slices"
	"strings"
)

// Predicates holds your own invariants, by name. A predicate returns an error that describes the
// violation, or nil. For example:
//
//	"FewSlots": func(nodes []*Node) error {
//		for _, n := range nodes {
//			if n.Replica.Slot > 3 {
//				return fmt.Errorf("N%d is at slot %d", n.Self, n.Replica.Slot)
//			}
//		}
//		return nil
//	},
//
// The trace validator calls each predicate after every step of a node, so "check trace", the demo
// and the fuzzer all check it. TLC and [Search] do not.
//
// A predicate gets all nodes of the run. A role that a node does not play has its zero value, and a
// crashed node keeps its last state until it restarts. The fields Out, Answers and Machine are
// empty. Runs are checked concurrently, so a predicate must not change the nodes or keep any state.
var Predicates = map[string]func(nodes []*Node) error{
	// Add your predicates here.
}

// shippedInvariants names the rows of the tables in invariants.go. The trace validator does not
// read those tables, so add a name only after deciding how package refine checks the invariant.
var shippedInvariants = strings.Fields(`
	TypeOK Agreement DecidedChosen OneValuePerBallot OneLeaderPerBallot ExecutedPrefixesAgree ExactlyOnce
	AnswersAgree DecidedIsLogged ExecutedIsStored ExecutedAtOnce AdmittedOnce VotesWithAdmittedDisk
	NothingDecided NobodyPreempted NothingAdoptedAgain NoGapFilled NothingAnswered NothingDecidedTwice
	NothingForgotten NobodyWelcomed NothingFounded NobodyAdmitted NoChangeCounts NobodyLearns NothingOvertaken
	NothingRead PromisesNeverFall BallotsNeverFall DecidedNeverChanges ExecutedOnlyGrows MembersStay StagesAdvance`)

var (
	errAddedInvariant = findAddedInvariant()
	predicateName     = regexp.MustCompile(`^[A-Z]\w*$`)
)

// findAddedInvariant returns an error if a table of invariants.go has a row that is not shipped.
func findAddedInvariant() error {
	var names []string
	for _, i := range invariants {
		names = append(names, i.name)
	}
	for _, i := range stepInvariants {
		names = append(names, i.name)
	}
	for i, name := range names {
		if !slices.Contains(shippedInvariants, name) || slices.Contains(names[:i], name) {
			return fmt.Errorf("checker/model/invariants.go: the added invariant %s would be checked on no run; "+
				"move it to Predicates in checker/model/predicates.go", name)
		}
	}
	return nil
}

// ValidatePredicates returns an error if an invariant was added where the trace validator would
// ignore it, or if a report could mistake a predicate's name for another check.
func ValidatePredicates() error {
	for name := range Predicates {
		if !predicateName.MatchString(name) || slices.Contains(shippedInvariants, name) {
			return fmt.Errorf("checker/model/predicates.go: the name %q must match %v, and differ from the names "+
				"of the shipped invariants", name, predicateName)
		}
	}
	return errAddedInvariant
}
