package storedirs

import (
	"os"
	"testing"

	"github.com/stretchr/testify/require"

	"multipaxos/internal/testutil/synctrace"
)

func TestNamesOfAStoreAreSynced(t *testing.T) {
	synctrace.Run(t, func(dir string) {
		d := In(dir)
		lock, err := d.Lock()
		require.NoError(t, err)
		defer lock.Close()
		require.NoError(t, d.Make(1))
		require.NoError(t, os.MkdirAll(d.Path(1)+"/tables/accounts", 0o700))
		require.NoError(t, d.Sync(1))
		synctrace.AllDurable()
	})
}

func TestLifeOfAStore(t *testing.T) {
	d := In(t.TempDir())
	requireStores := func(want ...uint64) {
		t.Helper()
		got, err := d.List()
		require.NoError(t, err)
		require.ElementsMatch(t, want, got)
	}
	requireStores()
	lock, err := d.Lock()
	require.NoError(t, err)
	defer lock.Close()
	_, err = d.Lock()
	require.ErrorContains(t, err, "locked by process")

	require.NoError(t, d.Make(1))
	require.NoError(t, d.Make(10))
	require.Error(t, d.Make(1), "a new store must be empty")
	require.NoError(t, os.Mkdir(string(d)+"/02", 0o700))
	requireStores(1, 10)
	require.False(t, d.Missing(1))

	require.NoError(t, os.WriteFile(d.Path(1)+"/accounts", []byte("alice"), 0o600))
	size, err := d.Size(1)
	require.NoError(t, err)
	require.EqualValues(t, 5, size)

	require.NoError(t, d.Remove(1))
	requireStores(10)
	require.True(t, d.Missing(1))
	require.Error(t, d.Sync(1))
}
