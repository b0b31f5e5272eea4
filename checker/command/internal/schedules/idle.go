package schedules

import (
	"fmt"
	"os"
	"regexp"
	"strconv"
	"strings"

	"multipaxos/checker/command/internal/console"
	"multipaxos/checker/command/internal/filekind"
	"multipaxos/fuzz/runs"
	"multipaxos/impl/sim"
	"multipaxos/internal/text/textfile"
)

// noteIdleActs prints a note for each act of a hand-written schedule that does nothing. Such acts
// are valid, and searches generate many of them.
func noteIdleActs(path string, s runs.Run) error {
	if !filekind.IsFile(path) { // a pipe cannot be read again
		return nil
	}
	text, err := textfile.Read(path)
	if err != nil || isGenerated(text, s) {
		return err
	}
	w := &actWatcher{schedule: s, idle: map[int]string{}}
	s.SkipValidation, s.SkipLinearizability = true, true
	if _, err := s.Trial(w, runs.Budget).Do(nil); err != nil {
		return err
	}

	noted := false
	for i, line := range strings.Split(text, "\n") {
		position, _ := strconv.Atoi(append(strings.Fields(line), "")[0]) // only acts begin with a number
		if reason := w.idle[position]; reason != "" {
			fmt.Fprintf(os.Stderr, "%s:%d: note: %q has no effect: %s\n", path, i+1, s.Acts[position-1], reason)
			noted = true
		}
	}
	if noted {
		fmt.Fprintf(os.Stderr, "%s: note: a scenario is easier to write by hand; see '%s play'\n", path,
			console.Program())
	}
	return nil
}

// maxHandWrittenActs is the number of acts that someone might write without a single comment.
const maxHandWrittenActs = 20

// eventComment matches the comments of runs.Explain.
var eventComment = regexp.MustCompile(`(?m) +# (#\d+ .*|N\d+'s timer .*|client \d+ at N\d+|N\d+ starts)$`)

// isGenerated reports whether a schedule looks like a program's output: it has exactly that layout,
// and either generated comments or many acts. The format does not say who wrote a file.
func isGenerated(text string, s runs.Run) bool {
	bare := eventComment.ReplaceAllString(text, "")
	return bare == s.String() && (bare != text || s.Size() > maxHandWrittenActs)
}

// An actWatcher is a sim.Scheduler that follows a schedule, and records why acts did nothing.
type actWatcher struct {
	schedule runs.Run
	done     int            // the position of the last act, from 1
	cut      int            // the number of links that were cut before that act
	leaders  string         // the result of describeLeaders before that act
	idle     map[int]string // reasons by position
}

func (w *actWatcher) Next(v sim.View) (sim.Act, bool) {
	acts := w.schedule.Acts
	if w.done > 0 {
		w.idle[w.done] = w.whyIdle(v, acts[w.done-1])
	}
	if w.done == len(acts) {
		v.Stop()
		return sim.Act{}, false
	}
	w.cut, w.leaders = countCutLinks(v), describeLeaders(v)
	w.done++
	return acts[w.done-1], true
}

// whyIdle says why the last act did nothing, or returns "".
func (w *actWatcher) whyIdle(v sim.View, a sim.Act) string {
	endsFaults := w.done == len(w.schedule.Acts) && w.schedule.Probe == nil
	switch {
	case v.Impossible():
		return whyImpossible(a.Kind)
	case a.Kind == sim.Campaign && w.leaders == describeLeaders(v):
		return "the node leads or campaigns already, or may not start a ballot now"
	case a.Kind == sim.Mend && w.cut == 0:
		return "no link is cut"
	case a.Kind == sim.Partition && w.cut == countCutLinks(v):
		return "these links are already cut"
	case a.Kind == sim.Partition && endsFaults:
		return "faults end with the last act, so add a later one, such as mend"
	case a.Kind == sim.Skew && endsFaults:
		return "faults end with the last act, so add a later one"
	}
	return ""
}

func whyImpossible(kind sim.ActKind) string {
	switch kind {
	case sim.Deliver, sim.Drop, sim.Duplicate, sim.Delay:
		return "no message is in flight between nodes"
	case sim.CrashBeforeWrites, sim.CrashAfterWrites:
		return "it crashes a node within a step, but the event causes no step"
	case sim.Partition:
		return "its first number must select some nodes but not all: add 1 for N1, 2 for N2, 4 for N3, and so on"
	case sim.Kill:
		return "no node is running"
	case sim.Restart:
		return "no node is waiting to restart"
	case sim.Retry, sim.Abandon:
		return "no client is waiting"
	case sim.Campaign:
		return "the node is down or has no vote"
	case sim.Return:
		return "no node has an earlier disk to which it can safely return"
	case sim.Wipe, sim.Remove:
		return "the cluster cannot spare the node at this point"
	}
	return "no such event is pending"
}

// describeLeaders describes all that a campaign can change.
func describeLeaders(v sim.View) (text string) {
	for _, a := range v.Members() {
		if n := v.Node(a); n != nil && n.Leader != nil {
			text += fmt.Sprintln(n.Replica.Leader, n.Leader.BallotNum, n.Leader.Scout != nil)
		}
	}
	return text
}

func countCutLinks(v sim.View) (n int) {
	members := v.Members()
	for _, from := range members {
		for _, to := range members {
			if v.Cut(from, to) {
				n++
			}
		}
	}
	return n
}
