package manual

import (
	"math"
	"regexp"
	"strconv"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
)

// The deadline that the guarantees recommend must cover the worst case of their table, which a test
// of package probe calculates.
func TestRecommendedDeadlineCoversCrashes(t *testing.T) {
	page := read(t, root+"/docs/library/guarantees.md")
	deadline, ok := findNumber(page, `give the call a deadline of (\d+) s`)
	require.True(t, ok)
	row := regexp.MustCompile(`\| a minority of the nodes is down \|.* ([\d.]+) s \|\n`).FindStringSubmatch(page)
	require.NotNil(t, row)
	worst, err := strconv.ParseFloat(row[1], 64)
	require.NoError(t, err)
	require.Equal(t, int(math.Ceil(worst)), deadline)
}

// findNumber returns the number that the pattern's group matches in text.
func findNumber(text, pattern string) (int, bool) {
	match := regexp.MustCompile(pattern).FindStringSubmatch(text)
	if match == nil {
		return 0, false
	}
	n, err := strconv.Atoi(strings.ReplaceAll(match[1], ",", ""))
	return n, err == nil
}
