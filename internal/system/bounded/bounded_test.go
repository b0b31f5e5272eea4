package bounded

import (
	"io"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"testing/iotest"

	"github.com/stretchr/testify/require"
)

func TestReadFileStopsAfterLimit(t *testing.T) {
	path := filepath.Join(t.TempDir(), "file")
	require.NoError(t, os.WriteFile(path, []byte("abcdef"), 0o644))
	for limit, want := range map[int64]string{2: "abc", 6: "abcdef"} {
		data, err := ReadFile(path, limit)
		require.NoError(t, err)
		require.Equal(t, want, string(data))
	}
}

// Package exec copies a child's output with io.Copy, which prefers a ReadFrom method to Write.
func TestLimitsHoldForCopy(t *testing.T) {
	head, tail := &Head{Limit: 4}, &Tail{Limit: 4}
	for _, w := range []io.Writer{head, tail} {
		n, err := io.Copy(w, iotest.OneByteReader(strings.NewReader("abcdef")))
		require.NoError(t, err)
		require.EqualValues(t, 6, n)
	}
	require.Equal(t, "abcd", string(head.Data))
	require.Equal(t, "cdef", tail.String())
}
