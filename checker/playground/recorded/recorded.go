// Package recorded turns a failure that another tool has found into a run for the playground.
//
// It only reads the recording, and runs no handler, so it works in a program that lacks the bug.
// The page plays the result, and says so if that does not show the same violation.
package recorded

import (
	"bytes"
	"compress/zlib"
	"encoding/base64"
	"fmt"
	"net/url"
	"slices"
	"strings"

	"multipaxos/checker/playground/limits"
	"multipaxos/internal/version"
)

// A Run is a failure in the scenario language.
type Run struct {
	Moves      []string
	Events     []uint64 // the event of each move, if the run has a trace; the page shows these numbers
	Bug        string   // the known bug that must be on, if any
	Properties []string // what the run violates, by the names of the tool that found it
	Name       string   // the name of its file; without one, the page does not present the run as a failure
	TracePage  string   // the name of its trace page, if it can have one
}

// rules has the playground's name for each property that it checks. Of those that TLC reports,
// these are only Agreement and NoCallStuck.
var rules = map[string]string{
	"Refinement": "Refinement", "Agreement": "Agreement", "Linearizability": "Linearizability",
	"ReadsSeeAll": "ReadsSeeAll", "NoCallStuck": "Progress",
}

// Fragment returns the part of a link, from the # on, that opens the run.
func (r *Run) Fragment() string {
	var packed bytes.Buffer
	w := zlib.NewWriter(&packed)
	// Writing to a bytes.Buffer cannot fail.
	_, _ = w.Write([]byte(strings.Join(r.Moves, "\n")))
	_ = w.Close()

	fields := url.Values{"run": {base64.RawURLEncoding.EncodeToString(packed.Bytes())}}
	if r.Name != "" {
		fields.Set("failure", r.Name)
	}
	fields.Set("release", fmt.Sprint(version.Rules)) // the moves of an old trace name their own
	for _, property := range r.Properties {
		if rule, ok := rules[property]; ok {
			fields.Add("breaks", rule)
		} else {
			fields.Add("unchecked", property)
		}
	}
	if r.Events != nil {
		fields.Set("events", strings.ReplaceAll(strings.Trim(fmt.Sprint(r.Events), "[]"), " ", "."))
	}
	if r.Bug != "" {
		fields.Set("bug", r.Bug)
	}
	if r.TracePage != "" {
		fields.Set("trace", r.TracePage)
	}
	return "#sandbox&" + fields.Encode()
}

// moves is a list of commands.
type moves []string

func (m *moves) add(format string, args ...any) { *m = append(*m, fmt.Sprintf(format, args...)) }

func checkLimits(nodes, moves int) error {
	switch {
	case nodes > limits.Nodes:
		return fmt.Errorf("it has %d nodes, and the playground draws at most %d", nodes, limits.Nodes)
	case moves > limits.Moves:
		return fmt.Errorf("it has more than %d steps", limits.Moves)
	}
	return nil
}

// quote quotes a text for a command, whose words are joined by single spaces.
func quote(text string) string { return strings.ReplaceAll(fmt.Sprintf("%q", text), "  ", ` \x20`) }

// roleOf returns the role with which the name of a timer's action begins.
func roleOf(action string) string {
	roles := []string{"Replica", "Leader", "Scout", "Commander", "Requester", "Bootstrap"}
	if i := slices.IndexFunc(roles, func(role string) bool { return strings.HasPrefix(action, role) }); i >= 0 {
		return roles[i]
	}
	return action
}
