package histories

import (
	"fmt"
	"slices"
	"strings"
)

// A line of a Jepsen text that was cut may still parse: 45 reads as 4. But files that people type
// lack the final newline too, and often end with their violation. So the verdict stands, unless the
// last line reads a value that is the beginning of a written one. Even then, a violation in the
// earlier lines stands. The user adds the newline if the file is whole, or else deletes the line.

// doubtCutValue withholds a verdict that may rest on a cut value in the last line of a text.
func (p *pairing) doubtCutValue(o Options) {
	read, isAtEnd := p.valueAtEnd()
	if !isAtEnd {
		return
	}
	for i := range p.operations {
		written := p.operations[i].writtenValue()
		if len(written.text) <= len(read.text) || !strings.HasPrefix(written.text, read.text) {
			continue
		}
		reason := fmt.Sprintf("%s: the last line has no newline, and its value may be the beginning of %v; "+
			"delete the line if the file is truncated, and otherwise add the newline", p.where(p.unendedLine), written)
		wholeLines := []source{{name: p.file, content: p.text[:strings.LastIndexByte(p.text, '\n')+1]}}
		withoutLine := func() (*File, error) { return parse(p.file, wholeLines, o) }
		p.alternatives = append(p.alternatives, alternativeReading{overturns: onlyPass, reason: reason},
			alternativeReading{read: withoutLine, overturns: onlyViolation, reason: reason})
		return
	}
}

// valueAtEnd returns the value that the last line reads, if further characters could continue it.
func (p *pairing) valueAtEnd() (read value, found bool) {
	last := slices.IndexFunc(p.operations, func(o operation) bool { return o.endLine == p.unendedLine })
	if p.unendedLine == 0 || last < 0 {
		return read, false
	}
	o := &p.operations[last]
	endsInSpace := strings.TrimRight(p.text, " \t\r") != p.text
	isBare := o.answer.kind == number || o.answer.kind == name
	return o.answer, o.outcome == "ok" && o.observes() && isBare && !endsInSpace
}

// writtenValue returns the number or the name that an operation may have stored, or nothing.
func (o *operation) writtenValue() value {
	v := o.value
	if o.verb == "cas" && len(v.items) > 0 {
		v = v.items[len(v.items)-1]
	}
	if o.observes() || o.outcome == "fail" || v.kind != number && v.kind != name {
		return value{}
	}
	return v
}
