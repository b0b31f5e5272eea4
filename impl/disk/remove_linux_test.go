package disk

import (
	"os"
	"testing"
	"testing/synctest"

	"github.com/stretchr/testify/require"
)

func TestLargeFileIsFreedInStepsOnlyIfNobodyCanReadIt(t *testing.T) {
	const size = 2 * freeAtOnce
	const pathOnly = 0x200000 // O_PATH, which allows Stat, but does not count as an open descriptor
	for holder, want := range map[string]int64{"nobody": freeStep, "reader": size, "link": size} {
		t.Run(holder, func(t *testing.T) {
			d := Dir(t.TempDir())
			path := d.path("large")
			f, err := os.Create(path)
			require.NoError(t, err)
			require.NoError(t, f.Truncate(size))
			if !isSoleDescriptor(f) { // this file system has no leases
				want = size
			}
			require.NoError(t, f.Close())

			mode := pathOnly
			switch holder {
			case "reader":
				mode = os.O_RDONLY
			case "link":
				require.NoError(t, os.Link(path, d.path("backup")))
			}
			f, err = os.OpenFile(path, mode, 0)
			require.NoError(t, err)
			defer f.Close()

			synctest.Test(t, func(t *testing.T) {
				require.NoError(t, d.Remove("large"))
				require.NoFileExists(t, path)
				synctest.Wait()
			})
			info, err := f.Stat()
			require.NoError(t, err)
			require.Equal(t, want, info.Size())
		})
	}
}
