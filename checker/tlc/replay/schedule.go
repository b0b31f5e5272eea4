package replay

import (
	"bufio"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"slices"
	"strings"

	"multipaxos/checker/tlc/tlavalue"
	"multipaxos/internal/text/strictjson"
	"multipaxos/internal/text/textfile"
)

// This file reads and writes schedules. A schedule is a behavior of TLC in a file, so that it can
// be replayed against the protocol's code without TLC. Each line is one JSON object. The first line
// is a [Header], the second the initial state, and each further line a step with its changes.
// Values are in TLA+ syntax.

// Format is the version of schedules.
const Format = "multipaxos replay 10"

// Header is the first line of a schedule.
type Header struct {
	Format   string `json:"format"`
	Name     string `json:"name"`
	Model    Model  `json:"model"`
	Steps    int    `json:"steps"`
	Property string `json:"property,omitempty"` // the property that the last state or step violates
	Plant    string `json:"plant,omitempty"`    // the planted bug with which the code takes all steps
	Refuses  int    `json:"refuses,omitempty"`  // the first step that the unmodified code rejects
	// If Refuses is 0, the unmodified code also takes all steps, and the property holds: the flaw
	// is a missing next step.
}

// A line holds a step, and the changes from one state to the next. Becomes has the new value of
// each changed variable, under a key like "replica[2]". Answers are the responses to clients.
type line struct {
	Step int `json:"step"`
	Event
	Becomes map[string]string `json:"becomes,omitempty"`
	Sent    []string          `json:"sent,omitempty"`
	Gone    []string          `json:"gone,omitempty"` // the messages that the specification discards
	Answers []string          `json:"answers,omitempty"`
	Crashes uint64            `json:"crashes,omitempty"` // the total so far
}

// diffStates returns the line that leads from old to s.
func diffStates(step int, e Event, old, s *State) line {
	l := line{Step: step, Event: e, Becomes: map[string]string{}, Crashes: s.Crashes}
	for n := range s.Nodes {
		for i, name := range nodeVars {
			if s.Nodes[n][i] != old.Nodes[n][i] {
				l.Becomes[fmt.Sprintf("%s[%d]", name, n+1)] = s.Nodes[n][i]
			}
		}
	}
	l.Sent, l.Gone = difference(s.Msgs, old.Msgs, strings.Compare), difference(old.Msgs, s.Msgs, strings.Compare)
	l.Answers = difference(s.Answers, old.Answers, strings.Compare)
	return l
}

// difference returns the elements of list that are not in the sorted list other.
func difference[T any](list, other []T, compare func(a, b T) int) []T {
	return slices.DeleteFunc(slices.Clone(list), func(x T) bool {
		_, ok := slices.BinarySearchFunc(other, x, compare)
		return ok
	})
}

// apply returns the state that l leads to from old.
func (l *line) apply(old *State) (State, error) {
	s := State{Nodes: slices.Clone(old.Nodes), Crashes: l.Crashes}
	for key, text := range l.Becomes {
		name, rest, _ := strings.Cut(key, "[")
		var n int
		_, err := fmt.Sscanf(rest, "%d]", &n)
		i := slices.Index(nodeVars[:], name)
		if err != nil || i < 0 || n < 1 || n > len(s.Nodes) || key != fmt.Sprintf("%s[%d]", name, n) {
			return s, fmt.Errorf("becomes: invalid key %q: it must name a variable and a node, as in replica[1]", key)
		}
		s.Nodes[n-1][i] = text
	}
	var err error
	if s.Msgs, err = updateSet("sent", "gone", old.Msgs, l.Sent, l.Gone); err != nil {
		return s, err
	}
	s.Answers, err = updateSet("answers", "", old.Answers, l.Answers, nil)
	return s, err
}

// updateSet adds and removes elements of a sorted set. The two keys name the lists in errors.
func updateSet(addKey, removeKey string, old, add, remove []string) ([]string, error) {
	for i, text := range add {
		if slices.Contains(old, text) || slices.Contains(add[:i], text) {
			return nil, fmt.Errorf("%s: duplicate element %s", addKey, text)
		}
	}
	for _, text := range remove {
		if !slices.Contains(old, text) {
			return nil, fmt.Errorf("%s: the previous state does not contain %s", removeKey, text)
		}
	}
	list := append(difference(old, slices.Sorted(slices.Values(remove)), strings.Compare), add...)
	slices.Sort(list)
	return list, nil
}

// texts returns the TLA+ values in l.
func (l *line) texts() []string {
	list := slices.Concat(l.Sent, l.Gone, l.Answers)
	for _, text := range l.Becomes {
		list = append(list, text)
	}
	if l.Message != "" {
		list = append(list, l.Message)
	}
	slices.Sort(list) // so that the first error does not depend on map order
	return list
}

// WriteSchedule writes a behavior.
func WriteSchedule(w io.Writer, h Header, b *Behaviour) error {
	h.Format, h.Name, h.Steps = Format, b.Name, len(b.Steps)
	out := bufio.NewWriter(w)
	encoder := json.NewEncoder(out)
	encoder.SetEscapeHTML(false) // TLA+ text is full of < and >
	if err := encoder.Encode(h); err != nil {
		return err
	}
	old := &State{Nodes: make([]nodeTexts, len(h.Model.Nodes))}
	if err := encoder.Encode(diffStates(0, Event{Action: "Init"}, old, &b.First)); err != nil {
		return err
	}
	old = &b.First
	for i := range b.Steps {
		if err := encoder.Encode(diffStates(i+1, b.Steps[i].Event, old, &b.Steps[i].State)); err != nil {
			return err
		}
		old = &b.Steps[i].State
	}
	return out.Flush()
}

