package coreproof

import (
	"bytes"
	"context"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"multipaxos/internal/system/install"
	"multipaxos/internal/testutil/testenv"
)

// TestProof runs the real proof with z3, and shows that each action is enabled in some state.
func TestProof(t *testing.T) {
	testenv.InGroup(t, "proof")
	checkRealProof(t, Init, Step, Goal, Can)
}

// Omitting any conjunct, axiom or guard, or injecting any listed bug, must give a counterexample.
func TestMutantsOfProof(t *testing.T) {
	testenv.Need(t, testenv.Release)
	checkRealProof(t, kindDrop, kindVariant)
}

func checkRealProof(t *testing.T, kinds ...Kind) {
	testenv.NeedZ3(t)
	o := Options{Source: realProof}
	for _, kind := range kinds {
		o.Only = append(o.Only, string(kind))
	}
	var out bytes.Buffer
	require.Equal(t, OK, Check(t.Context(), &out, o), "%s", &out)
	require.NotContains(t, out.String(), "FAIL")
	require.Regexp(t, `\n\d+ of \d+ obligations proved, [1-9]\d* of \d+ counterexamples found`, out.String())
}

var times = regexp.MustCompile(` +\d+\.\d s`)

// The report for a small source must match the golden file, except for the times.
func TestReportMatchesGolden(t *testing.T) {
	testenv.NeedZ3(t)
	var out bytes.Buffer
	require.Equal(t, OK, Check(t.Context(), &out, Options{Source: lockProof, Workers: 2}), "%s", &out)
	text := times.ReplaceAllString(out.String(), " _ s")
	golden(t, filepath.Join("testdata", "lock.golden"), regexp.MustCompile(`z3 [0-9.]+`).ReplaceAllString(text, "z3 X"))
}

func TestQuietReportHasNoTable(t *testing.T) {
	testenv.NeedZ3(t)
	var out bytes.Buffer
	require.Equal(t, OK, Check(t.Context(), &out, Options{Source: lockProof, Quiet: true}), "%s", &out)
	require.Regexp(t, `^.*\nz3 .*\n\n7 of 7 obligations proved, 8 of 8 counterexamples found.*\n$`, out.String())
}

// A false claim is refuted with a counterexample.
func TestMutantsOfAClaimAreRefuted(t *testing.T) {
	testenv.Need(t, testenv.CI)
	testenv.NeedZ3(t)
	for _, c := range []struct{ old, new, want string }{
		{"guard Free free", "guard Free true", "FAIL step Acquire OneHolds: got sat, want unsat\n    boss"},
		{"(= (holds n) (= n boss))", "(holds n)", "FAIL init OneHolds: got sat, want unsat"},
		{"goal Exclusion \"Two processes never have the lock.\" (forall ((n Node) (m Node)) (or (= n m) (idle n) (idle m)))",
			"goal Exclusion \"x\" (not free)", "FAIL goal Exclusion: got sat, want unsat"},
		{"(forall ((n Node)) (not (above n n)))", "(not (= boss boss))", "FAIL can Acquire: got unsat, want sat"},
		{"without guard Acquire Free", "in Acquire set (free) false",
			"FAIL variant Barge Acquire OneHolds: got unsat, want sat"},
		{"needs Acquire OneHolds", "needs Release OneHolds",
			"FAIL drop FreeIsFree Release OneHolds: got unsat, want sat"},
	} {
		t.Run(c.want, func(t *testing.T) {
			require.Contains(t, lock(t), c.old)
			path := filepath.Join(t.TempDir(), "lock.proof")
			require.NoError(t, os.WriteFile(path, []byte(strings.Replace(lock(t), c.old, c.new, 1)), 0o644))
			var out bytes.Buffer
			require.Equal(t, Violation, Check(t.Context(), &out, Options{Source: path}), "%s", &out)
			require.Contains(t, out.String(), c.want)
		})
	}
}

// fakeZ3 replaces z3 by a shell script.
func fakeZ3(t *testing.T, script string) {
	dir := t.TempDir()
	text := "#!/bin/sh\nif [ \"$1\" = --version ]; then echo 'Z3 version 9.9.9 - 64 bit'; exit; fi\n" + script + "\n"
	require.NoError(t, os.WriteFile(filepath.Join(dir, "z3"), []byte(text), 0o755))
	t.Setenv("PATH", dir)
}

