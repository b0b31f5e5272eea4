package tracetlc

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"testing"

	"github.com/stretchr/testify/require"

	"multipaxos/checker/model"
	"multipaxos/checker/predicate"
	"multipaxos/checker/tlc"
	"multipaxos/impl/paxos"
	"multipaxos/impl/trace"
	"multipaxos/internal/testutil/testenv"
)

// These tests give the reader of TLC's output one sign of trouble at a time, which TLC never does.

// fakeTLC installs a Java that prints the output and exits.
func fakeTLC(t *testing.T, output string, exitCode int) {
	dir := t.TempDir()
	script := fmt.Sprintf("#!/bin/sh\n[ $1 = -version ] && echo 'version \"25\"' && exit\nprintf %%s '%s'\nexit %d",
		output+framed(2186, "Finished"), exitCode)
	require.NoError(t, os.WriteFile(filepath.Join(dir, "java"), []byte(script), 0o755))
	t.Setenv("PATH", dir)
	t.Setenv(tlc.JarVariable, filepath.Join(dir, "java"))
}

func framed(code int, text string) string {
	return fmt.Sprintf("@!@!@STARTMSG %d:0 @!@!@\n%s\n@!@!@ENDMSG %[1]d @!@!@\n", code, text)
}

// reports returns the output of a complete search, in which Trace.tla prints the tuples.
func reports(states int, tuples ...string) (output string) {
	for _, tuple := range tuples {
		output += fmt.Sprintf("%q  FALSE\n", "<<"+tuple+">>")
	}
	return output + framed(2193, "No error") + framed(2199, fmt.Sprint(states, " distinct states found"))
}

// violatedAt returns the output for a violation in a segment, by the event before number at.
func violatedAt(segment, at int) string {
	return framed(2112, "Action property P is violated.") +
		framed(2217, fmt.Sprintf("1: <Step>\n/\\ segment = %d\n/\\ at = %d", segment, at))
}

// inPairs cuts an idleTrace into two segments.
var inPairs = Options{Dir: testenv.Path("spec"), Segment: 2}

func idleTrace() Source {
	events := []trace.Event{{Seq: 1, Action: trace.Fault}, {Seq: 2, Action: trace.Fault}, {Seq: 3, Action: trace.Fault},
		{Seq: 4, Action: trace.End}}
	return Events("idle", trace.Header{Nodes: []paxos.Address{1}, Quorum: 1, Machine: "kv"}, events)
}

// wrongInGo returns an idleTrace whose second event the Go validator rejects. It opens it after
// TLC.
func wrongInGo() Source {
	source, opened := idleTrace(), 0
	source.Open = func() (func() (trace.Event, error), error) {
		if opened++; opened == 1 {
			return idleTrace().Open()
		}
		return Events("idle", source.Header, []trace.Event{{Seq: 1, Action: trace.Fault}, {Seq: 2}}).Open()
	}
	return source
}

const firstPassed, secondPassed = `"passed", 1, 2`, `"passed", 2, 2`

func TestVerdictNeedsAReportOnEachSegment(t *testing.T) {
	judge := func(output string, exitCode int) ([]Verdict, error) {
		fakeTLC(t, output, exitCode)
		return Judge(t.Context(), []Source{idleTrace()}, inPairs)
	}
	good := reports(6, firstPassed, secondPassed)
	verdicts, err := judge(good, 0)
	require.NoError(t, err)
	require.Equal(t, []Verdict{{Name: "idle", Events: 4}}, verdicts)

	for output, exitCode := range map[string]int{
		good: 1, good + "<<" + firstPassed + "\n": 0, reports(4, firstPassed): 0,
		reports(5, firstPassed, secondPassed): 0,
		violatedAt(0, 1):                      13, violatedAt(3, 1): 13, violatedAt(1, 0): 13,
		good + framed(2114, "Deadlock"): 11,
	} {
		_, err := judge(output, exitCode)
		require.Error(t, err, output)
	}
	for _, tuple := range []string{`"passed", 0, 2`, `"passed", 1, "x"`, `"passed", 1, 2, 3`, `"wrong", 1, 2`,
		`"other", 1, 2, 3, "", "", "", ""`} {
		_, err := judge(reports(6, tuple, firstPassed, secondPassed), 0)
		require.ErrorContains(t, err, "malformed", tuple)
	}

	const second, fourth = `"wrong", 1, 1, 2, "disk", "", "", ""`, `"wrong", 2, 1, 4, "disk", "", "", ""`
	for output, want := range map[string]struct{ exitCode, seq int }{
		reports(5, second, secondPassed): {0, 2}, reports(5, firstPassed, fourth): {0, 4},
		reports(4, second, fourth): {0, 2}, violatedAt(1, 2): {13, 1}, violatedAt(2, 1): {13, 2},
	} {
		verdicts, err := judge(output, want.exitCode)
		require.NoError(t, err, output)
		require.False(t, verdicts[0].Passed(), output)
		require.NotContains(t, verdicts[0].String(), "each of")
		require.EqualValues(t, want.seq, verdicts[0].Seq, output)
	}
}

