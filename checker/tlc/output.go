package tlc

import (
	"bufio"
	"errors"
	"fmt"
	"io"
	"regexp"
	"strconv"
	"strings"

	"multipaxos/checker/tlc/tlavalue"
)

// Codes of TLC's -tool messages (tlc2.output.EC) that this package acts on.
const (
	codeException             = 1000
	codeOutOfMemory           = 1001
	codeOutOfMemoryInit       = 1002
	codeOutOfMemoryLiveness   = 1003
	codeErrorPositions        = 2103
	codeAssumptionFalse       = 2104
	codeInvariantInitial      = 2107
	codePropertyInitial       = 2108
	codeInvariantViolated     = 2110
	codeActionPropertyInvalid = 2112
	codeDeadlock              = 2114
	codeTemporalViolated      = 2116
	codeTraceFollows          = 2121
	codeBackToState           = 2122
	codeSubscriptUnknown      = 2139
	codeSubscriptIncomplete   = 2140
	codeFinished              = 2186
	codeNoError               = 2193
	codeDepth                 = 2194
	codeStats                 = 2199
	codeProgress              = 2200
	codeCoverageStart         = 2201
	codeSimulationProgress    = 2209
	codeState                 = 2217
	codeStuttering            = 2218
	codeCounterExample        = 2264
	codeLivenessSymmetry      = 2279
	codeLivenessConstraints   = 2284
	codeCollector             = 2401
	codeActionCoverage        = 2772
	codeParseFailed           = 3002
	codeConfigMissing         = 5001
	codeConfigSyntax          = 5006
)

// Severities of TLC's -tool messages (tlc2.output.MP).
const (
	severityError   = 1
	severityTLCBug  = 2
	severityWarning = 3
)

const (
	frame       = "@!@!@"
	startPrefix = frame + "STARTMSG "
	endPrefix   = frame + "ENDMSG "

	// maxLine limits one line of TLC's output. A state with thousands of messages fits.
	maxLine = 16 << 20
)

// A message is one frame of TLC's -tool output. Code 0 marks unframed text, which SANY writes.
type message struct {
	code, severity int
	text           string
}

// readMessages calls handle for each message and each unframed line of r. Messages can nest, as
// when an exception carries one; the inner message is handled first.
func readMessages(r io.Reader, handle func(message)) error {
	scanner := bufio.NewScanner(r)
	scanner.Buffer(make([]byte, 0, 64<<10), maxLine)
	var open []message
	for scanner.Scan() {
		line := scanner.Text()
		switch {
		case strings.Contains(line, startPrefix):
			m, err := parseStart(line[strings.Index(line, startPrefix)+len(startPrefix):])
			if err != nil {
				return err
			}
			open = append(open, m)
		case strings.HasPrefix(line, endPrefix):
			if len(open) == 0 {
				return fmt.Errorf("TLC output: %q has no matching STARTMSG", line)
			}
			last := len(open) - 1
			handle(open[last])
			if last > 0 {
				open[last-1].text += open[last].text // The inner message is the cause of the outer one.
			}
			open = open[:last]
		case len(open) > 0:
			open[len(open)-1].text += line + "\n"
		default:
			handle(message{text: line})
		}
	}
	if errors.Is(scanner.Err(), bufio.ErrTooLong) {
		return fmt.Errorf("TLC output: a line is longer than %d bytes", maxLine)
	}
	return scanner.Err()
}

// parseStart reads "2190:0 @!@!@".
func parseStart(s string) (message, error) {
	var m message
	if _, err := fmt.Sscanf(s, "%d:%d "+frame, &m.code, &m.severity); err != nil {
		return m, fmt.Errorf("TLC output: malformed message header %q", s)
	}
	return m, nil
}

// parser turns messages into a Result.
type parser struct {
	result   Result
	progress func(Progress)
	output   func(string)
	cfg      string // cfg and module are paths, for error messages.
	module   string

	finished bool // finished is set once TLC reports its end, successful or not.
	noError  bool // noError is set once TLC reports a complete search.
	hasStats bool
	problem  problem // problem is the first error that is not a verdict.
	sany     sanyLog

	violatesLiveness bool // the counterexample is one of liveness
	hasSymmetry      bool // TLC has warned that it checks liveness under symmetry
}

// problem is an error TLC reported about its input or itself.
type problem struct {
	code     int
	text     string
	location string // location is the innermost expression: "line 5, column 14 ... in M".
}