// A solver that gives up, crashes or prints garbage never yields a pass.
func TestBrokenSolverNeverPasses(t *testing.T) {
	for _, c := range []struct {
		name, script, want string
		outcome            Outcome
	}{
		{"unknown", "echo unknown", "FAIL step Acquire OneHolds: got unknown, want unsat", BadInput},
		{"timeout", "echo timeout", "FAIL step Acquire OneHolds: got timeout, want unsat", BadInput},
		{"hangs", "exec /bin/sleep 100", "FAIL step Acquire OneHolds: got timeout, want unsat", BadInput},
		{"sat", "echo sat", "FAIL step Acquire OneHolds: got sat, want unsat", Violation},
		{"always unsat", "echo unsat", "FAIL drop FreeIsFree Acquire OneHolds: got unsat, want sat", Violation},
		{"silent", "", `z3: unexpected output ""`, BadInput},
		{"garbage", "echo unsatisfiable", `unexpected output "unsatisfiable"`, BadInput},
		{"crash", "kill -SEGV $$", "(signal: segmentation fault", BadInput},
		{"crash after unsat", "echo unsat; kill -SEGV $$", `unexpected output "unsat" (signal`, BadInput},
		{"unsat with exit code", "echo unsat; exit 1", `unexpected output "unsat" (exit status 1)`, BadInput},
		{"unsat and sat", "echo unsat; echo sat", `unexpected output "unsat sat"`, BadInput},
		{"error, then unsat", `echo '(error "line 1")'; echo unsat`, `unexpected output "(error \"line 1\") unsat"`, BadInput},
		{"sat with error", `echo sat; echo '(error "line 1")'`, `unexpected output "sat (error \"line 1\")"`, BadInput},
		{"sat with exit code", "echo sat; exit 1", `unexpected output "sat" (exit status 1)`, BadInput},
		{"more after no model", "echo unsat; echo model is not available; echo sat", `available sat"`, BadInput},
		{"no end", "echo sat; while :; do echo xxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxx; done",
			"FAIL step Acquire OneHolds", BadInput},
	} {
		t.Run(c.name, func(t *testing.T) {
			fakeZ3(t, c.script)
			var out bytes.Buffer
			o := Options{Source: lockProof, Only: []string{"OneHolds"}, Workers: 4}
			if c.name == "hangs" || c.name == "no end" {
				o.Timeout = 20 * time.Millisecond
			}
			require.Equal(t, c.outcome, Check(t.Context(), &out, o), "%s", &out)
			require.Contains(t, out.String(), c.want)
		})
	}
}

// Each solver below proves the obligations only in a way that does not count.
func TestPartialAnswersProveNothing(t *testing.T) {
	const eachQuery = `while read -r line; do case $line in *check-sat*) echo unsat;; esac; done <"$4"`
	for script, want := range map[string]Outcome{
		"*together*) " + eachQuery:                OK, // the control
		"*together*) " + eachQuery + "; exit 1":   BadInput,
		"*together*) " + eachQuery + "; echo sat": BadInput,
		"*together*) echo unsat":                  BadInput,
		"*bounded*) echo unsat":                   BadInput,
		"*bounded*) echo sat":                     Violation,
	} {
		fakeZ3(t, "case ${4##*/} in "+script+";; *) echo timeout;; esac")
		var out bytes.Buffer
		got := Check(t.Context(), &out, Options{Source: lockProof, Only: []string{"step"}})
		require.Equal(t, want, got, "%s\n%s", script, &out)
	}
}

// The assertions of a proved query are contradictory, so they would prove any later one.
func TestQueriesOfABatchAreIndependent(t *testing.T) {
	testenv.NeedZ3(t)
	const proved = "(declare-sort S 0) (declare-const a S) (assert (distinct a a)) (check-sat)"
	r := &run{solver: solver{Z3: Z3{Path: "z3"}}, options: Options{}.withDefaults(), dir: t.TempDir()}
	require.False(t, r.prove(t.Context(), "assertions", []string{proved, "(check-sat)"}))
	require.True(t, r.prove(t.Context(), "declarations", []string{proved, proved, proved}))
}

// If a query cannot be written, z3 must not answer whatever is in its place.
func TestUnwrittenQueryProvesNothing(t *testing.T) {
	fakeZ3(t, "echo unsat")
	r := &run{
		solver:  solver{Z3: Z3{Path: "z3"}},
		options: Options{}.withDefaults(),
		dir:     filepath.Join(t.TempDir(), "none"),
	}
	require.False(t, r.prove(t.Context(), "query", []string{""}))
	require.False(t, r.solve(t.Context(), Obligation{Want: Unsat}).passed())
}

func TestUnknownIsRetriedWithOtherSeeds(t *testing.T) {
	for seed, want := range map[int]Outcome{attempts[len(attempts)-1].Seed: OK, 99: BadInput} {
		fakeZ3(t, fmt.Sprintf(`read -r line <"$4"; case $line in *"seed %d)") echo unsat;; *) echo unknown;; esac`, seed))
		t.Setenv("TLC_RESULTS", "")
		var out bytes.Buffer
		require.Equal(t, want, Check(t.Context(), &out, Options{Source: lockProof, Only: []string{"step"}}), "%s", &out)
	}
}

