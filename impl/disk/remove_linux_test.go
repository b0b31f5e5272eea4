package disk

import (
	"os"
	"path/filepath"
	"testing"
	"testing/synctest"

	"github.com/stretchr/testify/require"
)

const pathOnly = 0x200000 // O_PATH, which allows Stat, but does not count as an open descriptor

func TestLargeFileIsFreedInStepsOnlyIfNobodyCanReadIt(t *testing.T) {
	const size = 2 * freeAtOnce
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

func TestLargeFileIsFreedAtOnceIfSpaceIsScarce(t *testing.T) {
	d := Dir(t.TempDir())
	free, err := d.FreeSpace()
	require.NoError(t, err)
	path, size := d.path("large"), int64(free)+2*freeAtOnce
	require.NoError(t, os.WriteFile(path, nil, 0o600))
	if err := os.Truncate(path, size); err != nil {
		t.Skipf("cannot make a sparse file that exceeds the free space: %v", err)
	}
	f, err := os.OpenFile(path, pathOnly, 0)
	require.NoError(t, err)
	defer f.Close()

	synctest.Test(t, func(t *testing.T) {
		require.NoError(t, d.Remove("large"))
		synctest.Wait()
	})
	require.NoFileExists(t, path)
	info, err := f.Stat()
	require.NoError(t, err)
	require.Equal(t, size, info.Size(), "the file was freed in steps")
}

// An open file keeps its space, although it has no name.
func TestRemovedFileDoesNotStayOpen(t *testing.T) {
	d := Dir(t.TempDir())
	path := filepath.Join(string(d), "large")
	require.NoError(t, os.WriteFile(path, nil, 0o600))
	require.NoError(t, os.Truncate(path, 2*freeAtOnce))
	synctest.Test(t, func(t *testing.T) {
		require.NoError(t, d.Remove("large"))
		synctest.Wait()
	})
	for _, descriptor := range must(os.ReadDir("/proc/self/fd")) {
		target, _ := os.Readlink("/proc/self/fd/" + descriptor.Name()) // That of ReadDir is closed by now.
		require.NotContains(t, target, path)
	}
}
