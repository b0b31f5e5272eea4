package linear

import (
	"fmt"
	"slices"
	"strconv"
	"strings"
)

// A write of a store normally responds with "ok". A suffix of its input makes it say more:
//
//	add 1 returning new               the value afterwards
//	write 3 returning old             the value before
//	cas 3 4 returning success         true, or false if it was refused
//	write 3 returning version 17      17, if earlier writes of the key had lower versions
//	put-if 2 a returning nothing      unknown: it succeeded or was refused before its response
//
// The system chooses versions, so the model can only check their order, and takes them as input.

// A resultKind says what a write returns. The zero resultKind is a plain acknowledgment.
type resultKind string

const (
	newValue     resultKind = "new"
	oldValue     resultKind = "old"
	success      resultKind = "success"
	writeVersion resultKind = "version"
	noResult     resultKind = "nothing"
)

const successSuffix = " returning " + string(success)

// verbsWithResults are the canonical verbs that may have a suffix.
var verbsWithResults = []string{"write", "delete", "append", "concat", "add", "cas", "put-if"}

// access parses an operation, which may have a suffix. Each verb has a fixed number of arguments,
// so a value that is spelled like a suffix is never taken for one.
func (l layout) access(words []string) access {
	plain := l.plainAccess(words)
	if plain.verb != "" {
		return plain
	}

	version := int64(-1)
	if n := len(words); n > 3 && resultKind(words[n-2]) == writeVersion {
		if parsed, err := strconv.ParseUint(words[n-1], 10, 62); err == nil {
			version, words = int64(parsed), words[:n-1]
		}
	}
	n := len(words)
	if n < 3 || words[n-2] != "returning" {
		return plain
	}
	a, kind := l.plainAccess(words[:n-2]), resultKind(words[n-1])
	isKnown := version >= 0 || slices.Contains([]resultKind{newValue, oldValue, success, noResult}, kind)
	if !isKnown || !slices.Contains(verbsWithResults, a.verb) {
		return plain
	}
	a.returns, a.version = kind, version
	return a
}

// doReturning applies a write that has a suffix.
func (s *store) doReturning(a access) (output string) {
	before := s.value(a.key)
	if a.returns == writeVersion && a.version < before.nextVersion {
		return fmt.Sprintf("a version above %d", before.nextVersion-1)
	}

	output = s.do(a)
	after := s.value(a.key)
	isConditional := a.verb == "cas" || a.verb == "put-if"
	switch {
	case a.returns == success:
		return strconv.FormatBool(output == "ok")
	case a.returns == noResult:
		return "unknown"
	case output != "ok" && (!isConditional || a.returns == writeVersion):
		return output
	case a.returns == oldValue:
		return before.String()
	case a.returns == newValue:
		return after.String()
	}
	after.nextVersion = a.version + 1
	s.set(a.key, after)
	return strconv.FormatInt(a.version, 10)
}

// putIfVersion returns the successor of a value of the form [version value]. It reports false if
// the version is not the expected one.
func putIfVersion(current content, expected, value string) (next content, ok bool) {
	version, err := strconv.ParseUint(expected, 10, 63)
	if err != nil || len(current.items) != 2 || current.items[0] != expected {
		return current, false
	}
	return content{items: []string{strconv.FormatUint(version+1, 10), value}}, true
}

// resultValueAccesses returns the accesses of a write whose result says more than its input. It
// reports false if those of the plain write describe it.
func resultValueAccesses(a access, output string, answered bool) (accesses []valueAccess, differ bool) {
	switch {
	case !answered || a.returns == "" || a.returns == success && output == "true":
		return nil, false
	case a.returns == writeVersion && output == strconv.FormatInt(a.version, 10):
		return nil, false
	case a.returns == newValue && a.verb == "write" && output == a.arguments[0]:
		return nil, false
	case a.returns == oldValue && a.verb == "write":
		return []valueAccess{{readAccess, a.key, output}, {writeAccess, a.key, a.arguments[0]}}, true
	case a.returns == oldValue && (a.verb == "append" || a.verb == "concat"):
		return []valueAccess{{readAccess, a.key, output}, {appendAccess, a.key, a.arguments[0]}}, true
	}
	// A refusal may be due to any other value, even one that no operation read.
	return []valueAccess{{kind: updateAccess, key: a.key}}, true
}

// isRefusal reports whether a write responded that it changed nothing. A search can then treat it
// like a read.
func (t *traits) isRefusal(o *Operation) bool {
	return t.hasResults && o.Output == "false" && strings.HasSuffix(o.Input, successSuffix)
}
