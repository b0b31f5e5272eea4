// Package rules gives each rule of the protocol one ID. The project shows that a rule is needed by
// removing it, in up to three places: from the code (a mutant), from the TLA+ specification (a
// model) and from the proof (a variant). Each place has its own names. The ID is that of the mutant
// in fuzz/zoo/bugs, if there is one, and this package maps it to the other names.
//
// The places may remove a rule in different ways: the mutant lowest-vote keeps the lowest vote, and
// its variant AdoptLastVote the last one. The mutants S1, S2 and S3 break two rules each, so their
// variants may appear twice. The grouping is model-labelled, that is, made by a language model. A
// test checks that the names exist and that none is missing, but not that they belong together.
package rules

import (
	"slices"
	"strings"
)

// A Rule lists the places that show what breaks without it.
type Rule struct {
	ID       string
	Models   []string // models of spec/models.json
	Variants []string // variants of spec/proof/MultiPaxos.proof
}

// All lists the rules that have a model or a variant.
var All = []Rule{
	rule("B", "flaw-b", "AcknowledgeOtherBallot"),
	rule("C", "flaw-c dropped-preempts", ""),
	rule("D", "flaw-d", ""),
	rule("L1", "flaw-l1 live-L1", ""),
	rule("L2", "flaw-l2 live-L2", ""),
	rule("L4", "flaw-l4 live-L4 live-L4-slot", ""),
	rule("L5", "flaw-l5", ""),
	rule("L6", "flaw-l6 live-L6", ""),
	rule("L7", "flaw-l7 live-L7", ""),
	rule("L8", "flaw-l8", ""),
	rule("L9", "flaw-l9", ""),
	rule("L10", "flaw-l10", ""),
	rule("Returns", "flaw-returns", "SharedBallots BallotsChangeHands"),
	rule("S1", "flaw-s1", "AdoptAnyBallot"),
	rule("S2", "flaw-s2", "PromiseNotDurable VoteNotDurable"),
	rule("S3", "flaw-s3", "ReuseBallot BallotNotDurable"),
	rule("S4", "flaw-s4", ""),
	rule("S5", "flaw-s5", ""),
	rule("accept-below-promise", "", "AcceptBelowPromise"),
	rule("accept-too-far", "flaw-ahead", "AcceptTooFar"),
	rule("ballot-unwritten", "", "BallotNotDurable"),
	rule("change-at-once", "flaw-atonce", "ChangeAtOnce"),
	rule("command-over-decided", "", "ProposeExecuted"),
	rule("executed-twice", "flaw-twice log-twice", ""),
	rule("executes-holes", "flaw-order", "SkipSlot"),
	rule("forgotten", "", "PromiseDiscarded"),
	rule("heartbeat-resets-route", "live-one-way-returns live-deaf-returns", ""),
	rule("leads-on", "flaw-goeson", "LeadOn"),
	rule("left", "live-left-members", ""),
	rule("lowest-vote", "flaw-lowest", "AdoptLastVote"),
	rule("overrules", "flaw-overrules", ""),
	rule("own-decision-lost", "live-alone-decision", ""),
	rule("promise-any-ballot", "", "AdoptAnyBallot"),
	rule("promise-falls", "", "PromiseBelowPromise"),
	rule("promise-unwritten", "flaw-promise paxos-forgets", "PromiseNotDurable"),
	rule("quorum-half", "flaw-half log-quorum", "QuorumsMayMiss"),
	rule("quorum-of-now", "flaw-nextonly", "AdoptSlotOnly"),
	rule("read-again", "reads-again", "ReuseReadID"),
	rule("read-ahead-late", "reads-ahead-late", ""),
	rule("read-anybody", "reads-anybody", ""),
	rule("read-behind", "reads-behind", "ReadBeforeCatchUp"),
	rule("read-disk", "reads-disk", ""),
	rule("read-earlier", "reads-earlier", ""),
	rule("read-forgotten", "reads-forgotten", "ToldIgnoresDiscarded"),
	rule("read-nobody", "reads-nobody log-stale", ""),
	rule("read-recedes", "live-read-recedes", ""),
	rule("relay-ignores-gap", "live-relay-idle", ""),
	rule("remembers", "flaw-remembers", ""),
	rule("sessions-run-again", "", "ReopenSession"),
	rule("stays-silent", "live-silent-stays", ""),
	rule("too-few-votes", "flaw-nobodyleft", ""),
	rule("unknown-member", "live-missed-contacts", ""),
	rule("vote-unwritten", "", "VoteNotDurable"),
	rule("votes-ignored", "flaw-ignored paxos-ignored", "AdoptNothing"),
	rule("votes-of-lost-disk", "flaw-anydisk", ""),

	// These have no mutant.
	rule("asks-once", "live-read-once", ""),
	rule("decides-early", "paxos-minority", "DecideWithoutMajority"),
	rule("own-membership", "flaw-view", ""),
	rule("proposal-replaced", "", "TwoValuesPerBallot"),
	rule("session-dropped", "", "DropSession"),
}

func rule(id, models, variants string) Rule {
	return Rule{id, strings.Fields(models), strings.Fields(variants)}
}

// Find returns the rule with the given ID, or the zero Rule.
func Find(id string) Rule {
	return first(func(r Rule) bool { return r.ID == id })
}

// OfModel returns the rule that a model removes, or the zero Rule.
func OfModel(name string) Rule {
	return first(func(r Rule) bool { return slices.Contains(r.Models, name) })
}

func first(matches func(Rule) bool) Rule {
	if i := slices.IndexFunc(All, matches); i >= 0 {
		return All[i]
	}
	return Rule{}
}
