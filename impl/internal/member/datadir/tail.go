package datadir

import (
	"log/slog"

	"multipaxos/impl/disk"
)

// tailLogger is a directory that logs when disk.Open drops the end of the write-ahead log. That is
// harmless after a crash, but it is the only sign that a copy of such a directory is incomplete.
type tailLogger struct {
	disk.Files
	log *slog.Logger
}

// Unwrap returns the directory that the log is to use.
func (t tailLogger) Unwrap() disk.Files { return t.Files }

// DroppingTail is called before the log is changed.
func (t tailLogger) DroppingTail(segment string, offset, size int) {
	t.log.Warn("dropping an incomplete record at the end of the log: that is normal after a crash, "+
		"but if the file was cut short later, synced data is lost", "file", segment, "offset", offset, "bytes", size)
}
