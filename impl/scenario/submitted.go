package scenario

// This file refuses an "expect no" that holds only because of a slip in a command or a request. An
// expectation may precede the call that it is about, so the whole scenario counts.

import (
	"fmt"
	"regexp"
	"slices"
	"strconv"
	"strings"
)

// submitted is what the lines of a scenario hand to its nodes. The texts are quoted as in
// the output.
type submitted struct {
	requests map[string]bool // such as c1#1
	commands map[string]bool
	queries  map[string]bool
}

var requestPattern = regexp.MustCompile(`\bc\d+#\d+`)

// findSubmitted reads the lines and does not play them, because a bug may keep one from applying.
func findSubmitted(scenario string) *submitted {
	s := &submitted{requests: map[string]bool{}, commands: map[string]bool{}, queries: map[string]bool{}}
	for _, b := range splitBlocks(scenario + "\n\n----") {
		for _, c := range b.commands {
			s.add(splitWords(c.text))
		}
	}
	return s
}

func (s *submitted) add(words []string) {
	texts := s.commands
	switch {
	case len(words) < 3:
		return
	case words[0] == "quietly":
		s.add(words[1:])
		return
	case words[1] == "times":
		s.add(words[2:])
		return
	case words[0] == "read":
		texts = s.queries
	case words[0] != "invoke" && words[0] != "inject":
		return
	}

	line := strings.Join(words, " ")
	for _, request := range requestPattern.FindAllString(withoutTexts(line), -1) {
		s.requests[request] = true
	}
	for _, quoted := range quotedText.FindAllString(line, -1) {
		if text, err := strconv.Unquote(quoted); err == nil {
			texts[strconv.Quote(text)] = true
		}
	}
}

// checkDenial returns an error if p, which has no match, names a command that the scenario never
// submits, or gives the input of a call as a response. It needs a World that plays a
// whole scenario.
func (w *World) checkDenial(v vocabulary, p pattern) error {
	if w.submitted == nil || w.Members == nil {
		return nil
	}
	line := strings.Join(p, " ")
	for _, request := range requestPattern.FindAllString(withoutTexts(line), -1) {
		if !w.submitted.requests[request] {
			return fmt.Errorf("the scenario never submits %s, so this line cannot fail", request)
		}
	}

	for _, at := range quotedText.FindAllStringIndex(line, -1) {
		text := line[at[0]:at[1]]
		isCommand, hasKey := w.submitted.commands[text], strings.HasSuffix(line[:at[0]], "=")
		switch {
		case v.hasOutputs && (isCommand || w.submitted.queries[text]):
			return fmt.Errorf(`%s is the input of a call, but a response has the output, such as "x=5"`, truncate(text))
		case !v.hasOutputs && !isCommand && !hasKey && !w.mayBeState(v, p, text):
			return fmt.Errorf("the scenario never submits the command %s, so this line cannot fail", truncate(text))
		}
	}
	return nil
}

// mayBeState reports whether a quoted text of p can stand for machine="…", whose key may
// be omitted.
func (w *World) mayBeState(v vocabulary, p pattern, quoted string) bool {
	forms := slices.DeleteFunc(slices.Clone(v.forms), func(f form) bool { return !slices.Contains(p, f.name) })
	if len(forms) == 0 {
		forms = v.forms
	}
	text, err := strconv.Unquote(quoted)
	return err == nil && vocabulary{forms: forms}.allows(`machine=""`) && w.NewMachine().Restore(text) == nil
}
