package fullsim

import (
	"os"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"multipaxos/internal/testutil/testenv"
)

func TestUnreadableStoreLeavesService(t *testing.T) {
	o := Options{Seed: 1, Commands: 50, Pause: 50 * ms, CompareEvery: time.Second, Stores: allStores,
		Faults: []Fault{{At: time.Second, Kind: UnreadableStore, Node: 1, For: time.Second}}}
	require.Equal(t, 1, requirePasses(t, o).Did[UnreadableStore])
}

// In this run, the leader and another member have slow checksums, and a verdict needs one of them.
func TestLongStaggeredRestsDoNotPreventAVerdict(t *testing.T) {
	testenv.Long(t)
	text, err := os.ReadFile("testdata/staggered-rests.json")
	require.NoError(t, err)
	o, err := Parse(string(text))
	require.NoError(t, err)
	requirePasses(t, o)
}
