package blame

import (
	"slices"
	"strings"

	"multipaxos/checker/tracepage/suspect"
)

// This file finds the suspects of a panic in the protocol: the functions whose source a report
// shows. Unlike a wrong step, a panic comes with a stack, so little has to be guessed.

// maxFrames limits the functions of a stack whose source is shown. The fault may be a caller's,
// such as a nil receiver, but the outer frames only dispatch.
const maxFrames = 3

// suspectsOfPanic returns the innermost functions of the protocol on a stack, each with a mark on
// the line that was running, and the helpers of the innermost: the functions on whose results it
// relies.
func (s *Source) suspectsOfPanic(stack []suspect.Frame) (suspects []suspect.Suspect) {
	if s == nil {
		return nil
	}
	var leads []lead // where the search for helpers starts
	for _, frame := range stack {
		for _, f := range s.filter(func(f *function) bool { return f.contains(frame) }) {
			if len(leads) == maxFrames || slices.ContainsFunc(leads, func(l lead) bool { return l.function == f }) {
				continue
			}
			running := []int{frame.Line}
			l := lead{function: f, lines: running}
			excerpt := marked(f.Excerpt, nil, running) // as a call
			if isInnermost := len(leads) == 0; isInnermost {
				l.weight = 1                              // only this function gets helpers
				excerpt = marked(f.Excerpt, running, nil) // as the fault
			}
			leads = append(leads, l)
			suspects = append(suspects, suspect.Suspect{Go: []suspect.Excerpt{excerpt}})
		}
	}
	return s.withHelpers(suspects, leads)
}

// contains reports whether a frame is a call of f, of a closure in it, or of the body of one of its
// loops over an iterator.
func (f *function) contains(frame suspect.Frame) bool {
	rest, ok := strings.CutPrefix(frame.Function, f.Name)
	return ok && frame.File == f.File && (rest == "" || rest[0] == '.' || rest[0] == '-')
}
