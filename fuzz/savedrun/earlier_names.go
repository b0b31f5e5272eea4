package savedrun

import (
	"strings"

	"multipaxos/fuzz/runs"
)

// This file lets a replay match a run that an earlier release has saved under another name of its
// failure. Today a broken rule of the design has a name of its own, apart from the harm that
// clients can suffer. Before that, a rule had the name of the check that reports it: FallsQuiet was
// Progress, and SlotOrder was Linearizability.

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
