package savedrun

import (
	"strings"

	"multipaxos/fuzz/runs"
)

// This file compares a replay with a run that was saved before harm and rules had separate names.
// A rule then had the name of its check: FallsQuiet was Progress, and SlotOrder was
// Linearizability.

// withNamesOf returns a copy of a new recording, in which a rule has the name that saved gives it.
func (f *File) withNamesOf(saved *File) *File {
	renamed := *f
	for failure, was := range map[*string]string{&renamed.Failure: saved.Failure, &renamed.Then: saved.Then} {
		property, detail, _ := strings.Cut(*failure, ":")
		if check := runs.CheckOf(property); strings.HasPrefix(was, check+":") {
			*failure = check + ":" + detail
		}
	}
	return &renamed
}
