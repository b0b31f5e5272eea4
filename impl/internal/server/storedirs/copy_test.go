package storedirs

import (
	"os"
	"testing"

	"github.com/stretchr/testify/require"
)

func TestCopySharesNothingWithTheStore(t *testing.T) {
	d, elsewhere, copied := In(t.TempDir()), t.TempDir(), t.TempDir()
	lock, err := d.Lock()
	require.NoError(t, err)
	require.NoError(t, d.Make(1))
	sparse := make([]byte, 1<<20)
	sparse[len(sparse)/2] = 1
	require.NoError(t, os.WriteFile(elsewhere+"/data", sparse, 0o600))
	require.NoError(t, os.Symlink(elsewhere, d.Path(1)+"/link"))

	require.ErrorContains(t, d.Copy(1, copied), "stop its node")
	require.NoError(t, lock.Close())
	require.ErrorIs(t, d.Copy(2, copied), ErrUnreadable)
	require.NoError(t, d.Copy(1, copied))

	require.NoError(t, os.Remove(elsewhere+"/data"))
	data, err := os.ReadFile(copied + "/link/data")
	require.NoError(t, err)
	require.Equal(t, sparse, data)
}