func TestNoSolver(t *testing.T) {
	for _, c := range []struct{ name, script, want string }{
		{"other program", "echo hello", `--version: unexpected output "hello"`},
		{"other name", "echo Z4 version 1", "unexpected output"},
		{"no version", "echo Z3 version", "unexpected output"},
		{"other word", "echo Z3 has failed", "unexpected output"},
		{"broken", "echo Z3 version 4.8; exit 3", "exit status 3"},
	} {
		t.Run(c.name, func(t *testing.T) {
			dir := t.TempDir()
			require.NoError(t, os.WriteFile(filepath.Join(dir, "z3"), []byte("#!/bin/sh\n"+c.script+"\n"), 0o755))
			t.Setenv("PATH", dir)
			var out bytes.Buffer
			require.Equal(t, BadInput, Check(t.Context(), &out, Options{Source: lockProof}))
			require.Contains(t, out.String(), c.want)
			require.Equal(t, 1, strings.Count(out.String(), "\n"), "one line: %s", &out)
		})
	}
	t.Run("missing", func(t *testing.T) {
		t.Setenv("PATH", t.TempDir())
		t.Setenv("HOME", t.TempDir()) // The user's cache may have the real programs.
		t.Setenv("XDG_CACHE_HOME", "")
		var out bytes.Buffer
		machine := install.Machine{For: "proof", Log: io.Discard, OSRelease: filepath.Join(t.TempDir(), "none")}
		o := Options{Source: lockProof, machine: &machine}
		require.Equal(t, BadInput, Check(t.Context(), &out, o))
		require.Equal(t, "error: z3: not found: install z3 4.8.12 or newer and put it on PATH\n", out.String())
	})
}

func TestBadInput(t *testing.T) {
	fakeZ3(t, "echo unsat")
	for want, o := range map[string]Options{
		"error: open none.proof":     {Source: "none.proof"},
		`"Nothing" is not an action`: {Source: lockProof, Only: []string{"Acquire", "Nothing"}},
		"not a directory":            {Source: lockProof, Keep: filepath.Join(lockProof, "below")},
	} {
		var out bytes.Buffer
		require.Equal(t, BadInput, Check(t.Context(), &out, o), want)
		require.Contains(t, out.String(), want)
	}
}

func TestCheckStopsWhenCancelled(t *testing.T) {
	begun := filepath.Join(t.TempDir(), "begun")
	fakeZ3(t, "echo >'"+begun+"'; exec /bin/sleep 100")
	ctx, cancel := context.WithCancel(t.Context())
	go func() {
		for !fileExists(begun) && ctx.Err() == nil {
			time.Sleep(time.Millisecond)
		}
		cancel()
	}()
	var out bytes.Buffer
	require.Equal(t, BadInput, Check(ctx, &out, Options{Source: lockProof}))
	require.Contains(t, out.String(), "error: context canceled")
}

func fileExists(path string) bool {
	_, err := os.Stat(path)
	return err == nil
}

// With Keep, each obligation gets its own file and its own z3 process.
func TestKeepLeavesQueryFiles(t *testing.T) {
	testenv.NeedZ3(t)
	dir := filepath.Join(t.TempDir(), "smt")
	var out bytes.Buffer
	require.Equal(t, OK, Check(t.Context(), &out, Options{Source: lockProof, Keep: dir, Show: true}), "%s", &out)
	s, err := ReadFile(lockProof)
	require.NoError(t, err)
	files, err := filepath.Glob(filepath.Join(dir, "*.smt2"))
	require.NoError(t, err)
	require.Len(t, files, len(s.Obligations()))
	require.Contains(t, out.String(), "holds'")
}

// A counterexample names its elements, and omits empty and unchanged values.
func TestCounterexampleFormat(t *testing.T) {
	s, err := ReadFile(lockProof)
	require.NoError(t, err)
	text, err := s.counterexample(`((Node.1 Node!val!1) (Node.2 Node!val!1) (boss Node!val!1)
		((holds Node.1) true) ((holds Node.2) true) (free false) ((|holds'| Node.1) false) (|free'| true))`)
	require.NoError(t, err)
	require.Equal(t, "boss          Node1\nholds         Node1\nholds'        \nfree'         true\n", text)
	for _, bad := range []string{"", "(", "((x))", `((x "y"))`} {
		_, err := s.counterexample(bad)
		require.ErrorContains(t, err, "the solver's values:1:", bad)
	}
}

// A solver that prints too much is cut off, instead of filling the memory until its timeout.
func TestSolverOutputIsLimited(t *testing.T) {
	fakeZ3(t, fmt.Sprintf("printf '%%%ds' x", 2*outputLimit))
	out, err := solver{Path: "z3"}.run(t.Context(), "query.smt2", time.Hour)
	require.Error(t, err)
	require.LessOrEqual(t, len(out), outputLimit)
}
