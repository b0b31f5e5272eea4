package flawdocs

import (
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"multipaxos/checker/tlc/tlamodule"
)

const copies = "testdata/copies.golden"

// maxChanged limits how many lines a flaw may remove from a handler, and how many it may add.
const maxChanged = 5

// Each operator of Flaws.tla is a copy of the one that it overrides, with a small change. The
// golden file records these differences, so a change to a handler fails this test until the flaw is
// updated too.
func TestFlawsAreCopies(t *testing.T) {
	list, err := Read(root)
	require.NoError(t, err)
	spec, flawed := operators(t, "MultiPaxos.tla"), operators(t, "Flaws.tla")
	seen := map[Override]bool{}
	var all strings.Builder
	for _, f := range list {
		for _, o := range f.Overrides {
			if seen[o] {
				continue
			}
			seen[o] = true
			gone, added := diffLines(spec[o.Operator], flawed[o.By])
			fmt.Fprintf(&all, "%s <- %s\n%s%s\n", o.Operator, o.By, prefixed("-", gone), prefixed("+", added))
			if len(gone) < len(spec[o.Operator]) { // Otherwise the short body is replaced entirely.
				require.LessOrEqual(t, max(len(gone), len(added)), maxChanged, o.By)
			} else {
				require.LessOrEqual(t, len(added), maxChanged, o.By)
			}
		}
	}
	if *update {
		require.NoError(t, os.WriteFile(copies, []byte(all.String()), 0o644))
	}
	want, err := os.ReadFile(copies)
	require.NoError(t, err)
	require.Equal(t, string(want), all.String(),
		"make the handler's change in Flaws.tla too, then run: go test ./checker/internal/flawdocs -run Copies -update")
}

// operators returns the trimmed lines of the body of each operator that a module defines or
// inherits, without comments.
func operators(t *testing.T, module string) map[string][]string {
	text, err := tlamodule.Text(filepath.Join(root, "spec", module))
	require.NoError(t, err)
	head := regexp.MustCompile(`^(\w+)(\(.*?\))? ==`)
	bodies := map[string][]string{}
	name := ""
	for line := range strings.Lines(text) {
		line, _, _ = strings.Cut(line, `\*`)
		if match := head.FindString(line); match != "" {
			name, _, _ = strings.Cut(strings.TrimSuffix(match, " =="), "(")
			line = strings.TrimPrefix(line, match)
		}
		line = strings.TrimSpace(line)
		switch {
		case strings.HasPrefix(line, "---"), strings.HasPrefix(line, "==="), strings.HasPrefix(line, "RECURSIVE"):
			name = ""
		case line == "":
		case name != "":
			bodies[name] = append(bodies[name], line)
		}
	}
	return bodies
}

// diffLines returns the removed and the added lines, based on a longest common subsequence.
func diffLines(old, new []string) (gone, added []string) {
	longest := make([][]int, len(old)+1)
	for i := range longest {
		longest[i] = make([]int, len(new)+1)
	}
	for i := len(old) - 1; i >= 0; i-- {
		for j := len(new) - 1; j >= 0; j-- {
			longest[i][j] = max(longest[i+1][j], longest[i][j+1])
			if old[i] == new[j] {
				longest[i][j] = longest[i+1][j+1] + 1
			}
		}
	}
	i, j := 0, 0
	for i < len(old) || j < len(new) {
		switch {
		case i < len(old) && j < len(new) && old[i] == new[j]:
			i, j = i+1, j+1
		case j == len(new) || i < len(old) && longest[i+1][j] >= longest[i][j+1]:
			gone = append(gone, old[i])
			i++
		default:
			added = append(added, new[j])
			j++
		}
	}
	return gone, added
}

func prefixed(sign string, lines []string) string {
	text := ""
	for _, line := range lines {
		text += "  " + sign + " " + line + "\n"
	}
	return text
}

func TestDiffLines(t *testing.T) {
	gone, added := diffLines([]string{"a", "b", "c"}, []string{"a", "x", "c", "d"})
	require.Equal(t, []string{"b"}, gone)
	require.Equal(t, []string{"x", "d"}, added)
	gone, added = diffLines([]string{"a"}, []string{"a"})
	require.Empty(t, append(gone, added...))
}
