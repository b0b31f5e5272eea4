package disk

import (
	"errors"
	"fmt"
	"strconv"
)

// This file detects that the newest file of the log is missing.
//
// The log is a series of numbered files, its segments. A directory that has lost its newest segment
// would pass for an intact one that ends with the previous segment. So the directory also has a
// head: an empty file whose name says where the log ends. While the log is open, the head is named
// head-N, which says that segment N exists. Close renames it to closed-N-SIZE; see tail.go. Earlier
// releases may ignore the head, so N may be lower than the newest segment.
//
// Invariant: a directory has a head before it has a segment whose first record says so, by
// flagHasHead. From then on the head is only renamed, and a crash leaves a renamed file at least
// one of its names. So an interrupted copy of a closed log is refused, whatever the order of its
// files: either it lacks the head, or the head says what else it lacks.

func headName(number uint64) string { return headPrefix + strconv.FormatUint(number, 10) }

// checkHead returns an error if a segment that existed is missing. l.head and l.closedAt come from
// the names of heads, and l.number is the newest segment that was found.
func (l *Log) checkHead() error {
	// The head moves only after its segment is durable, so a crash can leave it behind but never
	// ahead.
	newest := max(l.head, l.closedAt.number)
	if newest <= l.number {
		return nil
	}
	return damaged(fmt.Errorf("%s: the newest segment is missing", segmentName(newest)))
}

var errNoHead = errors.New("the file head-N or closed-N-SIZE is missing, as in an incomplete copy")

// ensureHead creates the head head-0, which names no segment, unless the directory has a head.
func (l *Log) ensureHead() error {
	l.hasHead = true
	// An existing head-0 is created again: the start that left it may have failed before that name
	// was durable.
	if l.headFile != "" && l.headFile != headName(0) {
		return nil
	}

	l.headFile = headName(0) + unfinished // a temporary name
	f, err := l.files.Create(l.headFile)
	if err != nil {
		return err
	}
	if err := errors.Join(f.Sync(), f.Close()); err != nil {
		return err
	}
	return l.renameHead(headName(0))
}

// renameHead renames the head. What the new name says about the log must already be durable.
func (l *Log) renameHead(to string) error {
	from := l.headFile
	l.headFile = to
	return l.files.Rename(from, to)
}
