package disk

import (
	"bytes"
	"errors"
	"fmt"
)

// A segment that has lost its end looks like one whose last write a crash has torn. To tell them
// apart, Close creates the empty file closed-N-SIZE, whose name says that segment N ends after SIZE
// bytes of records.
//
// Invariant: the file is created only after those bytes are synced, and segment N is never written
// again, because each start begins a new one. So the file stays true, even if an earlier release,
// which ignores it, runs on the directory.

const closedFormat = "closed-%d-%d"

func closedName(p part) string { return fmt.Sprintf(closedFormat, p.number, p.size) }

// parseClosed is the inverse of closedName.
func parseClosed(name string) (p part, ok bool) {
	_, err := fmt.Sscanf(name, closedFormat, &p.number, &p.size)
	return p, err == nil && name == closedName(p)
}

// markClosed records the end of the current segment, which must be synced.
func (l *Log) markClosed() error {
	if l.checkDirectory() != nil {
		return nil // the path may now lead to a directory whose files are not this log's to change
	}

	name := closedName(l.part)
	if err := l.createEmpty(name + unfinished); err != nil {
		return err
	}
	return l.files.Rename(name+unfinished, name)
}

// checkEnd takes the offset at which the intact records of the newest segment end, and returns an
// error if the segment had more when it was closed.
func (l *Log) checkEnd(end int) error {
	if l.closedAt.number != l.number || end >= l.closedAt.size {
		return nil
	}
	return l.closedAt.truncated(end)
}

// tornBytes returns how much of a segment follows its intact records, apart from unused space.
func tornBytes(segment []byte, end int) int {
	return max(0, len(bytes.TrimRight(segment, "\x00"))-end)
}

// observedFiles is a directory whose owner wants to know when Open drops a torn record.
type observedFiles interface {
	Unwrap() Files
	DroppingTail(segment string, offset, size int)
}

func (l *Log) createEmpty(name string) error {
	f, err := l.files.Create(name)
	if err != nil {
		return err
	}
	return errors.Join(f.Sync(), f.Close())
}
