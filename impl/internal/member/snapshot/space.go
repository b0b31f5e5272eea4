package snapshot

import (
	"fmt"
	"log/slog"

	"multipaxos/impl/internal/member/base"
)

// A snapshot that fills the disk would stop the member at the next write to its log. Its peer would
// then turn to the next member, and stop that too. So both sides leave room for the log. They go
// only by known sizes, since an estimate that is too high would prevent a repair for good.
// The free space is known on Linux, macOS and FreeBSD. If a snapshot does not fit, the member warns
// and tries again later.

// maxReserve is the space that is left for the log. A smaller snapshot leaves its own size.
const maxReserve = 64 << 20

func reserveFor(size uint64) uint64 { return min(size, maxReserve) }

// checkSpace returns an error if the data directory is known to have fewer bytes free than needed.
func checkSpace(wal base.WAL, needed uint64) error {
	if free, err := wal.FreeSpace(); err == nil && free < needed {
		return fmt.Errorf("not enough free space in the data directory: %d bytes are needed, and %d are free",
			needed, free)
	}
	return nil
}

// removeDiscarded frees the space of discarded files now, since an idle node writes no checkpoint
// that would.
func removeDiscarded(wal base.WAL, log *slog.Logger) func() (finish func()) {
	return func() (finish func()) {
		err := wal.RemoveObsolete()
		return func() {
			if err != nil {
				log.Warn("cannot remove obsolete files: the next checkpoint tries again", "reason", err)
			}
		}
	}
}
