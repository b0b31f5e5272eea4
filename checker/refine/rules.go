package refine

import "slices"

// Rules returns the names of the invariants that today's design keeps in order to be safe, and that
// Validator.Dropped may therefore name. The other invariants are about harm: Agreement,
// ExecutedPrefixesAgree and ExactlyOnce.
func Rules() []string {
	names := []string{
		"AdmittedOnce", "AnswersAgree", "BallotsNeverFall", "DecidedChosen", "DecidedNeverChanges",
		"ExecutedAtOnce", "ExecutedIsStored", "ExecutedOnlyGrows", "MembersStay",
		"OneLeaderPerBallot", "OneValuePerBallot", "PromisesNeverFall", "ReadsSeeAll", "StagesAdvance", "TypeOK",
		"VotesWithAdmittedDisk",
	}
	for _, invariant := range argument {
		names = append(names, invariant.name)
	}
	return names
}

// unlessDropped returns the verdict of one check, or nil if its invariant is dropped.
func (v *Validator) unlessDropped(failed *Verdict) *Verdict {
	if failed != nil && slices.Contains(v.Dropped, failed.Conjunct) {
		return nil
	}
	return failed
}
