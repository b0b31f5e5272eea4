// Package predicate holds the invariants that a user adds in Go.
package predicate

import (
	"fmt"
	"maps"
	"regexp"
	"slices"
	"strings"

	"multipaxos/checker/model"
	"multipaxos/checker/tlc/property"
)

// All holds your own invariants, by name. A predicate returns an error that describes the
// violation, or nil. For example:
//
//	"FewSlots": func(nodes []*model.Node) error {
//		for _, n := range nodes {
//			if n.Replica.Slot > 3 {
//				return fmt.Errorf("N%d is at slot %d", n.Self, n.Replica.Slot)
//			}
//		}
//		return nil
//	},
//
// The trace validator calls each predicate after every step of a node, so "check trace", the demo
// and the fuzzer all check it. TLC and "check dev model" do not.
//
// A predicate gets all nodes of the run. A role that a node does not play has its zero value, and a
// crashed node keeps its last state until it restarts. The fields Out, Answers and Machine are
// empty. Runs are checked concurrently, so a predicate must not change the nodes or keep any state.
var All = map[string]func(nodes []*model.Node) error{
	// Add your predicates here.
}

// shippedInvariants names the rows of the tables in checker/model/invariants.go. The trace
// validator does not read those tables, but has checks of its own, in package refine. So add a name
// only after deciding how that package checks it.
var shippedInvariants = strings.Fields(`
	TypeOK Agreement DecidedChosen OneValuePerBallot OneLeaderPerBallot ExecutedPrefixesAgree ExactlyOnce
	AnswersAgree DecidedIsLogged ExecutedIsStored ExecutedAtOnce AdmittedOnce VotesWithAdmittedDisk
	NothingDecided NobodyPreempted NothingAdoptedAgain NoGapFilled NothingAnswered NothingDecidedTwice
	NothingForgotten NobodyWelcomed NothingFounded NobodyAdmitted NoChangeCounts NobodyLearns NothingOvertaken
	NothingRead PromisesNeverFall BallotsNeverFall DecidedNeverChanges ExecutedOnlyGrows MembersStay StagesAdvance`)

var validName = regexp.MustCompile(`^[A-Z]\w*$`)

// Validate returns an error if an invariant was added where the trace validator would ignore it,
// or if a report could mistake a predicate's name for another check.
func Validate() error {
	const file = "checker/predicate/predicates.go"
	for name := range All {
		if !validName.MatchString(name) || slices.Contains(shippedInvariants, name) {
			return fmt.Errorf("%s: the name %q must match %v, and differ from the names of the shipped invariants",
				file, name, validName)
		}
	}
	inModel := model.InvariantNames()
	for i, name := range inModel {
		if !slices.Contains(shippedInvariants, name) || slices.Contains(inModel[:i], name) {
			return fmt.Errorf("checker/model/invariants.go: the added invariant %s would be checked on no run; "+
				"move it to %s", name, file)
		}
	}
	return nil
}

// Unevaluated returns a line for each property that a user has added to the TLA+ specification in
// dir, and that has no predicate of the same name.
func Unevaluated(dir string) string {
	return property.Unevaluated(dir, slices.Collect(maps.Keys(All))...)
}
