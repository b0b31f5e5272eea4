package mutant

import (
	"io/fs"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
	"testing/fstest"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"multipaxos/internal/testutil/testenv"
)

var projectRoot = testenv.Root()

// projectMutants returns every mutant in the repository.
func projectMutants(t *testing.T) (all []Mutant) {
	isMutant := regexp.MustCompile(`/(testdata|mutants|bugs|lessons)/.*\.diff$`) // elsewhere, it is a user's patch
	for name, text := range projectFiles(t, isMutant) {
		m, err := Parse(name, text)
		require.NoError(t, err)
		all = append(all, m)
	}
	require.Greater(t, len(all), 200)
	slices.SortFunc(all, func(a, b Mutant) int { return strings.Compare(a.Path, b.Path) })
	return all
}

// projectFiles returns the texts of the repository's files whose paths match, by path.
func projectFiles(t *testing.T, pattern *regexp.Regexp) map[string]string {
	texts := map[string]string{}
	err := testenv.WalkProject(projectRoot, func(name string, _ fs.DirEntry, err error) error {
		if err == nil && pattern.MatchString(name) {
			texts[name], err = readSource(projectRoot, name)
		}
		return err
	})
	require.NoError(t, err)
	return texts
}

// TestAllDiffsApply checks every mutant in the repository against the current source. Many mutants
// run only before a release, so it also notices if the test that kills one is renamed or deleted.
func TestAllDiffsApply(t *testing.T) {
	declaration, testName := regexp.MustCompile(`\nfunc (Test\w+)\(`), regexp.MustCompile(`\bTest[A-Z]\w*`)
	tests := map[string]bool{}
	for _, text := range projectFiles(t, regexp.MustCompile(`_test\.go$`)) {
		for _, match := range declaration.FindAllStringSubmatch(text, -1) {
			tests[match[1]] = true
		}
	}
	for _, m := range projectMutants(t) {
		_, err := m.Apply(projectRoot)
		assert.NoError(t, err)
		for _, name := range testName.FindAllString(m.Header["killed-by"], -1) {
			assert.True(t, tests[name], "%s: killed-by names %s, which does not exist", m.Path, name)
		}
	}
}

func TestParseErrors(t *testing.T) {
	for text, want := range map[string]string{
		"":                      "T.diff: missing newline at end of file",
		"# title\n":             `T.diff:1: header is not of the form "# key: value"`,
		"# a: b\n# a: c\n":      `T.diff:2: duplicate header "a"`,
		"--- a.go\n":            "T.diff: no hunks",
		"--- a.go\n@@\n x\n":    "T.diff:2: hunk changes nothing",
		"--- a.go\n@@\n+x\n":    "T.diff:2: hunk has no context or removed lines to locate it",
		"--- a.go\n@@\nx\n":     `T.diff:3: hunk line does not start with " ", "-" or "+"`,
		"--- a.go\n-x\n":        `T.diff:2: expected "# key: value", "--- file" or "@@"`,
		"--- ../a.go\n@@\n-x\n": `T.diff:1: "../a.go" is not a path inside the module`,
	} {
		_, err := Parse("T.diff", text)
		assert.EqualError(t, err, want)
	}
}

func TestLoadRejectsDirectoryWithoutDiffs(t *testing.T) {
	_, err := Load(fstest.MapFS{"mutants/README": {}}, "mutants")
	require.EqualError(t, err, "mutants contains no .diff files")
}

func TestApplyHunks(t *testing.T) {
	root := writeFiles(t, map[string]string{"a.go": "x\ny\nx\n"})
	edited, err := mustParse(t, "T", "--- a.go\n@@\n y\n-x\n+z\n@@\n-x\n y\n").Apply(root)
	require.NoError(t, err)
	require.Equal(t, map[string]string{"a.go": "y\nz\n"}, edited, "hunks apply in order")

	for text, want := range map[string]string{
		"--- a.go\n@@\n-z\n": "T.diff:2: hunk matches a.go in 0 places, not exactly one:\nz",
		"--- a.go\n@@\n-x\n": "T.diff:2: hunk matches a.go in 2 places, not exactly one:\nx",
		"--- b.go\n@@\n-x\n": "T.diff:2: open ",
	} {
		_, err := mustParse(t, "T", text).Apply(root)
		assert.ErrorContains(t, err, want)
	}
}

func TestBinarySelectsOneMutant(t *testing.T) {
	root := writeFiles(t, map[string]string{
		"go.mod":  "module example\n",
		"main.go": "package main\n\nconst n = 1\n\nfunc main() {\n\tprint(n)\n}\n",
	})
	binary, err := Target{Root: root, Dir: t.TempDir(), Package: "."}.BuildAll(t.Context(), []Mutant{
		mustParse(t, "body", "--- main.go\n@@\n-\tprint(n)\n+\tprint(n + 1)\n"),
		mustParse(t, "constant", "--- main.go\n@@\n-const n = 1\n+const n = 3\n"),
		mustParse(t, "invalid", "--- main.go\n@@\n-const n = 1\n+const m = 1\n"),
	})
	require.NoError(t, err)
	require.Equal(t, []string{"body"}, binary.Merged)
	for id, want := range map[string]string{None: "1", "body": "2", "constant": "3"} {
		cmd, err := binary.Command(t.Context(), id)
		require.NoError(t, err)
		output, err := cmd.CombinedOutput()
		require.NoError(t, err)
		assert.Equal(t, want, string(output), id)
	}

	_, err = binary.Command(t.Context(), "invalid")
	require.ErrorContains(t, err, "invalid.diff does not compile")
	_, err = binary.Command(t.Context(), "mistyped")
	require.EqualError(t, err, `unknown mutant "mistyped"`)

	// If the executable ignored a bad selection, the mutant would appear to survive.
	cmd, err := binary.Command(t.Context(), None)
	require.NoError(t, err)
	cmd.Env = os.Environ()
	output, err := cmd.CombinedOutput()
	require.Error(t, err)
	require.Contains(t, string(output), `MERGED_EDIT names an unknown mutant`)
}

func mustParse(t *testing.T, id, text string) Mutant {
	m, err := Parse(id+".diff", text)
	require.NoError(t, err)
	return m
}

func writeFiles(t *testing.T, files map[string]string) (dir string) {
	dir = t.TempDir()
	for name, text := range files {
		file := filepath.Join(dir, name)
		require.NoError(t, os.MkdirAll(filepath.Dir(file), 0o755))
		require.NoError(t, os.WriteFile(file, []byte(text), 0o644))
	}
	return dir
}

func TestLoadIgnoresEditorsLock(t *testing.T) {
	list, err := Load(fstest.MapFS{"a.diff": {Data: []byte("--- a.go\n@@\n-x\n")}, ".#a.diff": {}}, ".")
	require.NoError(t, err)
	require.Len(t, list, 1)
}
