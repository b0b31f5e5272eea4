package datadir

import (
	"log/slog"

	"multipaxos/impl/disk"
)

// tailLogger wraps a directory for package disk, which calls the methods below if it has a problem
// with the end of the write-ahead log. They log a warning.
type tailLogger struct {
	disk.Files
	log *slog.Logger
}

// Unwrap returns the directory that the log is to use.
func (t tailLogger) Unwrap() disk.Files { return t.Files }

// DroppingTail is called before an incomplete last record is dropped. Such a record is harmless
// after a crash, but it is also the only sign that a copy of a crashed node's directory is
// incomplete.
func (t tailLogger) DroppingTail(segment string, offset, size int) {
	t.log.Warn("dropping an incomplete record at the end of the log: that is normal after a crash, "+
		"but if the file was cut short later, synced data is lost", "file", segment, "offset", offset, "bytes", size)
}

// CannotMarkClosed is called if Close has synced all writes, but cannot record where the log ends.
func (t tailLogger) CannotMarkClosed(err error) {
	t.log.Warn("cannot record the clean shutdown: no data is lost, but an incomplete copy of the data directory "+
		"may go unnoticed", "reason", err)
}