func TestVerdictsOfBothValidatorsMustAgree(t *testing.T) {
	rejects := func(seq int, conjunct string) string {
		return reports(5, fmt.Sprintf(`"wrong", 1, 1, %d, %q, "", "", ""`, seq, conjunct), secondPassed)
	}
	accepts := reports(6, firstPassed, secondPassed)
	for i, c := range []struct {
		source Source
		output string
		agree  bool
	}{
		{idleTrace(), accepts, true}, {wrongInGo(), rejects(2, "action"), true},
		{wrongInGo(), accepts, false}, {idleTrace(), rejects(2, "action"), false},
		{wrongInGo(), rejects(1, "action"), false}, {wrongInGo(), rejects(2, "disk"), false},
	} {
		fakeTLC(t, c.output, 0)
		_, err := Compare(t.Context(), []Source{c.source}, inPairs)
		require.Equal(t, c.agree, err == nil, "case %d: %v", i, err)
	}
}

func TestViolatedGoPredicateIsNoDisagreement(t *testing.T) {
	h, events := recordTrace(t, 1, 1, 1)
	predicate.All["TestNever"] = func([]*model.Node) error { return errors.New("never") }
	defer delete(predicate.All, "TestNever")
	fakeTLC(t, reports(len(events)+1, fmt.Sprint(`"passed", 1, `, len(events))), 0)
	verdicts, err := Compare(t.Context(), []Source{Events("run", h, events)},
		Options{Dir: inPairs.Dir, Segment: len(events)})
	require.NoError(t, err)
	require.False(t, verdicts[0].Passed())
	require.Contains(t, verdicts[0].String(), "VIOLATES TestNever")
}

func TestVerdictNeedsAReadableTrace(t *testing.T) {
	fakeTLC(t, reports(6, firstPassed, secondPassed), 0)
	broken := errors.New("broken")
	for fault := range 4 { // Each validator opens the trace, and then reads it.
		source, opened := idleTrace(), -1
		source.Open = func() (func() (trace.Event, error), error) {
			switch opened++; fault {
			case 2 * opened:
				return nil, broken
			case 2*opened + 1:
				return func() (trace.Event, error) { return trace.Event{}, broken }, nil
			}
			return idleTrace().Open()
		}
		_, err := Compare(t.Context(), []Source{source}, inPairs)
		require.ErrorIs(t, err, broken, fault)
	}
	o := inPairs
	o.Config = "none.cfg"
	_, err := Judge(t.Context(), []Source{idleTrace()}, o)
	require.ErrorIs(t, err, os.ErrNotExist)
}

func TestVerdictCoversEachSelectedEvent(t *testing.T) {
	for limits, want := range map[[2]uint64]int{{0, 0}: 4, {2, 0}: 3, {0, 3}: 3, {2, 2}: 1} {
		source := idleTrace()
		source.From, source.To = limits[0], limits[1]
		segments, err := inPairs.splitSource(source, 0, func(uint64) int { return 1 })
		require.NoError(t, err)
		require.Len(t, segments, want, limits)
		require.Equal(t, segments, slices.Concat(packModules(segments, 2)...))
	}
}

func TestVerdictDependsOnTheHeader(t *testing.T) {
	minority := idleTrace()
	minority.Header.Quorum = 0
	fakeTLC(t, "", 1)
	verdicts, err := Judge(t.Context(), []Source{minority}, inPairs)
	require.NoError(t, err)
	require.Equal(t, "header", verdicts[0].Conjunct)

	foreign := idleTrace()
	foreign.Header.Machine, foreign.Header.Version = "unknown", 12
	fakeTLC(t, reports(6, firstPassed, secondPassed), 0)
	verdicts, err = Compare(t.Context(), []Source{foreign}, inPairs)
	require.NoError(t, err)
	require.Contains(t, verdicts[0].String(), "TLC only")

	segments, err := inPairs.splitSource(foreign, 0, func(uint64) int { return 2 })
	require.NoError(t, err)
	m, err := inPairs.withDefaults().writeModel(t.TempDir(), segments)
	require.NoError(t, err)
	config, err := os.ReadFile(m.Config)
	require.NoError(t, err)
	require.Contains(t, string(config), overrides(foreign.Header))
}

// TLC stops at the first violated property, so the other traces need another run. This TLC finds a
// violation in the first segment of every run, with or without its name, so no trace may pass.
func TestVerdictOfOneTraceLeavesNoOtherUnchecked(t *testing.T) {
	const codeNamelessViolation, exitViolated = 2116, 13
	sources := []Source{idleTrace(), idleTrace()}
	for _, nameless := range []string{"", framed(codeNamelessViolation, "Temporal properties were violated.")} {
		fakeTLC(t, nameless+violatedAt(1, 2), exitViolated)
		verdicts, err := Judge(t.Context(), sources, inPairs)
		require.NoError(t, err)
		require.False(t, slices.ContainsFunc(verdicts, Verdict.Passed), verdicts)
	}
	fakeTLC(t, violatedAt(3, 2), exitViolated) // The second run has no such segment.
	_, err := Judge(t.Context(), sources, inPairs)
	require.Error(t, err)
}
