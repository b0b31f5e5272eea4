//go:build unix

package atomicfile

import (
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"sync"
	"syscall"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"multipaxos/internal/testutil/synctrace"
)

func requireContent(t *testing.T, path, want string) {
	t.Helper()
	data, err := os.ReadFile(path)
	require.NoError(t, err)
	require.Equal(t, want, string(data))
}

func TestFailedWriteKeepsOldFile(t *testing.T) {
	t.Chdir(t.TempDir())
	require.NoError(t, WriteFile("file", []byte("old"), 0o600))
	failure := errors.New("failure")
	require.ErrorIs(t, Write("file", 0o600, func(w io.Writer) error {
		io.WriteString(w, "half")
		return failure
	}), failure)
	requireContent(t, "file", "old")
	entries, err := os.ReadDir(".")
	require.NoError(t, err)
	require.Len(t, entries, 1)
}

func TestOnlyAbandonedPartialFilesAreRemoved(t *testing.T) {
	t.Chdir(t.TempDir())
	others := []string{"file.1.2.partial", "file.old.partial", "file2.1.partial"}
	for _, name := range append([]string{"file.1.partial", "file.22.partial"}, others...) {
		require.NoError(t, os.WriteFile(name, nil, 0o600))
	}
	require.NoError(t, Write("file", 0o600, func(w io.Writer) error {
		require.NoFileExists(t, "file.1.partial", "the new file may need that space")
		require.NoError(t, WriteFile("file", []byte("overtaken"), 0o600))
		_, err := io.WriteString(w, "slow")
		return err
	}))
	requireContent(t, "file", "slow")
	names, err := filepath.Glob("*.partial")
	require.NoError(t, err)
	require.Equal(t, others, names)
}

// Writing many files to one directory would take quadratic time.
func TestReplaceDoesNotSearchTheDirectory(t *testing.T) {
	t.Chdir(t.TempDir())
	require.NoError(t, os.WriteFile("file.1.partial", nil, 0o600))
	for range 2 {
		require.NoError(t, Replace("file", 0o600, func(io.Writer) error { return nil }))
		require.FileExists(t, "file.1.partial")
	}
}

func TestConcurrentWritersAllSucceed(t *testing.T) {
	path := filepath.Join(t.TempDir(), "file")
	var writers sync.WaitGroup
	for range 8 {
		writers.Go(func() {
			for range 5 {
				assert.NoError(t, WriteFile(path, []byte("data"), 0o600))
			}
		})
	}
	writers.Wait()
	requireContent(t, path, "data")
}

func TestReplacesTargetOfLink(t *testing.T) {
	t.Chdir(t.TempDir())
	require.NoError(t, os.Mkdir("volume", 0o700))
	require.NoError(t, os.Symlink("file", "volume/latest"))
	require.NoError(t, os.Symlink("volume/latest", "link"))
	for _, content := range []string{"target was missing", "target existed"} {
		require.NoError(t, WriteFile("link", []byte(content), 0o600))
		requireContent(t, "volume/file", content)
	}
	require.NoError(t, os.Symlink("loop", "loop"))
	require.ErrorContains(t, WriteFile("loop", nil, 0o600), "too many levels")
}

func TestStreamsToPipe(t *testing.T) {
	t.Chdir(t.TempDir())
	require.NoError(t, syscall.Mkfifo("pipe", 0o600))
	written := make(chan error)
	go func() { written <- WriteFile("pipe", []byte("data"), 0o600) }()
	requireContent(t, "pipe", "data")
	require.NoError(t, <-written)
}

// A shell has already opened the file behind "> file", and would not see a replacement.
func TestStreamsToOpenDescriptor(t *testing.T) {
	t.Chdir(t.TempDir())
	file, err := os.Create("file")
	require.NoError(t, err)
	defer file.Close()
	require.NoError(t, os.Symlink(fmt.Sprint("/dev/fd/", file.Fd()), "stdout"))
	require.NoError(t, WriteFile("stdout", []byte("data"), 0o600))
	data := make([]byte, 4)
	_, err = file.ReadAt(data, 0)
	require.NoError(t, err)
	require.Equal(t, "data", string(data))
}

func TestFilePermissions(t *testing.T) {
	t.Chdir(t.TempDir())
	defer syscall.Umask(syscall.Umask(0o077))
	empty := func(io.Writer) error { return nil }
	requirePerm := func(want os.FileMode, why string) {
		t.Helper()
		info, err := os.Stat("file")
		require.NoError(t, err)
		require.Equal(t, want, info.Mode().Perm(), why)
	}
	require.NoError(t, Replace("file", 0o644, empty))
	requirePerm(0o600, "Replace applies the umask to a new file")
	require.NoError(t, Write("file", 0o640, empty))
	requirePerm(0o640, "Write sets the exact permissions")
	require.NoError(t, Replace("file", 0o644, empty))
	requirePerm(0o640, "Replace keeps the permissions of an existing file")
}

func TestFileAndNameAreSynced(t *testing.T) {
	synctrace.Run(t, func(dir string) {
		for _, word := range []string{"created", "replaced"} {
			require.NoError(t, WriteFile(dir+"/backup", []byte(word), 0o600))
			synctrace.Durable(word, 1)
		}
	})
}
