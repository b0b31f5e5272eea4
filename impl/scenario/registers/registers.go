// Package registers holds the state machine of scenarios, which is small enough to follow by eye.
package registers

import (
	"fmt"
	"slices"
	"strconv"
	"strings"
)

// Registers are named integers. "add x 2" adds to one and returns its value, "get x" returns the
// value, and "boom" panics.
type Registers map[string]int

// Apply executes a command.
func (r Registers) Apply(input string) string {
	words := strings.Fields(input)
	switch {
	case input == "boom":
		panic("boom")
	case len(words) == 3 && words[0] == "add":
		n, err := strconv.Atoi(words[2])
		if err != nil {
			return "error not a number"
		}
		r[words[1]] += n
	case len(words) != 2 || words[0] != "get":
		return "error unknown command: use add, get or boom"
	}
	return fmt.Sprintf("%s=%d", words[1], r[words[1]])
}

// Read executes "get x".
func (r Registers) Read(query string) string {
	if strings.HasPrefix(query, "add ") {
		return "error only get is read-only"
	}
	return r.Apply(query)
}

// A name may contain the separators of a snapshot, but never a space.
var (
	escape   = strings.NewReplacer(",", " comma ", "=", " equals ")
	unescape = strings.NewReplacer(" comma ", ",", " equals ", "=")
)

// Snapshot lists the registers by name.
func (r Registers) Snapshot() string {
	var parts []string
	for name, n := range r {
		parts = append(parts, fmt.Sprintf("%s=%d", escape.Replace(name), n))
	}
	slices.Sort(parts)
	return strings.Join(parts, ",")
}

// Restore reads what Snapshot writes.
func (r Registers) Restore(snapshot string) error {
	clear(r)
	if snapshot == "" {
		return nil
	}
	for part := range strings.SplitSeq(snapshot, ",") {
		name, value, _ := strings.Cut(part, "=")
		n, err := strconv.Atoi(value)
		if err != nil {
			return fmt.Errorf("%q is not name=number", part)
		}
		r[unescape.Replace(name)] = n
	}
	return nil
}
