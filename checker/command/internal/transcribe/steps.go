package transcribe

// This file compares the steps in two traces. It works on their JSON, so that it also sees a field
// that a user adds to a message or a role.

import (
	"bytes"
	"cmp"
	"encoding/json"
	"fmt"
	"regexp"
	"strings"

	"multipaxos/impl/trace"
)

// A step is an event with an effect.
type step struct {
	event   uint64
	effects string
}

// compareSteps returns an error unless the played trace has the steps of the simulated one, in the
// same order. If mayContinue is set, it may have more steps after those.
func compareSteps(simulated, played []byte, mayContinue bool) error {
	want, failure, err := readSteps(simulated)
	if err != nil {
		return err
	}
	if failure != "" { // such a step has no event, and so no move
		rule, _, _ := strings.Cut(failure, ":")
		return fmt.Errorf("the trace lacks the step that violates %s", rule)
	}
	got, _, err := readSteps(played)
	if err != nil {
		return err
	}
	for i, s := range want {
		if i == len(got) || got[i].effects != s.effects {
			return fmt.Errorf("its moves take another course from event %d on", s.event)
		}
	}
	if len(got) > len(want) && !mayContinue {
		return fmt.Errorf("its moves take %d more steps", len(got)-len(want))
	}
	return nil
}

// readSteps returns the steps of a trace, and the text of its End.
func readSteps(text []byte) (steps []step, failure string, err error) {
	_, events, _ := bytes.Cut(text, []byte("\n"))
	names := renaming{}
	for line := range bytes.Lines(events) {
		var e struct {
			Seq                          uint64
			Node, Action, Text           string
			Writes, Sent, Answers, State json.RawMessage
		}
		if err := json.Unmarshal(line, &e); err != nil {
			return nil, "", err
		}
		if e.Action == trace.End {
			failure = e.Text
		}
		if len(e.Writes)+len(e.Sent)+len(e.Answers)+len(e.State) > 0 {
			effects := fmt.Sprintf("%s %s %s %s", e.Writes, messageID.ReplaceAll(e.Sent, nil), e.Answers, e.State)
			steps = append(steps, step{e.Seq, e.Node + names.apply(effects)})
		}
	}
	return steps, failure, nil
}

// These patterns match the numbers that the simulator and package scenario choose differently. They
// cannot match within a string, where each quote has a backslash.
var (
	messageID  = regexp.MustCompile(`"id":\d+,`)
	diskOrRead = regexp.MustCompile(`("disk":|"number":|"reading":|"client_id":0,"seq":)([1-9]\d*)`)
)

// A renaming numbers disks and reads in the order in which they first appear.
type renaming map[string]int

func (r renaming) apply(text string) string {
	return diskOrRead.ReplaceAllStringFunc(text, func(field string) string {
		m := diskOrRead.FindStringSubmatch(field)
		key, name := m[1], "read "+m[2]
		if key == `"disk":` {
			name = "disk " + m[2]
		}
		r[name] = cmp.Or(r[name], len(r)+1)
		return fmt.Sprint(key, r[name])
	})
}
