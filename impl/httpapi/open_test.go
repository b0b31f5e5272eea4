//go:build unix

package httpapi

import (
	"os"
	"sync"
	"sync/atomic"
	"syscall"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"multipaxos/internal/testutil/memnet"
)

// duringRead calls f while a file is being read for the nth time. Until then the file is a named
// pipe, and a new one for each reader.
func duringRead(t *testing.T, path string, n int, f func()) {
	data, err := os.ReadFile(path)
	require.NoError(t, err)
	require.NoError(t, os.Rename(path, path+".saved"))
	require.NoError(t, syscall.Mkfifo(path, 0o600))

	var writer sync.WaitGroup
	var hasEnded atomic.Bool
	writer.Go(func() {
		for i := 1; i <= n; i++ {
			pipe, err := os.OpenFile(path, os.O_WRONLY, 0) // This waits for a reader.
			if !assert.NoError(t, err) || hasEnded.Load() {
				pipe.Close()
				return
			}
			if i < n {
				assert.NoError(t, os.Remove(path))
				assert.NoError(t, syscall.Mkfifo(path, 0o600))
			} else {
				assert.NoError(t, os.Rename(path+".saved", path))
				f()
			}
			pipe.Write(data)
			pipe.Close()
		}
	})
	t.Cleanup(func() {
		hasEnded.Store(true)
		if reader, err := os.OpenFile(path, os.O_RDONLY|syscall.O_NONBLOCK, 0); err == nil {
			defer reader.Close()
		}
		writer.Wait()
	})
}

// A renewal may replace the files while a node starts. Open must then succeed or name the file.
func TestOpenDoesNotPanicIfATLSFileDisappears(t *testing.T) {
	for n := 1; n <= 3; n++ {
		for which := range 2 {
			ca := newCA(t)
			files := ca.write(ca.Issue("127.0.0.1"))
			lost := []string{files.CA, files.Key}[which]
			duringRead(t, files.CA, n, func() { assert.NoError(t, os.Remove(lost)) })
			l, err := memnet.New().Listen("127.0.0.1:0")
			require.NoError(t, err)
			if s, err := Open(Options{Listener: l, TLS: files, Log: discardLog}, newBank()); err != nil {
				assert.ErrorContains(t, err, lost)
			} else {
				assert.NoError(t, s.Close(t.Context()))
			}
		}
	}
}
