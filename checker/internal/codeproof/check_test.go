package codeproof

import (
	"bytes"
	"context"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"testing/fstest"

	"github.com/stretchr/testify/require"

	"multipaxos/checker/internal/coreproof"
	"multipaxos/internal/testutil/testenv"
)

// rightCode satisfies the theorems of smallProject.
const rightCode = "func first(n int8) int8 { return n }\nfunc second(n int8) int8 { return max(n, 0) }\n"

// smallProject returns the options for a project with the given code.
func smallProject(t *testing.T, code string) Options {
	testenv.NeedZ3(t)
	files := fstest.MapFS{
		pinFile:         {},
		"small/code.go": {Data: []byte("package small\n" + code)},
		"small/proof_trusted_main_test.go": {Data: []byte(`package small
//proof:terminates

//proof:theorem
func proveFirst(n int8) { m := first(n); holds("first rule", m == n && m <= 127) }

//proof:theorem
func proveSecond(n int8) { split(n > 0, "yes", "no"); m := second(n); holds("second rule", m >= 0) }`)},
	}
	for _, name := range sharedFiles {
		data, err := os.ReadFile(filepath.Join(root, Protocol, name))
		require.NoError(t, err)
		files[Protocol+"/"+name] = &fstest.MapFile{Data: data}
	}
	o := Options{Root: t.TempDir(), Package: "small"}
	require.NoError(t, os.CopyFS(o.Root, files))
	return o
}

func requireOutcome(t *testing.T, o Options, want coreproof.Outcome, pattern string) {
	t.Helper()
	var out bytes.Buffer
	require.Equal(t, want, Check(t.Context(), &out, o), "%s", &out)
	require.Regexp(t, pattern, out.String())
}

// Whichever stage objects to the code, its objection is the verdict.
func TestVerdicts(t *testing.T) {
	for _, c := range []struct {
		old, new, only string
		want           coreproof.Outcome
		pattern        string
	}{
		{"", "", "", coreproof.OK, `obligations\nFirst +1 +1\nSecond +2 +2\n\n3 obligations .*\nfunctions: 2 proved`},
		{"max(n, 0)", "n", "", coreproof.Violation,
			`(?s)second rule.*Second \(no\).*requires m >= 0\n  and fails with:\n    m = -\d+\n.*again: make proof\n$`},
		{"max(n, 0)", "n", "Second", coreproof.Violation, "second rule"},
		{"max(n, 0)", "n", "First", coreproof.OK, `\n1 obligations .*\n$`},
		{"", "", "Third", coreproof.BadInput, `no theorem "Third"`},
		{"return max", "for n == 7 {}; return max", "", coreproof.BadInput, "(?s)A loop must end.*proof:ends"},
		{"return max", "go first(n); return max", "", coreproof.BadInput, "does not support go"},
		{"return max", "return maximum", "", coreproof.BadInput, "undefined: maximum"},
		{"func first", "func third(p *int) { *p++ }\nfunc first", "", coreproof.BadInput, "third may change the state"},
	} {
		o := smallProject(t, strings.Replace(rightCode, c.old, c.new, 1))
		o.Only = strings.Fields(c.only)
		requireOutcome(t, o, c.want, c.pattern)
	}
}

func TestQuietProofShowsFailuresAndNoTable(t *testing.T) {
	o := smallProject(t, rightCode)
	o.Quiet = true
	requireOutcome(t, o, coreproof.OK, `\nz3 \S+\n\n3 obligations`)

	o = smallProject(t, strings.Replace(rightCode, "max(n, 0)", "n", 1))
	o.Quiet = true
	requireOutcome(t, o, coreproof.Violation, "second rule")
}

func TestFailureOfTheEnvironmentIsNoVerdict(t *testing.T) {
	o := smallProject(t, rightCode)
	o.Keep = t.TempDir()
	requireOutcome(t, o, coreproof.OK, "3 obligations")
	query := filepath.Join(o.Keep, "code-Second-no.smt2")
	require.NoError(t, os.Remove(query))
	require.NoError(t, os.Mkdir(query, 0o755))
	requireOutcome(t, o, coreproof.BadInput, "error: .*is a directory")

	o.Keep = ""
	const version = `[ "$1" = --version ] && echo Z3 version 0 && exit; read -r line; `
	t.Setenv(cacheVariable, "")
	for script, pattern := range map[string]string{
		"echo unsat":             "error: .*--version",
		version + "echo what":    "error: First: z3: unexpected output",
		version + "echo unknown": "neither a proof nor a counterexample",
		version + "case $line in *seed*) exit 2;; esac; echo unknown":  "error: First: z3: exit status 2",
		version + "case $line in *cores*) exit 2;; esac; echo unknown": "error: z3: exit status 2",
	} {
		t.Setenv("PATH", filepath.Dir(fakeSolver(t, script).Path))
		requireOutcome(t, o, coreproof.BadInput, pattern)
	}

	require.NoError(t, os.Remove(filepath.Join(o.Root, pinFile)))
	requireOutcome(t, o, coreproof.BadInput, "error: .*trusted.txt")
}

// A cancelingWriter interrupts the proof once its report has begun.
type cancelingWriter context.CancelFunc

func (cancel cancelingWriter) Write(p []byte) (int, error) {
	cancel()
	return len(p), nil
}

// An interrupted proof has skipped cases, even if the cache has left no solver to interrupt.
func TestInterruptionIsNoVerdict(t *testing.T) {
	t.Setenv(cacheVariable, t.TempDir())
	o := smallProject(t, rightCode)
	o.Only = []string{"First"}
	requireOutcome(t, o, coreproof.OK, "1 obligations")
	ctx, cancel := context.WithCancel(t.Context())
	require.Equal(t, coreproof.BadInput, Check(ctx, cancelingWriter(cancel), o))
}

func TestProverIgnoresEditorsLock(t *testing.T) {
	dir := t.TempDir()
	require.NoError(t, os.CopyFS(filepath.Join(dir, Protocol), os.DirFS(filepath.Join(root, Protocol))))
	require.NoError(t, os.CopyFS(filepath.Join(dir, "spec/proof"), os.DirFS(filepath.Join(root, "spec/proof"))))
	require.NoError(t, os.Symlink("me@laptop.1234", filepath.Join(dir, Protocol, ".#unsaved.go")))
	_, err := readProject(dir, Protocol, nil)
	require.NoError(t, err)
}
