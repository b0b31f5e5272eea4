package disk

import (
	"bytes"
	"fmt"
	"strings"
)

// This file detects that the log has lost its last records while the node was stopped.
//
// The log's newest file, or segment, looks the same whether it has lost its end or a crash has torn
// its last write. To tell the two apart, Close records where the segment ends. It renames an empty
// file, the head (head.go), to closed-N-SIZE, which says that segment N ends after SIZE bytes of
// records.
//
// Invariant: the head gets that name only after those bytes are synced, and segment N is never
// written again, because each start begins a new one. So the name stays true, even if an earlier
// release, which ignores it, runs on the directory.

const closedPrefix = "closed-"

const closedFormat = closedPrefix + "%d-%d"

func closedName(p part) string { return fmt.Sprintf(closedFormat, p.number, p.size) }

// parseClosed is the inverse of closedName.
func parseClosed(name string) (p part, ok bool) {
	if !strings.HasPrefix(name, closedPrefix) {
		return p, false // Sscanf is slow to fail, and the simulator opens many directories.
	}
	_, err := fmt.Sscanf(name, closedFormat, &p.number, &p.size)
	return p, err == nil && name == closedName(p)
}

// markClosed records the end of the current segment, which must be synced.
func (l *Log) markClosed() error {
	if l.checkDirectory() != nil {
		return nil // the path may now lead to a directory whose files are not this log's to change
	}

	err := l.renameHead(closedName(l.part))
	if err != nil && l.observer != nil {
		// A full disk may refuse even a rename. Nothing is lost: the directory is as after a crash.
		l.observer.CannotMarkClosed(err)
		return nil
	}
	return err
}

// checkEnd takes the newest segment and the offset at which its intact records end. It returns an
// error if the segment had more when it was closed, or if the file that would say so is missing.
func (l *Log) checkEnd(newest *contents, end int) error {
	// The segment says that the directory had a head, but none was found.
	if newest.hasHead && l.headFile == "" {
		return damaged(errNoHead)
	}
	// l.closedAt has the N and SIZE from the head's name, and l.number is the newest segment.
	if l.closedAt.number != l.number || end >= l.closedAt.size {
		return nil
	}
	return l.closedAt.truncated(end)
}

// tornBytes returns how much of a segment follows its intact records, apart from unused space.
func tornBytes(segment []byte, end int) int {
	return max(0, len(bytes.TrimRight(segment, "\x00"))-end)
}

// observedFiles is a directory that wants the log's warnings: that Open drops a torn record, or
// that Close cannot record where the log ends. Unwrap returns the directory itself.
type observedFiles interface {
	Unwrap() Files
	DroppingTail(segment string, offset, size int)
	CannotMarkClosed(err error)
}
