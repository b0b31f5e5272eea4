package disk

import (
	"fmt"
	"strconv"
)

// The empty file head-N records that segment N exists. Without it, a directory that has lost its
// newest segment would pass for an intact one that ends with the previous segment. Earlier releases
// ignore the file, so N may be lower than the newest segment.

func headName(number uint64) string { return headPrefix + strconv.FormatUint(number, 10) }

// checkHead returns an error if a segment that existed is missing.
func (l *Log) checkHead() error {
	// The head moves only after its segment is durable, so a crash can leave it behind but never
	// ahead.
	newest := max(l.head, l.closedAt.number)
	if newest <= l.number {
		return nil
	}
	return damaged(fmt.Errorf("%s: the newest segment is missing", segmentName(newest)))
}

// advanceHead records the current segment, which must be durable.
func (l *Log) advanceHead() error {
	from := headName(l.head)
	if l.head == 0 {
		from = headName(l.number) + unfinished
		if err := l.createEmpty(from); err != nil {
			return err
		}
	}
	l.head = l.number
	return l.files.Rename(from, headName(l.head))
}
