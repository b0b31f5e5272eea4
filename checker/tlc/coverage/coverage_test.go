package coverage

import (
	"os"
	"path/filepath"
	"testing"

	"github.com/stretchr/testify/require"

	"multipaxos/internal/testutil/testenv"
)

func TestBranchesOfSpecAreListed(t *testing.T) {
	modules, err := countedModules("testdata")
	require.NoError(t, err)
	var names []string
	for _, b := range branchesOf(modules[0]) {
		names = append(names, b.Name+" → "+b.Token.Text)
	}
	require.Equal(t, []string{
		"Up: IF a > 2 → 0", "Up: IF a > 2 ELSE → IF", "Up: IF a < 0 → -", "Up: IF a < 0 ELSE → /\\",
		"Sort: CASE a = 0 → [", "Sort: CASE TRUE → TRUE",
		"Sort: CASE a = 1 /\\ (CASE TRUE -> TRUE) → 1", "Sort: CASE OTHER → 2",
		"Small: IF a < 5 → 1", "Small: IF a < 5 ELSE → 2", "Grow: Step → x", "Never: Step → 0",
	}, names)
}

func TestReadUnreachedIsStrict(t *testing.T) {
	path := filepath.Join(t.TempDir(), UnreachedFile)
	for text, want := range map[string]string{
		"A: IF x\n":           `:1: malformed line "A: IF x": the format is "BRANCH - reason"`,
		"\n# c\nA - b\nA - c": ":4: duplicate branch \"A\"",
	} {
		require.NoError(t, os.WriteFile(path, []byte(text), 0o644))
		_, err := readUnreached(path)
		require.EqualError(t, err, path+want)
	}
}

// Each listed branch must exist in the specification.
func TestUnreachedBranchesExist(t *testing.T) {
	names := map[string]bool{}
	modules, err := countedModules(testenv.Path("spec"))
	require.NoError(t, err)
	for _, module := range modules {
		for _, b := range branchesOf(module) {
			names[b.Name] = true
		}
	}
	require.Greater(t, len(names), 150)
	listed, err := readUnreached(testenv.Path("spec/" + UnreachedFile))
	require.NoError(t, err)
	require.NotEmpty(t, listed)
	for _, u := range listed {
		require.True(t, names[u.name], "%s:%d: there is no branch %s", UnreachedFile, u.line, u.name)
	}
}

// A true invariant with an IF must not fail a tier.
func TestBranchesOfAddedPropertiesAreNotRequired(t *testing.T) {
	dir := t.TempDir()
	for name, text := range map[string]string{
		"MultiPaxos.tla": "EXTENDS Invariants",
		"Trace.tla":      "EXTENDS Invariants\nBroken == Agreement",
		"Invariants.tla": "\nAgreement == IF a THEN b ELSE c\nH(n) == IF n THEN b ELSE c\n" +
			"Mine == IF a THEN H(b) ELSE c",
		UnreachedFile: "Mine: IF a - a listed branch stays valid",
	} {
		require.NoError(t, os.WriteFile(filepath.Join(dir, name), []byte(text), 0o644))
	}
	tally, err := NewTally(dir, Quick)
	require.NoError(t, err)
	var names []string
	for _, b := range tally.branches {
		names = append(names, b.Name)
	}
	require.Equal(t, []string{"Agreement: IF a", "Agreement: IF a ELSE", "Mine: IF a"}, names)
}

func TestInstrumentedCopyIgnoresEditorsLock(t *testing.T) {
	dir := t.TempDir()
	require.NoError(t, os.Symlink("me@laptop.1234", filepath.Join(dir, ".#MultiPaxos.tla")))
	tally, err := NewTally(dir, Quick)
	require.NoError(t, err)
	require.NoError(t, tally.WriteInstrumented(t.TempDir()))
}