func (p *parser) handle(m message) {
	switch m.code {
	case 0:
		p.sany.add(m.text)
		if p.output != nil {
			p.output(m.text)
		}
	case codeFinished:
		p.finished = true
	case codeNoError:
		p.noError = true
	case codeState, codeStuttering, codeBackToState:
		p.addState(m)
	case codeProgress, codeSimulationProgress, codeStats:
		p.addCounts(m)
	case codeDepth:
		p.result.Depth = int(firstNumber(m.text))
	case codeCoverageStart:
		p.result.Coverage = nil // Each report is cumulative.
	case codeActionCoverage:
		p.addCoverage(m.text)
	case codeTraceFollows, codeCounterExample:
	case codeErrorPositions:
		p.problem.location = lastPosition(m.text)
	default:
		p.handleVerdict(m)
	}
}

func (p *parser) handleVerdict(m message) {
	switch m.code {
	case codeInvariantViolated, codeInvariantInitial:
		p.violated(InvariantViolated, wordAfter(m.text, "Invariant "))
	case codeActionPropertyInvalid:
		p.violated(PropertyViolated, wordAfter(m.text, "Action property "))
	case codePropertyInitial:
		p.violated(PropertyViolated, wordAfter(m.text, "Property "))
	case codeTemporalViolated:
		p.violatesLiveness = p.result.Verdict == NoVerdict
		p.violated(PropertyViolated, "")
	case codeDeadlock:
		p.violated(Deadlocked, "Deadlock")
	case codeAssumptionFalse:
		p.violated(AssumptionFalse, wordAfter(m.text, "Assumption "))
	default:
		p.handleProblem(m)
		return
	}
	if m.code == codeInvariantInitial || m.code == codePropertyInitial {
		p.addInitialState(m.text)
	}
}

func (p *parser) violated(v Verdict, property string) {
	if p.result.Verdict == NoVerdict { // The trace belongs to the first violation.
		p.result.Verdict, p.result.Property = v, property
	}
}

// invalidatesPass reports whether a warning means that TLC may miss violations. Symmetry and
// constraints hide liveness violations, and a subscript that omits a variable allows behaviors that
// TLC does not explore.
func invalidatesPass(code int) bool {
	return code == codeLivenessSymmetry || code == codeLivenessConstraints || code == codeSubscriptUnknown ||
		code == codeSubscriptIncomplete
}

func isConfig(code int) bool { return code >= codeConfigMissing && code <= codeConfigSyntax }

// handleProblem records the first error. A nested message, which has severity 0, arrives before the
// generic exception that wraps it, and thus takes precedence.
func (p *parser) handleProblem(m message) {
	nested := isConfig(m.code)
	switch {
	case m.code == codeCollector: // TLC recommends the parallel collector, which only helps several workers.
	case m.severity == severityWarning:
		p.result.Warnings = append(p.result.Warnings, oneLine(m.text))
		p.result.Doubtful = p.result.Doubtful || invalidatesPass(m.code)
		p.hasSymmetry = p.hasSymmetry || m.code == codeLivenessSymmetry
	case m.severity == severityError || m.severity == severityTLCBug || nested:
		if p.problem.code == 0 {
			p.problem.code, p.problem.text = m.code, m.text
		} else if p.problem.location == "" {
			p.problem.location = stackTop(m.text)
		}
	}
}

var (
	stateHeader  = regexp.MustCompile(`^(\d+): (?:<(.*)>|(.*))$`)
	actionRegexp = regexp.MustCompile(
		`^(\S+(?:\(.*\))?) (line \d+, col \d+ to line \d+, col \d+ of module (\S+?))(?: \((\d+) (\d+) (\d+) (\d+)\))?$`)
	coverRegexp  = regexp.MustCompile(`^<(.*)>: ([\d,]+):([\d,]+)`)
	numberRegexp = regexp.MustCompile(`-?\d[\d,]*`)
)

// addState reads "2: <Step line 1, col 1 to line 1, col 9 of module M>" and the variables below it.
func (p *parser) addState(m message) {
	header, body, _ := strings.Cut(m.text, "\n")
	match := stateHeader.FindStringSubmatch(header)
	if match == nil {
		p.handleProblem(message{code: m.code, severity: severityTLCBug, text: "unreadable state: " + header})
		return
	}
	number, _ := strconv.Atoi(match[1])
	switch {
	case m.code == codeStuttering:
		p.result.Stutters = true
	case m.code == codeBackToState:
		p.result.BackTo = number
	default:
		s := tlavalue.State{Number: number, Vars: ParseState(body)}
		s.Action, s.Location = splitAction(match[2])
		p.result.Trace = append(p.result.Trace, s)
	}
}

// addInitialState parses the state that TLC embeds in the message if an initial state is at fault.
func (p *parser) addInitialState(text string) {
	_, body, _ := strings.Cut(text, "\n")
	p.result.Trace = []tlavalue.State{{Number: 1, Action: initialAction, Vars: ParseState(body)}}
}

