package savedrun

import (
	"strings"

	"multipaxos/fuzz/runs"
)

// This file lets a replay match a run that an earlier release has saved under another name of its
// failure. A rule is an invariant that today's design relies on, and each now has a name of its
// own. Earlier releases reported a broken rule under the name of the check that finds it:
// FallsQuiet was Progress, and SlotOrder was Linearizability.

// withNamesOf returns a copy of a new recording, in which a rule has the name that saved gives it.
// Failure and Then are the first two violations of a run, each in the form "Property: detail".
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
