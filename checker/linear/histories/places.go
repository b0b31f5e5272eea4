package histories

import (
	"cmp"
	"fmt"
	"sort"
	"strings"

	"multipaxos/checker/linear"
)

// Values and operations know their location as one number, which is usually a line of the file. But
// operations with times may come from several files, or all stand on one line. Their readers count
// on from file to file, and count each further operation of a line as a line of its own. A table of
// places translates those numbers back.
type places struct {
	starts []place // in the order of their numbers

	// These describe the file that is being read.
	scanned   int // the offset up to which line breaks were sought
	lineStart int // the offset of the line that contains it
	marked    int // the number of the latest operation
}

// A place is the location of a number. Later numbers are the lines that follow it.
type place struct {
	number int
	line   linear.Line
}

// inSequence calls read for each reader, and returns a reader for messages about all their files.
func inSequence(name string, readers []*reader, read func(*reader)) *reader {
	p, next := new(places), 1
	for _, r := range readers {
		*p = places{starts: append(p.starts, place{next, linear.Line{File: r.file, Number: 1}})}
		r.places, r.line = p, next
		read(r)
		next = r.line + 1
	}
	return &reader{file: name, places: p, intake: readers[0].intake}
}

// markColumn gives the operation that begins here a number of its own, if another one began on the
// same line.
func (r *reader) markColumn() {
	p := r.places
	if p == nil {
		return
	}
	if i := strings.LastIndexByte(r.text[p.scanned:r.at], '\n'); i >= 0 {
		p.lineStart = p.scanned + i + 1
	}
	p.scanned = r.at

	if r.line == p.marked {
		line := r.locate(r.line)
		line.Column = r.at - p.lineStart + 1
		r.line++
		p.starts = append(p.starts, place{r.line, line})
	}
	p.marked = r.line
}

// locate translates a number. The result names no file if the history is an ordinary one.
func (r *reader) locate(number int) linear.Line {
	if r.places == nil {
		return linear.Line{Number: number}
	}
	starts := r.places.starts
	start := starts[max(0, sort.Search(len(starts), func(i int) bool { return starts[i].number > number })-1)]
	if number == start.number {
		return start.line
	}
	return linear.Line{File: start.line.File, Number: start.line.Number + number - start.number}
}

// where returns the location with which a message begins.
func (r *reader) where(number int) string {
	line := r.locate(number)
	line.File = cmp.Or(line.File, r.file)
	return line.String()
}

// lineName refers to another line within a message.
func (r *reader) lineName(number int) string {
	if r.places == nil {
		return fmt.Sprintf("line %d", number)
	}
	return r.where(number)
}