const (
	maxLine  = 1 << 20 // bytes
	maxSteps = 1 << 16
)

// ReadSchedule reads the output of WriteSchedule. Its errors begin with name and the line number.
func ReadSchedule(name string, r io.Reader) (Header, *Behaviour, error) {
	s := scheduleReader{lines: bufio.NewReaderSize(textfile.NewReader(r), maxLine)}
	err := s.read()
	if err != nil {
		err = fmt.Errorf("%s:%d: %w", name, max(s.number, 1), err)
	}
	return s.header, &s.behaviour, err
}

type scheduleReader struct {
	lines     *bufio.Reader
	number    int // the number of the current line
	header    Header
	earlier   *formatUpgrader // nil unless the schedule is in firstFormat
	behaviour Behaviour
}

func (s *scheduleReader) read() error {
	if err := s.readLine(&s.header); err != nil {
		return err
	}
	h := &s.header
	// Each earlier format also lacks all that the formats after it lack. See earlier.go.
	switch h.Format {
	case firstFormat:
		s.earlier = &formatUpgrader{&h.Model, map[string]string{}, map[string]string{}}
		fallthrough
	case secondFormat:
		h.Model.predatesStoredDecisions = true
		fallthrough
	case thirdFormat:
		h.Model.predatesLearnerLogs = true
		fallthrough
	case fourthFormat, fifthFormat, sixthFormat, seventhFormat, eighthFormat, ninthFormat:
		h.Format, h.Model.hasEarlierRoles = Format, true
	}
	if err := h.validate(); err != nil {
		return err
	}
	s.behaviour.Name = h.Name
	old := &State{Nodes: make([]nodeTexts, len(h.Model.Nodes))}
	for step := 0; step <= h.Steps; step++ {
		e, state, err := s.readStep(step, old)
		if err != nil {
			return err
		}
		if old = &state; step == 0 {
			s.behaviour.First = state
			continue
		}
		s.behaviour.Steps = append(s.behaviour.Steps, Step{e, state})
	}
	s.number++
	if _, err := s.lines.ReadByte(); err != io.EOF {
		return fmt.Errorf("unexpected data after the last of %d steps", h.Steps)
	}
	return nil
}

func (h *Header) validate() error {
	switch {
	case h.Format != Format:
		return fmt.Errorf("unsupported format %q: this program reads %q", h.Format, Format)
	case h.Steps < 0 || h.Steps > maxSteps:
		return fmt.Errorf("steps: %d is out of range 0 to %d", h.Steps, maxSteps)
	case h.Refuses < 0 || h.Refuses > h.Steps:
		return fmt.Errorf("refuses: step %d is out of range 0 to %d", h.Refuses, h.Steps)
	case h.Refuses > 0 && h.Plant == "":
		return errors.New(`the key "refuses" requires the key "plant"`)
	case h.Plant != "" && h.Property == "":
		return errors.New(`the key "plant" requires the key "property"`)
	case h.Property != "" && !isCheckable(h.Property):
		return fmt.Errorf("unknown property %q", h.Property)
	}
	return h.Model.validate()
}

// readStep reads the line of a step.
func (s *scheduleReader) readStep(step int, old *State) (Event, State, error) {
	var l line
	if err := s.readLine(&l); err != nil {
		return l.Event, State{}, err
	}
	switch {
	case l.Step != step:
		return l.Event, State{}, fmt.Errorf("step number is %d, want %d", l.Step, step)
	case (step == 0) != (l.Action == "Init"):
		return l.Event, State{}, fmt.Errorf("step %d has action %q, but exactly step 0 must be Init", step, l.Action)
	case step > 0 && !isReplayable(l.Action):
		return l.Event, State{}, fmt.Errorf("unknown action %q", l.Action)
	}
	for _, text := range l.texts() {
		v, err := tlavalue.Parse(text)
		if err == nil && v.Canonical() != text {
			err = fmt.Errorf("value is not in canonical form: got %[2]s, want %[1]s", v.Canonical(), text)
		}
		if err != nil {
			return l.Event, State{}, err
		}
	}
	if s.earlier != nil {
		s.earlier.convert(&l)
	}
	state, err := l.apply(old)
	return l.Event, state, err
}

// readLine reads a line into v.
func (s *scheduleReader) readLine(v any) error {
	s.number++
	text, err := s.lines.ReadSlice('\n')
	switch {
	case errors.Is(err, bufio.ErrBufferFull):
		return fmt.Errorf("line is longer than %d bytes", maxLine)
	case err == io.EOF && len(text) > 0:
		return errors.New("last line is truncated")
	case err == io.EOF && s.number == 1:
		return errors.New("file is empty")
	case err == io.EOF:
		return fmt.Errorf("file ends after %d of %d steps", max(s.number-3, 0), s.header.Steps)
	case err != nil:
		return err
	}
	return strictjson.Unmarshal(text, v)
}
