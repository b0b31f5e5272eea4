package vectors

import (
	"regexp"
	"slices"
	"strconv"
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
)

// Java's == on Integer works up to 127, and Python's "is" up to 256. Each operator must see larger
// numbers in each of its stages, and so must each kind of number.
func TestEachStageHasLargeNumbers(t *testing.T) {
	field := regexp.MustCompile(`"(\w+)":(\d{3,})`)
	for s, vectors := range generated(t) {
		largest, hasLarge := map[string]int{}, map[string]bool{}
		for _, v := range vectors {
			isLarge := v.pre.Disk.Disk > 1<<16
			hasLarge[v.cause()] = hasLarge[v.cause()] || isLarge
			if !isLarge {
				continue
			}
			for _, match := range field.FindAllStringSubmatch(v.line, -1) {
				n, err := strconv.Atoi(match[2])
				require.NoError(t, err)
				largest[match[1]] = max(largest[match[1]], n)
			}
		}
		for cause, ok := range hasLarge {
			assert.True(t, ok, "%s has no %s with large numbers", stageNames[s], cause)
		}
		names := []string{"slot", "disk", "clientID", "seq"}
		if stage(s) == reads {
			names = append(names, "number", "reading")
		}
		for _, name := range names {
			assert.Greater(t, largest[name], 1<<16, "%s in %s", name, stageNames[s])
		}
		assert.Greater(t, largest["n"], 256, "ballot numbers in %s", stageNames[s])
	}
}

// If a number were enlarged in a message but not in the node, the node would ignore the message,
// and the vector would test nothing.
func TestLargeVectorsDifferOnlyInTheirNumbers(t *testing.T) {
	withoutNumbers := func(line string) string {
		_, fields, _ := strings.Cut(line, `"operator"`)
		return string(slices.DeleteFunc([]byte(fields), func(c byte) bool { return '0' <= c && c <= '9' }))
	}
	for _, vectors := range generated(t) {
		lines := map[string]string{}
		for _, v := range vectors {
			lines[v.name] = v.line
			// A restart may go back to ballot number 1, which changes only the large state.
			if original, ok := strings.CutSuffix(v.name, "+large"); ok && v.operator != "StartedNode" {
				require.Equal(t, withoutNumbers(lines[original]), withoutNumbers(v.line), v.name)
			}
		}
	}
}
