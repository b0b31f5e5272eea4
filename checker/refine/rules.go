package refine

import "slices"

// The validator checks two kinds of invariant. A violation of the first kind is harm: a client can
// suffer from it, whatever the design. The second kind are rules: today's design keeps them in
// order to avoid harm, but another design might be safe without them. Someone who changes the
// protocol may therefore drop a rule, so that it no longer fails a run.

// Rules returns the names of the invariants that a user may drop, by listing them in
// Validator.Dropped. The other invariants are about harm: Agreement, ExecutedPrefixesAgree and
// ExactlyOnce.
func Rules() []string {
	names := []string{
		"AdmittedOnce", "AnswersAgree", "BallotsNeverFall", "DecidedChosen", "DecidedNeverChanges",
		"ExecutedAtOnce", "ExecutedIsStored", "ExecutedOnlyGrows", "MembersStay",
		"OneLeaderPerBallot", "OneValuePerBallot", "PromisesNeverFall", "ReadsSeeAll", "StagesAdvance", "TypeOK",
		"VotesSurvive", "VotesWithAdmittedDisk",
	}
	for _, invariant := range argument { // the invariants that say why Paxos is safe
		names = append(names, invariant.name)
	}
	return names
}

// unlessDropped returns the verdict of one check, or nil if its invariant, named by Conjunct, is
// dropped.
func (v *Validator) unlessDropped(failed *Verdict) *Verdict {
	if failed != nil && slices.Contains(v.Dropped, failed.Conjunct) {
		return nil
	}
	return failed
}
