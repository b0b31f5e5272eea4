package scenario

// This file refuses a denial, a line that begins with "expect no", if it holds only because of a
// typing mistake.
//
// For example, the line expect no chosen "add x 6" can never fail in a scenario that submits only
// "add x 5". So the file collects all that the scenario submits: requests, such as c1#1, their
// commands, and reads. A denial may name only those. It may precede the call that it is about, so
// the whole scenario counts.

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
	requests map[string]bool    // each request in two forms, such as c1#1 and c1#1@N2
	commands map[string]bool    // the inputs of invoke and inject
	calls    map[[2]string]bool // a request without its node, and its command
	queries  map[string]bool    // the inputs of read
	reads    int                // the number of reads
}

var (
	requestPattern = regexp.MustCompile(`\b(c\d+#\d+)(?:@N\d+)?`)
	readPattern    = regexp.MustCompile(`\bread (\d+)\b`)
)

// findSubmitted collects what a scenario submits. It only reads the lines, and does not play them,
// because a bug may keep a line from taking effect.
func findSubmitted(scenario string) *submitted {
	s := &submitted{requests: map[string]bool{}, commands: map[string]bool{}, calls: map[[2]string]bool{},
		queries: map[string]bool{}}
	for _, b := range splitBlocks(scenario + "\n\n----") { // the dashes end an unfinished last block
		for _, c := range b.moves {
			s.add(splitWords(c.text), 1)
		}
	}
	return s
}

// add notes what a line submits if it is played the given number of times.
func (s *submitted) add(words []string, times int) {
	texts := s.commands // where the line's quoted texts belong
	switch {
	case len(words) < 3: // too short to submit anything
		return
	case words[0] == "quietly":
		s.add(words[1:], times)
		return
	case words[1] == "times":
		n, _ := strconv.Atoi(words[0]) // Playing the line reports an invalid count.
		s.add(words[2:], min(times*min(n, maxSteps), maxSteps))
		return
	case words[0] == "read":
		texts = s.queries
		s.reads += times
	case words[0] != "invoke" && words[0] != "inject":
		return
	}

	line := strings.Join(words, " ")
	requests := requestPattern.FindAllStringSubmatch(withoutTexts(line), -1)
	for _, request := range requests {
		withNode := request[0]
		if words[0] == "invoke" {
			withNode = request[1] + "@" + words[1]
		}
		s.requests[request[1]], s.requests[withNode] = true, true
	}
	for _, quoted := range quotedText.FindAllString(line, -1) {
		if text, err := strconv.Unquote(quoted); err == nil {
			texts[strconv.Quote(text)] = true
			for _, request := range requests {
				s.calls[[2]string{request[1], strconv.Quote(text)}] = true
			}
		}
	}
}

// checkDenial returns an error if p, which has no match, names a command or a read that the
// scenario never submits, or gives the input of a call as a response. p is the pattern of a denial,
// and v says what it is about, such as messages or responses. The check is skipped unless the World
// plays a whole scenario.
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

	if read := readPattern.FindStringSubmatch(withoutTexts(line)); read != nil {
		if n, err := strconv.Atoi(read[1]); err != nil || n > w.submitted.reads {
			return fmt.Errorf("the scenario has no %s, so this line cannot fail", truncate(read[0]))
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
	return w.submitted.checkCalls(splitWords(line))
}

// checkCalls returns an error if the words give a request the command of another one.
func (s *submitted) checkCalls(words []string) error {
	// Ignore the quoted texts that are no commands: states and outputs.
	words = slices.DeleteFunc(words, func(word string) bool {
		text := quotedText.FindString(word)
		isCommand := s.commands[text] && strings.HasPrefix(word, text)
		return text != "" && !isCommand
	})
	for _, item := range groupByItem(words) {
		line := strings.Join(item, " ")
		request, text := requestPattern.FindStringSubmatch(withoutTexts(line)), quotedText.FindString(line)
		if request != nil && text != "" && !s.calls[[2]string{request[1], text}] {
			return fmt.Errorf("the scenario never submits %s with the command %s, so this line cannot fail",
				request[1], truncate(text))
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
