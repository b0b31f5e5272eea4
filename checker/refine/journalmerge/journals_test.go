package journalmerge

import (
	"slices"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"multipaxos/impl/paxos"
)

func TestJournalsAreSortedByDiskAndClock(t *testing.T) {
	for name, want := range map[string][]struct {
		disk            paxos.DiskID
		number, seconds int
	}{
		"a disk is replaced":      {{2, 1, 10}, {2, 2, 20}, {1, 1, 30}},
		"an earlier disk returns": {{2, 1, 10}, {1, 1, 20}, {2, 2, 30}, {1, 2, 40}},
		"the clock is set back":   {{2, 1, 10}, {2, 2, 40}, {2, 3, 20}, {1, 1, 30}},
	} {
		var lifetimes []lifetime
		for i, l := range want {
			lifetimes = append(lifetimes, lifetime{path: string(rune('a' + i)), disk: l.disk, number: uint64(l.number),
				started: time.Unix(int64(l.seconds), 0)})
		}
		slices.Reverse(lifetimes)
		sortLifetimes(lifetimes)
		for i, l := range lifetimes {
			require.Equal(t, string(rune('a'+i)), l.path, name)
		}
	}
}
