package datadir

import (
	"log/slog"

	"multipaxos/impl/disk"
)

// tailLogger is a directory that logs the warnings about the end of its write-ahead log.
type tailLogger struct {
	disk.Files
	log *slog.Logger
}

// Unwrap returns the directory that the log is to use.
func (t tailLogger) Unwrap() disk.Files { return t.Files }

// DroppingTail is called before the log is changed. It is harmless after a crash, but it is the
// only sign that a copy of such a directory is incomplete.
func (t tailLogger) DroppingTail(segment string, offset, size int) {
	t.log.Warn("dropping an incomplete record at the end of the log: that is normal after a crash, "+
		"but if the file was cut short later, synced data is lost", "file", segment, "offset", offset, "bytes", size)
}

// CannotMarkClosed is called when all writes are synced.
func (t tailLogger) CannotMarkClosed(err error) {
	t.log.Warn("cannot record the clean shutdown: no data is lost, but an incomplete copy of the data directory "+
		"may go unnoticed", "reason", err)
}
