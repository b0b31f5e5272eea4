package sequential

import (
	"fmt"
	"strings"
)

// A signed deposit could be replayed, so each has a serial: a number in hexadecimal, which the bank
// pays only once. The bank cannot remember all serials. Beyond maxSerials it forgets the lowest,
// and from then on refuses that serial and all lower ones as expired. This file models that memory.

const (
	serialDigits = 24
	maxSerials   = 4096
)

// serials is what a bank remembers of its deposits. It is immutable, and nil in a bank of the old
// format 1, whose deposits have no serials.
type serials struct {
	expired string      // no deposit with this serial or a lower one is paid any more
	paid    table[bool] // the higher serials that have been paid
	count   int         // of paid
}

func (s *serials) isPaid(serial string) bool {
	_, exists := s.paid.get(serial)
	return exists
}

// with returns the serials after the payment of another one. If there are too many, the lowest
// expires.
func (s *serials) with(serial string) *serials {
	if s == nil {
		return nil
	}
	paid := s.paid.with(serial, true)
	if s.count < maxSerials {
		return &serials{s.expired, paid, s.count + 1}
	}
	lowest := paid.first()
	return &serials{lowest, paid.without(lowest), s.count}
}

func (s *serials) equal(other *serials) bool {
	if s == nil || other == nil {
		return s == other
	}
	return s.expired == other.expired && s.paid.equal(other.paid)
}

func isSerial(word string) bool {
	isOther := func(c rune) bool { return (c < '0' || c > '9') && (c < 'a' || c > 'f') }
	return len(word) == serialDigits && !strings.ContainsFunc(word, isOther)
}

// splitSerial splits the last word of a deposit. The serial is empty if there is none.
func splitSerial(word string) (serial, signature string) {
	if len(word) > serialDigits && isSerial(word[:serialDigits]) && isSignature(word[serialDigits:]) {
		return word[:serialDigits], word[serialDigits:]
	}
	return "", word
}

// parseSerials reads the words "#..EXPIRED #PAID #PAID" with which a snapshot's entries may begin.
func parseSerials(words []string) (s *serials, rest []string, err error) {
	s = &serials{}
	previous := ""
	for ; len(words) > 0 && strings.HasPrefix(words[0], "#"); words = words[1:] {
		serial, isExpired := strings.CutPrefix(words[0][1:], "..")
		isLateExpiry := isExpired && previous != "" // The expired serial must come first.
		switch {
		case !isSerial(serial):
			return nil, nil, fmt.Errorf("%.60q is not #<%d hexadecimal digits>", words[0], serialDigits)
		case serial <= previous || isLateExpiry:
			return nil, nil, fmt.Errorf("serials are not sorted: %q follows %q", words[0], previous)
		case s.count == maxSerials:
			return nil, nil, fmt.Errorf("more than %d serials", maxSerials)
		case isExpired:
			s.expired = serial
		default:
			s = s.with(serial)
		}
		previous = serial
	}
	return s, words, nil
}

// format returns the words that parseSerials reads, each after a space.
func (s *serials) format() string {
	var text strings.Builder
	if s.expired != "" {
		text.WriteString(" #.." + s.expired)
	}
	s.paid.root.each(func(serial string, _ bool) { text.WriteString(" #" + serial) })
	return text.String()
}
