package datadir

import (
	"errors"
	"io"
	"testing"

	"github.com/stretchr/testify/require"

	"multipaxos/impl/disk"
	"multipaxos/impl/internal/member/membertest"
)

func TestMarkerFilesAreSyncedAndReportEachFailure(t *testing.T) {
	for _, test := range []struct {
		write      func(*Dir) error
		operations int
	}{
		{func(s *Dir) error { return s.ReplaceFile("standing", "text") }, 6},
		{func(s *Dir) error { return s.guardRestore(true, true) }, 5}, // an empty file needs no write
	} {
		for failing := range test.operations + 1 {
			left := failing
			failOnce := func(_, _ string) error {
				if left--; left == -1 {
					return io.ErrShortWrite
				}
				return nil
			}
			err := test.write(&Dir{files: membertest.HookFiles(&disk.Memory{}, failOnce), wal: &disk.Log{}})
			require.Equal(t, failing < test.operations, errors.Is(err, io.ErrShortWrite), "operation %d", failing)
		}
	}
}
