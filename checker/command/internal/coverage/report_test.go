package coverage

import (
	"maps"
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"multipaxos/internal/testutil/testenv"
)

// fullCoverage returns profiles in which every source executed every reachable branch once.
func fullCoverage(t *testing.T) map[string]Profile {
	c := collector{Options: Options{Root: root, Progress: t.Output()}, dir: t.TempDir()}
	blocks, err := c.profileTests(t.Context(), "blocks", []string{"-run", "^$", "./impl/paxos"})
	require.NoError(t, err)
	once := Profile{}
	for b := range blocks {
		once[b] = 1
	}
	listed, err := parseUnreachable(unreachableText)
	require.NoError(t, err)
	report, err := NewReport(root, map[string]Profile{Sources[0]: once})
	require.NoError(t, err)
	for _, b := range report.Branches {
		if listed[[2]string{b.Function, b.Code}] != "" {
			once[b.Block] = 0
		}
	}
	all := map[string]Profile{}
	for _, source := range Sources {
		all[source] = once
	}
	return all
}

// With synthetic counts: every entry of unreachable.txt must exist in the code, and a branch is a
// failure if it is unreached and unlisted, or reached and listed.
func TestLongReportFlagsUnreachedBranches(t *testing.T) {
	testenv.Need(t, testenv.CI)
	counts := fullCoverage(t)
	report, err := NewReport(root, counts)
	require.NoError(t, err)
	require.Empty(t, report.Failures)
	require.Greater(t, len(report.Branches), 250)

	original := maps.Clone(counts[Sources[0]])
	for _, b := range report.Branches[:20] {
		counts[Sources[0]][b.Block] = 1 - original[b.Block]
	}
	flipped, err := NewReport(root, counts)
	require.NoError(t, err)
	for _, b := range report.Branches[:20] {
		want := "nothing reaches this branch"
		if original[b.Block] == 0 {
			want = "reached, but listed as unreachable"
		}
		assert.Contains(t, strings.Join(flipped.Failures, "\n"), b.Function+": "+b.Code+": "+want)
	}
}

func TestMalformedUnreachableList(t *testing.T) {
	listed, err := parseUnreachable(unreachableText)
	require.NoError(t, err)
	require.NotEmpty(t, listed)
	for _, text := range []string{"f | x", "f | x | ", "f | x | y\nf | x | z"} {
		_, err := parseUnreachable(text)
		assert.ErrorContains(t, err, "unreachable.txt:", text)
	}
}

func TestReadProfile(t *testing.T) {
	p, err := readProfile(strings.NewReader(
		"mode: count\na/b.go:1.2,3.4 5 6\na/b.go:1.2,3.4 5 1\nc/d.go:1.2,3.4 5 6\n"), "f", "a")
	require.NoError(t, err)
	assert.Equal(t, Profile{Block{"b.go", 1, 2, 3, 4, 5}: 7}, p)
	for text, want := range map[string]string{
		"": "no blocks of a", "mode: count\n": "no blocks of a",
		"mode: count\na/b.go:1.2,3.4 5\n":   "f:2: malformed coverage block",
		"a/b.go:1.2,3.4 5 6\n":              "f:1: coverage profile has no mode line",
		"mode: count\nc/d.go:1.2,3.4 5 6\n": "no blocks of a",
	} {
		_, err := readProfile(strings.NewReader(text), "f", "a")
		assert.ErrorContains(t, err, want, text)
	}
}

func TestBlankLineBeginsNoBranch(t *testing.T) {
	lines := []string{"func f() {", "\tif a { // why", "\t\tb()", "", "\t\tc()", "\t}", "\td()", "}"}
	block := func(line, column, endLine, endColumn int) Block {
		return Block{Line: line, Column: column, EndLine: endLine, EndColumn: endColumn}
	}
	blocks := []Block{block(2, 2, 2, 7), block(3, 3, 4, 1), block(5, 3, 6, 1), block(7, 2, 7, 5)}
	var branches []string
	for i, b := range blocks {
		if i == 0 || !continues(lines, blocks[i-1], b) {
			branches = append(branches, firstLine(lines, b))
		}
	}
	assert.Equal(t, []string{"if a { // why", "b()", "d()"}, branches)
}
