package member

import (
	"io"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"testing/synctest"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"multipaxos/impl/disk"
	"multipaxos/impl/internal/member/membertest"
	"multipaxos/impl/paxos"
	"multipaxos/internal/testutil/await"
)

// A diary has a snapshot of any size, which ends with the last command.
type diary struct{ forkingText }

func (d *diary) Apply(input string) string {
	if input == "halt" {
		Halt(io.ErrUnexpectedEOF)
	}
	d.text += input
	return ""
}

// startDiary starts a cluster of one in a real directory, and has it acknowledge the command
// "last".
func startDiary(t *testing.T, size int) (m *Member, dir string) {
	dir = t.TempDir()
	m = newCluster(t, 1, func(o *Options) {
		o.files = disk.Dir(dir)
		o.Machine = func() paxos.StateMachine { return &diary{forkingText{strings.Repeat("x", size)}} }
	}).start(1)
	_, err := m.Invoke(await.Context(t), "last")
	require.NoError(t, err)
	return m, dir
}

func filesIn(t testing.TB, dir, pattern string) []string {
	paths, err := filepath.Glob(filepath.Join(dir, pattern))
	require.NoError(t, err)
	return paths
}

func flipByte(path string) error {
	bytes, err := os.ReadFile(path)
	if err != nil {
		return err
	}
	bytes[20] ^= 1
	return os.WriteFile(path, bytes, 0o600)
}

func TestCloseSavesTheStateOfADamagedDirectory(t *testing.T) {
	for name, test := range map[string]struct {
		size    int
		pattern string
		damage  func(path string) error
	}{
		"a flipped log":      {10, "log-*", flipByte},
		"a deleted log":      {10, "log-*", os.Remove},
		"no file at all":     {10, "*", os.Remove},
		"a flipped snapshot": {1 << 20, "state-*", flipByte},
		"a deleted snapshot": {1 << 20, "state-*", os.Remove},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				m, dir := startDiary(t, test.size)
				for _, path := range filesIn(t, dir, test.pattern) {
					require.NoError(t, test.damage(path))
				}
				err := m.Close()
				require.ErrorIs(t, err, ErrDisk)
				rescues := filesIn(t, dir, "rescue-*")
				require.Len(t, rescues, 1)
				require.ErrorContains(t, err, rescues[0])

				saved, err := os.ReadFile(rescues[0])
				require.NoError(t, err)
				restored := newCluster(t, 1, func(o *Options) {
					o.Machine, o.Restore = func() paxos.StateMachine { return new(diary) }, string(saved)
				}).start(1)
				state, err := restored.Snapshot(await.Context(t))
				require.NoError(t, err)
				require.True(t, state == strings.Repeat("x", test.size)+"last")
			})
		})
	}
}

func TestCloseOfAnIntactMemberSavesNothing(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		m, dir := startDiary(t, 1<<20)
		require.NoError(t, m.Close())
		require.Empty(t, filesIn(t, dir, "rescue-*"))
	})
}

func TestCloseSavesNoStateOfAHaltedMachine(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		m, dir := startDiary(t, 10)
		_, _ = m.Invoke(await.Context(t), "halt")
		<-m.Done()
		for _, path := range filesIn(t, dir, "log-*") {
			require.NoError(t, flipByte(path))
		}
		require.ErrorContains(t, m.Close(), "could not be saved")
		require.Empty(t, filesIn(t, dir, "rescue-*"))
	})
}

// A store's open transaction has acknowledged commands, which only the log could repeat.
func TestCloseCommitsTheStoreOfADamagedDirectory(t *testing.T) {
	for name, damage := range map[string]func(path string) error{"flipped": flipByte, "deleted": os.Remove} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				dir := t.TempDir()
				open := func(dir string) (Store, error) { return membertest.OpenFileStore(dir, new(diary)) }
				m := newCluster(t, 1, func(o *Options) {
					o.Dir, o.files, o.Machine, o.Store = dir, disk.Dir(dir), nil, open
				}).start(1)
				_, err := m.Invoke(await.Context(t), "last")
				require.NoError(t, err)
				synctest.Wait()
				for _, path := range filesIn(t, dir, "log-*") {
					require.NoError(t, damage(path))
				}
				assert.ErrorIs(t, m.Close(), ErrDisk)

				var state strings.Builder
				_, err = SalvageStores([]string{dir}, SalvageOptions{Store: open, State: &state, TempDir: t.TempDir()})
				require.NoError(t, err)
				require.Equal(t, "last", state.String())
			})
		})
	}
}