const initialAction = "Init"

// withoutArguments returns the name of an action. Newer versions of TLC print ReceivePropose(1).
func withoutArguments(action string) string {
	name, _, _ := strings.Cut(action, "(")
	return name
}

// splitAction splits "Step line 1, col 1 to line 1, col 9 of module M" into name and location. An
// unnamed disjunct, such as `\E m \in msgs : Handle(m)`, has the name of the enclosing operator,
// followed by its own position: "(5 8 5 30)".
func splitAction(s string) (name, location string) {
	if s == "Initial predicate" {
		return initialAction, ""
	}
	m := actionRegexp.FindStringSubmatch(s)
	switch {
	case m == nil:
		return s, ""
	case m[4] != "":
		return withoutArguments(m[1]), fmt.Sprintf("line %s, col %s to line %s, col %s of module %s",
			m[4], m[5], m[6], m[7], m[3])
	default:
		return withoutArguments(m[1]), m[2]
	}
}

// ParseState reads the "/\ x = 1" lines of a state; a value may go on over several lines, and a
// single variable has no "/\".
func ParseState(body string) []tlavalue.Variable {
	var vars []tlavalue.Variable
	var value []string // value holds the lines of the last variable.
	end := func() {
		if len(vars) > 0 {
			vars[len(vars)-1].Value = strings.TrimSpace(strings.Join(value, " "))
		}
		value = value[:0]
	}
	for line := range strings.Lines(body) {
		line = strings.TrimRight(line, "\n")
		conjunct, isVar := strings.CutPrefix(line, `/\ `)
		name, first, hasValue := strings.Cut(conjunct, " =")
		switch {
		case strings.TrimSpace(line) == "":
		case hasValue && (isVar || len(vars) == 0):
			end()
			vars = append(vars, tlavalue.Variable{Name: strings.TrimSpace(name)})
			value = append(value, strings.TrimSpace(first))
		case len(vars) > 0:
			value = append(value, strings.TrimSpace(line))
		}
	}
	end()
	return vars
}

// addCounts reads "[Progress(6) at <time>: ]7 states generated, 6 distinct states found, 0 states
// left on queue."
func (p *parser) addCounts(m message) {
	_, counts, isProgress := strings.Cut(m.text, "Progress(")
	depth := 0
	if isProgress {
		depth = int(firstNumber(counts))
		_, counts, _ = strings.Cut(m.text, ": ")
	} else {
		counts, p.hasStats = m.text, true
	}
	r := &p.result
	r.Generated = numberBefore(counts, " states generated")
	r.Distinct = numberBefore(counts, " distinct states found")
	r.Queue = numberBefore(counts, " states left on queue")
	if isProgress && p.progress != nil {
		p.progress(Progress{Depth: max(depth, 0), Generated: r.Generated, Distinct: r.Distinct, Queue: r.Queue})
	}
}

func (p *parser) addCoverage(text string) {
	m := coverRegexp.FindStringSubmatch(text)
	if m == nil {
		return // Properties are listed without counts.
	}
	name, location := splitAction(m[1])
	found := ActionCoverage{Action: name, Location: location, Distinct: number(m[2]), Generated: number(m[3])}
	for i := range p.result.Coverage {
		if c := &p.result.Coverage[i]; c.Action == name && c.Location == location {
			c.Distinct += found.Distinct
			c.Generated += found.Generated
			return
		}
	}
	p.result.Coverage = append(p.result.Coverage, found)
}

// number reads "2,034"; the caller's regular expression has checked the digits.
func number(s string) int64 {
	n, _ := strconv.ParseInt(strings.ReplaceAll(s, ",", ""), 10, 64)
	return max(n, 0) // A simulation prints -1 for what it does not count.
}

func firstNumber(s string) int64 { return number(numberRegexp.FindString(s)) }

// numberBefore returns the number just before unit in s; a rate in brackets may stand after the
// unit.
func numberBefore(s, unit string) int64 {
	before, _, ok := strings.Cut(s, unit)
	if !ok {
		return 0
	}
	return number(before[strings.LastIndexAny(before, " \n")+1:])
}

// wordAfter returns the word between prefix and the verb in "Invariant X is violated".
func wordAfter(text, prefix string) string {
	_, rest, _ := strings.Cut(text, prefix)
	word, _, _ := strings.Cut(rest, " is ")
	return strings.TrimSpace(word)
}

// oneLine joins the words of a text that TLC broke over lines.
func oneLine(s string) string { return strings.Join(strings.Fields(s), " ") }
