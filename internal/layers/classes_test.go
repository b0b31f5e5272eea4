package layers

import (
	"maps"
	"os"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"multipaxos/internal/testutil/testenv"
)

// neededByReference lists the optional packages on which the reference depends, with the reasons.
var neededByReference = map[string]string{
	"impl/batch":                        "the validator unpacks the batches in the trace of a real cluster",
	"impl/internal/server/cowmap":       "the bank and the key-value store keep their state in this map",
	"checker/linear/internal/datatypes": "checker/linear chooses a history's model, for other systems too",
}

func TestEachPackageHasClass(t *testing.T) {
	unused := maps.Clone(classes)
	for _, pkg := range packages(t) {
		assert.NotEmpty(t, ClassOf(pkg), "%s has no class: add the package to internal/layers/classes.go", pkg)
		delete(unused, patternOf(pkg))
	}
	assert.Empty(t, unused, "these patterns of internal/layers/classes.go decide the class of no package")
}

func TestNearestPatternDecides(t *testing.T) {
	for dir, want := range map[string]Class{
		"checker/refine":                      Reference,
		"checker/refine/new":                  Reference,
		"checker/refine/journalmerge":         Tool,
		"checker/linear/histories/internal/a": Optional,
		"checker/linear/new":                  "",
		"impl/simple":                         "",
		".":                                   "",
	} {
		assert.Equal(t, want, ClassOf(dir), dir)
	}
}

// The rule covers indirect imports, because a tool must not be a way around it.
func TestReferenceDependsOnNothingOptional(t *testing.T) {
	graph, unused := importGraph(t), maps.Clone(neededByReference)
	for pkg := range graph {
		if ClassOf(pkg) != Reference {
			continue
		}
		for _, used := range graph.dependencies(t, pkg) {
			if ClassOf(used) == Optional && neededByReference[used] == "" {
				t.Errorf("%s is part of the reference, but depends on the optional package %s", pkg, used)
			}
			delete(unused, used)
		}
	}
	assert.Empty(t, unused, "the reference no longer needs these exceptions")
}

// In the README of a tree, the row of a package stands below the heading of the package's class.
func TestReadmesOfTreesFollowClasses(t *testing.T) {
	all := packages(t)
	row := regexp.MustCompile("^\\| \\[`(\\w+)`\\]")
	for _, tree := range []string{"impl", "checker", "fuzz"} {
		heading, rows := "", 0
		for line := range strings.Lines(readFile(t, tree+"/README.md")) {
			if title, isHeading := strings.CutPrefix(line, "## "); isHeading {
				heading = strings.ToLower(title)
			}
			if m := row.FindStringSubmatch(line); m != nil && slices.Contains(all, tree+"/"+m[1]) {
				rows++
				class := ClassOf(tree + "/" + m[1])
				assert.True(t, strings.HasPrefix(heading, string(class)),
					"%s/README.md: move the row of %s below the heading %q", tree, m[1], class)
			}
		}
		assert.NotZero(t, rows, tree)
	}
}

// The table of the main README names exactly the packages of the reference at the top of each tree.
func TestReadmeNamesReference(t *testing.T) {
	all, readme := packages(t), readFile(t, "README.md")
	for _, tree := range []string{"impl", "checker", "fuzz"} {
		row := regexp.MustCompile(`(?m)^\| \[` + tree + `\].*`).FindString(readme)
		require.NotEmpty(t, row, "README.md has no row for %s", tree)
		for _, pkg := range all {
			if name, isInTree := strings.CutPrefix(pkg, tree+"/"); isInTree && !strings.Contains(name, "/") {
				assert.Equal(t, ClassOf(pkg) == Reference, strings.Contains(row, "`"+name+"`"),
					"the table in README.md must name %s if and only if it is part of the reference", pkg)
			}
		}
	}
}

// packages returns the directories with Go files, even if all those files are tests.
func packages(t *testing.T) (dirs []string) {
	for _, f := range goFiles(t) {
		dirs = append(dirs, f.pkg)
	}
	slices.Sort(dirs)
	return slices.Compact(dirs)
}

func readFile(t *testing.T, name string) string {
	text, err := os.ReadFile(testenv.Path(name))
	require.NoError(t, err)
	return string(text)
}
