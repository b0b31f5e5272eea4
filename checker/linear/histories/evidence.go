package histories

import (
	"fmt"
	"slices"
	"strings"

	"multipaxos/checker/linear"
	"multipaxos/checker/linear/word"
)

// A system that acknowledges every write and then loses it has a linearizable history, as long as
// no response shows its state. If the test tried to read and never succeeded, it has not tested what
// it meant to, and must not pass.

// evidence says how much the responses of a history show of the state.
type evidence struct {
	reads        int  // attempts to read, successful or not
	observed     bool // some response depends on the state
	observedLate bool // one of them follows the call of the first write, or there is no write
}

func gatherEvidence(h *linear.History) (e evidence) {
	open := map[uint64]string{} // by client: the input of its latest call
	hasWritten := false
	for i := range h.Events {
		switch event := &h.Events[i]; event.Kind {
		case linear.Call:
			open[event.Client] = event.Input
			if isRead(event.Input) {
				e.reads++
			} else {
				hasWritten = true
			}
		case linear.Return:
			if showsState(open[event.Client], event.Output) {
				e.observed, e.observedLate = true, hasWritten
			}
		}
		if e.observedLate {
			return e // Nothing else matters.
		}
	}
	e.observedLate = e.observed && !hasWritten
	return e
}

func verbOf(input string) string {
	verb, _, _ := strings.Cut(strings.TrimPrefix(input, "["), " ")
	return verb
}

// isRead reports whether the input of a machine asks for the state.
func isRead(input string) bool {
	steps := []string{input}
	if strings.HasPrefix(input, "[") { // a transaction
		steps = word.Split(input)
	}
	return slices.ContainsFunc(steps, func(step string) bool {
		return slices.Contains([]string{"read", "get", "r", "dequeue"}, verbOf(step))
	})
}

// showsState reports whether a response depends on what earlier operations wrote.
func showsState(input, output string) bool {
	switch verbOf(input) {
	case "cas", "acquire", "release", "unset", "differs":
		return true
	case "write", "put", "w": // A version or the new value says nothing about earlier values.
		if !strings.HasPrefix(input, "[") {
			return strings.HasSuffix(input, " returning "+returnsOld)
		}
	}
	isAcknowledgment := output == "ok" || output == unknownOutcome || strings.HasSuffix(input, " version "+output)
	isTransfer := verbOf(input) == "transfer"
	return isRead(input) || !isAcknowledgment && !isTransfer
}

func (e evidence) applyTo(f *File, o Options) {
	const consequence = ", so a system that loses every write gives the same history"
	switch {
	case e.observedLate:
	case e.observed:
		f.caveat = "no read succeeded after the first write" + consequence
	case e.reads == 0:
		f.caveat = "no operation reads the state" + consequence
	case o.Partial:
		f.caveat = "no read succeeded" + consequence
	default:
		f.unobserved = fmt.Sprintf("no read succeeded in %s%s; retry reads until one does, or pass --partial",
			word.Count(e.reads, "attempt"), consequence)
	}
}
