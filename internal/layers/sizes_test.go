package layers

import (
	"path"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"multipaxos/internal/testutil/testenv"
)

// TestSizes prints the lines of Go that the README states, and allows each to be off by a tenth.
// It waits for CI, so that an experiment need not update the README.
func TestSizes(t *testing.T) {
	testenv.Need(t, testenv.CI)
	roles := []string{"acceptor.go", "scout.go", "commander.go", "leader.go", "replica.go"}
	sizes := map[string]int{}
	for _, f := range goFiles(t) {
		if f.isTest {
			continue
		}
		lines := strings.Count(readFile(t, f.name), "\n")
		if ClassOf(f.pkg) != Reference {
			sizes["the rest"] += lines
			continue
		}
		sizes["the reference"] += lines
		if f.pkg == "impl/paxos" {
			sizes["the protocol"] += lines
			if slices.Contains(roles, path.Base(f.name)) {
				sizes["the five files"] += lines
			}
		}
	}

	readme := readFile(t, "README.md")
	for _, part := range []string{"the five files", "the protocol", "the reference", "the rest"} {
		t.Logf("%s: %d lines", part, sizes[part])
		row := regexp.MustCompile(`(?m)^\| ` + part + ` \|.* ([\d,]+) \|$`).FindStringSubmatch(readme)
		require.NotNil(t, row, "README.md has no row for %s", part)
		stated, err := strconv.Atoi(strings.ReplaceAll(row[1], ",", ""))
		require.NoError(t, err)
		assert.InEpsilon(t, sizes[part], stated, 0.1, "correct the size of %s in README.md", part)
	}
}
