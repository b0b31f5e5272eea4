package savedrun

import (
	"bytes"
	"fmt"
	"regexp"
)

// This file compares a replay with a run that was saved with an earlier version of the trace. A
// replay must normally reproduce the saved trace byte for byte, but a trace's header has its
// version. So the new trace is rewritten as the old version would have recorded it. If the two
// still differ, the protocol has changed since the run was saved.

// RolesChanged reports whether the run was saved with an earlier version of the protocol, and the
// same choices now give another run. The roles are the protocol's code, such as Leader and
// Acceptor. A rerun that was read from disk has no complete trace (recording), and counts as
// changed.
func (r Replayed) RolesChanged() bool {
	if r.Saved.TraceVersion >= r.Rerun.TraceVersion {
		return false
	}
	return r.Rerun.recording == nil || len(differences(r.Saved, r.Rerun.withTraceVersion(r.Saved.TraceVersion))) > 0
}

// textOfEnd matches the text of a trace's last event.
var textOfEnd = regexp.MustCompile(`"action":"End","text":".*","in_flight"`)

// withTraceVersion returns a copy of a new recording, with another version in its trace's header.
// A long trace is saved as a digest that covers the header, so events cannot be compared directly.
func (f *File) withTraceVersion(version int) *File {
	field := func(version int) []byte { return fmt.Appendf(nil, `"version":%d,`, version) }
	relabeled := *f
	relabeled.TraceVersion = version
	text := bytes.Replace(f.recording.trace, field(f.TraceVersion), field(version), 1)
	if version < 15 { // those versions did not record a panic in the last event
		text = textOfEnd.ReplaceAll(text, []byte(`"action":"End","in_flight"`))
	}
	relabeled.setTrace(text)
	return &relabeled
}
