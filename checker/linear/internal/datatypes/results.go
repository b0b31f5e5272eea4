package datatypes

import (
	"fmt"
	"slices"
	"strconv"
	"strings"

	"multipaxos/checker/linear/internal/semantics"
)

// A write of a [Store] normally responds with "ok". Many systems say more, and that helps to find
// the order. A suffix of the input tells the model which result the write returns:
//
//	add 1 returning new               the value afterwards
//	write 3 returning old             the value before
//	cas 3 4 returning success         true, or false if it was refused
//	write 3 returning version 17      17, if earlier writes of the key had lower versions
//	put-if 2 a returning nothing      "unknown": it has succeeded or was refused, before it returned
//
// The system chooses versions, so the model can only check their order, and takes them as input.

// A ResultKind says what a write returns. The zero ResultKind is a plain acknowledgment.
type ResultKind string

// The results that a suffix may name.
const (
	NewValue     ResultKind = "new"
	OldValue     ResultKind = "old"
	Success      ResultKind = "success"
	WriteVersion ResultKind = "version"
	NoResult     ResultKind = "nothing"
)

const successSuffix = " returning " + string(Success)

// verbsWithResults are the canonical verbs that may have a suffix.
var verbsWithResults = []string{"write", "delete", "append", "concat", "add", "cas", "put-if"}

// parseAccess parses an operation, which may have a suffix. Each verb has a fixed number of
// arguments, so a value that is spelled like a suffix is never taken for one.
func (l Layout) parseAccess(words []string) Access {
	plain := l.plainAccess(words)
	if plain.Verb != "" {
		return plain
	}

	version := int64(-1)
	if n := len(words); n > 3 && ResultKind(words[n-2]) == WriteVersion {
		if parsed, err := strconv.ParseUint(words[n-1], 10, 62); err == nil {
			version, words = int64(parsed), words[:n-1]
		}
	}
	n := len(words)
	if n < 3 || words[n-2] != "returning" {
		return plain
	}
	a, kind := l.plainAccess(words[:n-2]), ResultKind(words[n-1])
	isKnown := version >= 0 || slices.Contains([]ResultKind{NewValue, OldValue, Success, NoResult}, kind)
	if !isKnown || !slices.Contains(verbsWithResults, a.Verb) {
		return plain
	}
	a.Returns, a.Version = kind, version
	return a
}

// doReturning applies a write that has a suffix.
func (s *Store) doReturning(a Access) (output string) {
	before := s.Value(a.Key)
	if a.Returns == WriteVersion && a.Version < before.NextVersion {
		return fmt.Sprintf("a version above %d", before.NextVersion-1)
	}

	output = s.do(a)
	after := s.Value(a.Key)
	isConditional := a.Verb == "cas" || a.Verb == "put-if"
	switch {
	case a.Returns == Success:
		return strconv.FormatBool(output == "ok")
	case a.Returns == NoResult:
		return "unknown"
	case output != "ok" && (!isConditional || a.Returns == WriteVersion): // A refused cas or put-if still has a value.
		return output
	case a.Returns == OldValue:
		return before.String()
	case a.Returns == NewValue:
		return after.String()
	}
	// The write returns a version.
	after.NextVersion = a.Version + 1
	s.Set(a.Key, after)
	return strconv.FormatInt(a.Version, 10)
}

// putIfVersion returns the successor of a value of the form [version value]. It reports false if
// the version is not the expected one.
func putIfVersion(current Value, expected, value string) (next Value, ok bool) {
	version, err := strconv.ParseUint(expected, 10, 63)
	if err != nil || len(current.Items) != 2 || current.Items[0] != expected {
		return current, false
	}
	return Value{Items: []string{strconv.FormatUint(version+1, 10), value}}, true
}

// resultValueAccesses returns the accesses of a write whose result says more than its input. It
// reports false if those of the plain write describe it.
func resultValueAccesses(a Access, output string, answered bool) (accesses []semantics.ValueAccess, saysMore bool) {
	returnsTrue := a.Returns == Success && output == "true"
	switch {
	case !answered || a.Returns == "" || returnsTrue:
		return nil, false
	case a.Returns == WriteVersion && output == strconv.FormatInt(a.Version, 10):
		return nil, false
	case a.Returns == NewValue && a.Verb == "write" && output == a.Arguments[0]:
		return nil, false
	case a.Returns == OldValue && a.Verb == "write":
		return []semantics.ValueAccess{semantics.Read(a.Key, output), semantics.Write(a.Key, a.Arguments[0])}, true
	case a.Returns == OldValue && (a.Verb == "append" || a.Verb == "concat"):
		return []semantics.ValueAccess{semantics.Read(a.Key, output), semantics.Append(a.Key, a.Arguments[0])}, true
	}
	// A refusal may be due to any other value, even one that no operation read.
	return []semantics.ValueAccess{semantics.Update(a.Key)}, true
}

// isRefusal reports whether a write responded that it changed nothing.
func isRefusal(input, output string) bool {
	return output == "false" && strings.HasSuffix(input, successSuffix)
}
