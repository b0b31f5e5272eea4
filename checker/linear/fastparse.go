package linear

import (
	"strings"
	"time"
)

// A history file may have millions of lines, and nearly all were written by Write, in one canonical
// layout without spaces or escapes. This file parses that layout directly, without a JSON decoder.

// parseCanonical parses a line in exactly the layout of Write, ten times faster than parseEvent. It
// reports false for any other line, which is then left to parseEvent.
func parseCanonical(line string) (e Event, ok bool) {
	s := scanner{rest: line, ok: true}
	s.literal(`{"event":"`)
	kind := kindNamed(s.until('"'))
	if kind == 0 {
		return e, false
	}
	e.Kind = kind
	s.literal(`,"time":`)
	e.Time = time.Duration(s.number())
	// Each kind of event has its fields in a fixed order. Only a response's slot and before are
	// optional: Write omits them if they are 0, and never writes both.
	for _, f := range fieldsOf[kind] {
		if f.optional(kind) && !strings.HasPrefix(s.rest, `,"`+fieldNames[f]+`":`) {
			continue
		}
		s.literal(`,"`)
		s.literal(fieldNames[f])
		s.literal(`":`)
		// e.number and e.text point to the member of e that holds the field.
		if number := e.number(f); number != nil {
			*number = s.number()
			s.ok = s.ok && (*number != 0 || !f.optional(kind))
		} else {
			s.literal(`"`)
			*e.text(f) = s.until('"')
		}
	}
	s.literal(`}`)
	return e, s.ok && s.rest == "" && (e.Slot == 0 || e.Before == 0)
}

// A scanner consumes a line token by token. After an unexpected byte, ok stays false.
type scanner struct {
	rest string
	ok   bool
}

func (s *scanner) literal(want string) {
	rest, found := strings.CutPrefix(s.rest, want)
	s.rest, s.ok = rest, s.ok && found
}

// until consumes a string without escapes, and its terminator.
func (s *scanner) until(end byte) string {
	for i := range len(s.rest) {
		switch c := s.rest[i]; {
		case c == end:
			text := s.rest[:i]
			s.rest = s.rest[i+1:]
			return text
		case c == '\\' || c < ' ':
			s.ok = false
			return ""
		}
	}
	s.ok = false
	return ""
}

// number reads a decimal of up to 18 digits, which cannot overflow.
func (s *scanner) number() (value uint64) {
	i := 0
	for i < len(s.rest) && s.rest[i] >= '0' && s.rest[i] <= '9' {
		value = value*10 + uint64(s.rest[i]-'0')
		i++
	}
	s.ok = s.ok && i > 0 && i <= 18 && (i == 1 || s.rest[0] != '0')
	s.rest = s.rest[i:]
	return value
}
