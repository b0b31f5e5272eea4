package triage

import (
	"crypto/sha256"
	"encoding/hex"
	"encoding/json"
	"fmt"
	"os"
	"reflect"
	"strings"

	"multipaxos/fuzz/savedrun"
	"multipaxos/impl/trace"
	"multipaxos/internal/text/shell"
)

// This file turns a saved failing run into a regression test. The user copies the run to
// RegressionDir, and go test ./fuzz then replays it and demands that it passes.
//
// A pass alone proves little, because a later change of the protocol may lead the same schedule
// past the bug. So the test also demands evidence that the run still comes to its wrong step. Where
// the saved trace cannot give that evidence, the user gives it, in a small file called a
// confirmation.

const (
	// RegressionDir holds the runs that go test ./fuzz replays.
	RegressionDir = "fuzz/testdata/regressions"

	// ConfirmedSuffix follows the name of a run in the name of its confirmation.
	ConfirmedSuffix = ".confirmed"

	digestLength = 16 // of a confirmation, in hexadecimal digits
)

// RegressionAdvice returns the lines of a report that say how to keep a run as a test.
func RegressionAdvice(path string) string {
	return fmt.Sprintf("keep it as a regression test with\n  cp %s %s/\n", shell.Quote(path), RegressionDir)
}

// CheckRegression returns nil if a run that once failed now passes, and still tests its bug.
//
// The saved events show that the run tests its bug if the replay repeats them up to the wrong step.
// But a stuck call has no wrong step, a long run lacks its later events, and a fix may itself
// change earlier events. The saved events then prove nothing. So the user puts the bug back once,
// sees the run fail, and stores the digest of the passing run as a confirmation, which holds until
// the run changes.
func CheckRegression(path string) error {
	saved, rerun, err := readAndRerun(path)
	if err != nil {
		return err
	}
	if rerun.Failure != "" {
		return fmt.Errorf("%s fails:\n%s%s", path, rerun.Verdicts, Code(rerun))
	}
	var whole strings.Builder // rerun.Trace may be truncated
	if _, err := rerun.Run.Do(&whole); err != nil {
		return err
	}
	doubt := doubtAboutReplay(saved, whole.String())
	if doubt == "" {
		return nil
	}
	digest := rerun.TraceSHA256[:digestLength]
	if text, err := os.ReadFile(path + ConfirmedSuffix); err == nil {
		confirmed := strings.TrimSpace(string(text))
		if confirmed == digest || isEarlierDigest(confirmed, whole.String()) {
			return nil
		}
		doubt = "the run has changed since it was confirmed"
	}
	return fmt.Errorf("%s: no verdict: the run passes, but may no longer reach its bug: %s\n"+
		"Put the bug back, and run this test. If the run still passes, replace it with a new failing run.\n"+
		"If the run fails, restore the fix, and confirm the run with\n  echo %s > %s",
		path, doubt, digest, shell.Quote(path+ConfirmedSuffix))
}

// doubtAboutReplay returns "" if the replay has come to the saved wrong step, in the same state and
// with the same input, and has acted differently there. Otherwise it returns the reason for doubt.
func doubtAboutReplay(saved *savedrun.File, newTrace string) string {
	wrong := saved.WrongStep.Event // also its line in the trace, whose line 0 is the header
	savedEvents := strings.Split(strings.TrimSpace(saved.Trace), "\n")
	if wrong == 0 || wrong >= len(savedEvents) {
		return "the file does not record a wrong step"
	}
	newEvents := strings.Split(strings.TrimSpace(newTrace), "\n")
	differs := min(firstDifferentEvent(saved.Trace, newTrace), len(newEvents))
	if differs < wrong || wrong >= len(newEvents) || !haveSameCause(savedEvents[wrong], newEvents[wrong]) {
		return fmt.Sprintf("event %d differs from the saved one, and the wrong step was event %d", differs, wrong)
	}
	if differs > wrong {
		return fmt.Sprintf("the wrong step at event %d is unchanged, but no check rejects it any more", wrong)
	}
	return ""
}

// haveSameCause compares two events of a trace without their effects, which a fix changes.
func haveSameCause(a, b string) bool {
	var x, y struct{ Node, Action, Message, Timer, Command, Member, Read any }
	return json.Unmarshal([]byte(a), &x) == nil && json.Unmarshal([]byte(b), &y) == nil && reflect.DeepEqual(x, y)
}

// firstConfirmedVersion is the oldest version of the trace for which a confirmation can exist.
const firstConfirmedVersion = 14

// isEarlierDigest reports whether confirmed is the digest that a trace would have had under an
// earlier version of the format. The digest covers the header, which has that version.
func isEarlierDigest(confirmed, newTrace string) bool {
	for version := firstConfirmedVersion; version < trace.Version; version++ {
		if digestAs(version, newTrace) == confirmed {
			return true
		}
	}
	return false
}

// digestAs returns the digest that a current trace would have with another version in its header.
func digestAs(version int, text string) string {
	field := func(version int) string { return fmt.Sprintf(`"version":%d,`, version) }
	sum := sha256.Sum256([]byte(strings.Replace(text, field(trace.Version), field(version), 1)))
	return hex.EncodeToString(sum[:])[:digestLength]
}
