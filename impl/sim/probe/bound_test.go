package probe

import (
	"fmt"
	"math"
	"os"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"multipaxos/internal/testutil/testenv"
)

// The guarantees give the bounds in seconds, rounded up, for the server's default leader timeout.
func TestDocumentedBounds(t *testing.T) {
	const serverTimeout = 200 * time.Millisecond
	seconds := func(limit time.Duration) string {
		tenths := float64(limit/(timeout/serverTimeout)) / float64(time.Second/10)
		return fmt.Sprintf("%.1f s", math.Ceil(tenths)/10)
	}
	page, err := os.ReadFile(testenv.Path("docs/library/guarantees.md"))
	require.NoError(t, err)

	for row, situations := range map[string][]Situation{
		"all nodes and links work":        {{Nodes: 3}, {Nodes: 5}},
		"a minority of the nodes is down": {{Nodes: 3, Outside: 1}, {Nodes: 5, Outside: 2}},
		"links outside the majority stay broken": {
			{Nodes: 3, Outside: 1, Rivals: 1, Cut: true},
			{Nodes: 5, Outside: 2, Rivals: 2, Cut: true}},
		"the same, after several failed elections": {
			{Nodes: 3, Outside: 1, Rivals: 1, Cut: true, Trial: longestTrial},
			{Nodes: 5, Outside: 2, Rivals: 2, Cut: true, Trial: longestTrial}},
	} {
		want := row + ` \|[^|]+\|`
		for _, s := range situations {
			s.Delay, s.Trial = BoundedDelay, max(s.Trial, timeout)
			want += " " + seconds(s.Limit()) + ` \|`
		}
		assert.Regexp(t, want, string(page))
	}
	added := Situation{Trial: longestTrial}.Limit() - Situation{Trial: timeout}.Limit()
	assert.Contains(t, string(page), "elections, add "+seconds(added))
}
