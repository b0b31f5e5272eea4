package batch

import (
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
)

// later is a journal with versions.
type later struct {
	journal
	lowest, highest, version uint64
}

func (l *later) Versions() (lowest, highest uint64) { return l.lowest, l.highest }
func (l *later) Begin(version uint64)               { l.version = version }
func (l *later) Apply(input string) string {
	return l.journal.Apply(strings.Repeat("v", int(l.version)) + input)
}

// TestUpgradeStartsWithNextSlot puts an upgrade entry in the middle of a batch.
func TestUpgradeStartsWithNextSlot(t *testing.T) {
	inner := &later{lowest: 1, highest: 3}
	m := New(inner)
	execute(t, m, Command{}, Command{1, 1, 1, "a"}, Upgrade(2), Upgrade(3), Upgrade(1), Command{1, 2, 1, "b"})
	execute(t, m, Command{1, 3, 1, "c"}, Upgrade(2))
	execute(t, m, Command{1, 4, 1, "d"})
	require.Equal(t, []string{"va", "vb", "vvvc", "vvvd"}, inner.inputs)

	again := &later{lowest: 2, highest: 4}
	replica := New(again)
	require.NoError(t, replica.Restore(m.Snapshot()))
	require.Equal(t, uint64(3), again.version)
	require.Equal(t, m.Snapshot(), replica.Snapshot())
	require.Equal(t, execute(t, m, Command{1, 5, 1, "e"}), execute(t, replica, Command{1, 5, 1, "e"}))
}

// A binary that does not support a version neither restores its snapshots nor executes commands
// after its activation.
func TestUnsupportedVersionStopsMachine(t *testing.T) {
	const refusal = "state machine version 2 is not supported: this binary supports versions 1 to 1"
	m, old := New(&later{lowest: 1, highest: 2}), &journal{}
	behind := New(old)
	for _, m := range []*Machine{m, behind} {
		execute(t, m, Command{}, Command{1, 1, 1, "a"}, Upgrade(2))
	}
	require.EqualError(t, behind.Stopped(), refusal)
	require.Contains(t, behind.Apply(Encode([]Command{{1, 2, 1, "b"}})), refusal)
	require.Equal(t, []string{"a"}, old.inputs)
	require.Nil(t, m.Stopped())

	state := m.Snapshot()
	require.EqualError(t, New(&journal{}).Restore(state), refusal)
	require.NoError(t, New(&later{lowest: 1, highest: 2}).Restore(state))
	assert.Equal(t, byte(1), New(&later{lowest: 1, highest: 2}).Snapshot()[0],
		"version 1 is written as before there were versions")
}

func TestControlEntriesTakeEffectOnce(t *testing.T) {
	m := New(&later{lowest: 1, highest: 2})
	var marks [][]string
	m.Watch(Watcher{Marked: func(texts []string) { marks = append(marks, texts) }})
	execute(t, m, Mark("a"), Upgrade(2), Mark("b"))
	execute(t, m, Upgrade(2))
	execute(t, m, Mark("c"))
	require.Equal(t, [][]string{{"a", "b"}, {"c"}}, marks)
	require.EqualValues(t, 1, m.Upgrades())
}

// A binary that has dropped a version would execute its commands by other rules.
func TestSnapshotOfADroppedVersionIsRefused(t *testing.T) {
	snapshot := New(&later{lowest: 1, highest: 2}).Snapshot()
	var unsupported *ErrVersion
	require.ErrorAs(t, New(&later{lowest: 2, highest: 2}).Restore(snapshot), &unsupported)
}

// A Watcher would compare a state that belongs to no slot with those of healthy replicas.
func TestMarksNeedNoWatcherAndDoNotComeFromAStoppedMachine(t *testing.T) {
	m := New(&journal{})
	execute(t, m, Mark("unwatched"))
	m.Watch(Watcher{Marked: func(texts []string) { t.Errorf("got the marks %q", texts) }})
	m.Apply(Encode([]Command{Mark("late"), Upgrade(2)}))
	require.NotNil(t, m.Stopped())
}
