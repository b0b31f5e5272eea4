package batch

import (
	"io"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"multipaxos/internal/system/usage"
)

// A state that fits into memory must still fit while it is restored or saved.
func TestLargeSnapshotIsNotCopiedRepeatedly(t *testing.T) {
	const size = 2 << 20
	state := strings.NewReader(strings.Repeat("x", size))
	open := func() io.Reader { return io.NewSectionReader(state, 0, size) } // read in pieces, like a file
	write := func(w io.Writer) error { _, err := io.Copy(w, open()); return err }
	for name, run := range map[string]func() error{
		"RestoreFrom": func() error { return RestoreFrom(silent{}, open()) },
		"Text":        func() error { _, err := Text(write); return err },
	} {
		require.Less(t, usage.AllocatedBy(func() { require.NoError(t, run(), name) }), 3*size, name)
	}
}
