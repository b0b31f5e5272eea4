package runs

import (
	"fmt"
	"strconv"
	"strings"

	"multipaxos/impl/sim"
	"multipaxos/impl/sim/probe"
	"multipaxos/internal/text/abbrev"
	"multipaxos/internal/text/textfile"
)

// This file writes and reads the text form of a run from acts, which [ParseSchedule] shows by
// example. The text has a line for each setting, in a fixed order, and then a line for each act.
// Users keep such files, so a new setting must be optional.

const scheduleVersion = "schedule 1"

// headerText returns the lines with which a schedule and a list of choices both begin.
func (r Run) headerText(version string) string {
	text := fmt.Sprintf("%s\nmachine %s\n", version, r.Machine)
	for _, f := range r.fields() {
		text += fmt.Sprintf("%s %d\n", f.name, *f.value)
	}
	return text
}

// actsText returns the text form, with comments by the index of the act.
func (r Run) actsText(comments map[int]string) string {
	r = r.Canonical()
	var b strings.Builder
	b.WriteString(r.headerText(scheduleVersion))
	for _, f := range r.optionalFields() {
		if *f.value != 0 {
			fmt.Fprintf(&b, "%s %d\n", f.name, *f.value)
		}
	}
	writeIf := func(isSet bool, word string) {
		if isSet {
			b.WriteString(word + "\n")
		}
	}
	writeIf(r.Learners, "learners")
	writeIf(r.Reads, "reads")
	writeIf(r.AskAhead, "ask-ahead")
	fmt.Fprintf(&b, "seed %d\n", r.Seed)
	writeIf(r.KeepGoing, "keep-going")
	writeIf(r.CheckArgument, "check-argument")
	writeIf(r.HarmOnly, "harm-only")
	if len(r.Dropped) > 0 {
		fmt.Fprintf(&b, "drop-rules %s\n", strings.Join(r.Dropped, " "))
	}
	for _, calls := range r.Calls {
		b.WriteString("calls")
		for _, call := range calls {
			b.WriteString(" " + string(call))
		}
		b.WriteString("\n")
	}
	for k, a := range r.Acts {
		switch {
		case a == sim.Act{}:
		case comments[k] == "":
			fmt.Fprintf(&b, "%d %v\n", k+1, a)
		default:
			fmt.Fprintf(&b, "%-20s # %s\n", fmt.Sprintf("%d %v", k+1, a), comments[k])
		}
	}
	if r.Probe != nil {
		b.WriteString(r.Probe.String())
	}
	b.WriteString("end\n")
	return b.String()
}

// ParseSchedule reads the text form. Errors name the line.
//
//	schedule 1
//	machine kv
//	nodes 3
//	clients 2
//	operations 4
//	checkpoint 0
//	window 0
//	alpha 2              # optional, as are joiners, sessions, checkpoint-bytes and catchup
//	learners             # optional: see sim.Shape.Learners
//	reads                # optional: see Cluster.Reads
//	ask-ahead            # optional: see sim.Options.AskAhead
//	seed 7
//	keep-going           # optional: see Ending.KeepGoing
//	check-argument       # optional: see Checks.CheckArgument
//	harm-only            # optional: see sim.DroppedRules
//	drop-rules SlotOrder # optional: see sim.DroppedRules
//	calls deposit read   # optional, a line for each client: see Cluster.Calls
//	31 deliver 4         # #17 N1->N2 Accept …
//	40 kill 0 2
//	probe 0              # optional, with its stages: go doc ./impl/sim/probe Stage
//	stage delay=50ms write=N1 for=2s
//	stage delay=50ms cut=N1->N2,N2->N1 writer=N3 read=N2
//	end
//
// Each act is preceded by its position. At all other positions the earliest pending event happens.
// sim.Step lists the acts. They count nodes from 0: "campaign 1" makes N2 try to lead, and
// "remove 2 0" makes N1 propose to remove N3. Blank lines, indentation and comments are ignored.
//
// A schedule records choices but no results, so it can still be run after the protocol has changed.
func ParseSchedule(name, text string) (Run, error) {
	p, err := newScheduleParser(name, text)
	if err != nil {
		return Run{}, err
	}
	p.parse()
	return p.run, p.err
}

func newScheduleParser(name, text string) (*scheduleParser, error) {
	text = textfile.Plain(text)
	if text != "" && !strings.HasSuffix(text, "\n") {
		text += "\n" // the line "end" shows that the file is complete
	}
	return &scheduleParser{name: name, lines: linesOf(text)}, textfile.Check(name, text, "schedule")
}

func linesOf(text string) []string { return strings.Split(strings.TrimSuffix(text, "\n"), "\n") }

// A scheduleParser reads the text line by line. It keeps only the first error, so its methods need
// not return one. choices_text.go uses it too.
type scheduleParser struct {
	name  string // the name of the file, for errors
	lines []string
	line  int   // the number of the line read last, from 1
	run   Run   // what has been read so far
	err   error // the first error
}

// parse reads a whole schedule into p.run.
func (p *scheduleParser) parse() {
	p.parseHeader(scheduleVersion)
	for _, f := range p.run.optionalFields() {
		*f.value = p.parseOptional(f.name)
	}
	p.run.Learners = p.accept("learners")
	p.run.Reads = p.accept("reads")
	p.run.AskAhead = p.accept("ask-ahead")
	p.run.Seed = uint64(p.parseSeed(p.parseValue("seed")))
	p.run.KeepGoing = p.accept("keep-going")
	p.run.CheckArgument = p.accept("check-argument")
	p.run.HarmOnly = p.accept("harm-only")
	p.run.Dropped, _ = p.acceptList("drop-rules")
	if err := ValidateDropped(p.run.Dropped); err != nil {
		p.fail("%v", err)
	}
	// Each of these loops reads one line at a time, until its section ends.
	for p.err == nil && p.parseCalls() {
	}
	for p.err == nil && p.parseAct() {
	}
	if p.err != nil {
		return
	}
	if text := p.scanLine(); text != "" {
		p.fail("unexpected %q after the end", text)
	} else if err := p.run.Validate(); err != nil {
		p.err = fmt.Errorf("%s: %w", p.name, err)
	}
}

// parseHeader reads the lines of headerText.
func (p *scheduleParser) parseHeader(version string) {
	if text := p.nextLine(); text != version {
		p.fail("expected %q, got %q", version, text)
	}
	p.run.Machine = p.parseValue("machine")
	for _, f := range p.run.fields() {
		*f.value = p.parseNumber(f.name, p.parseValue(f.name))
	}
}

func (p *scheduleParser) fail(format string, args ...any) {
	if p.err == nil {
		p.err = fmt.Errorf("%s:%d: %s", p.name, p.line, fmt.Sprintf(format, args...))
	}
}

// nextLine is like scanLine, but fails at the end of the file.
func (p *scheduleParser) nextLine() string {
	text := p.scanLine()
	if text == "" {
		p.fail("unexpected end of file")
	}
	return text
}

// scanLine returns the next non-empty line, without its comment and with single spaces. It returns
// "" at the end of the file.
func (p *scheduleParser) scanLine() string {
	for p.line < len(p.lines) {
		text, _, _ := strings.Cut(p.lines[p.line], "#")
		p.line++
		if words := strings.Fields(text); len(words) > 0 {
			return strings.Join(words, " ")
		}
	}
	return ""
}

// accept consumes the next line if it is the given word, and reports whether it did.
func (p *scheduleParser) accept(word string) bool {
	start := p.line
	if p.scanLine() == word {
		return true
	}
	p.line = start
	return false
}

// parseOptional consumes the next line if it is "name number", and returns the number or else 0.
func (p *scheduleParser) parseOptional(name string) int {
	if words, ok := p.acceptList(name); ok {
		return p.parseNumber(name, strings.Join(words, " "))
	}
	return 0
}

// acceptList consumes the next line if it begins with the given word, and returns its other words.
func (p *scheduleParser) acceptList(first string) (rest []string, ok bool) {
	start := p.line
	if words := strings.Fields(p.scanLine()); len(words) > 0 && words[0] == first {
		return words[1:], true
	}
	p.line = start
	return nil, false
}

// parseCalls consumes the next line if it lists the calls of a client, and reports whether it did.
func (p *scheduleParser) parseCalls() bool {
	words, ok := p.acceptList("calls")
	if !ok {
		return false
	}
	p.run.Calls = append(p.run.Calls, CallsOf(words))
	if err := p.run.validateCalls(); err != nil {
		p.fail("%v", err)
	}
	return true
}

// parseValue reads a line "name value", and returns the value.
func (p *scheduleParser) parseValue(name string) string {
	text := p.nextLine()
	value, ok := strings.CutPrefix(text, name+" ")
	if !ok {
		p.fail("expected %s, got %q", name, text)
	}
	return value
}

func (p *scheduleParser) parseNumber(name, text string) int {
	n, err := strconv.Atoi(text)
	if err != nil || n < 0 {
		p.fail("%s must be a non-negative number, not %q", name, text)
	}
	return n
}

// parseAct reads a line such as "12 deliver 3", and reports whether more lines follow.
func (p *scheduleParser) parseAct() bool {
	text := p.nextLine()
	if text == "end" {
		return false
	}
	position, rest, _ := strings.Cut(text, " ")
	if position == "probe" {
		p.parseProbe(rest)
		return false
	}
	k := p.parseNumber("the position of an act", position)
	a, err := sim.ParseAct(rest)
	switch {
	case p.err != nil:
	case err != nil:
		p.fail("%v", err)
	case k <= len(p.run.Acts) || k > MaxActs:
		p.fail("position must be between %d and %d, not %d", len(p.run.Acts)+1, MaxActs, k)
	case a == sim.Act{}:
		p.fail("%q is the default act; leave the line out", rest)
	default:
		p.run.Acts = append(p.run.Acts, make([]sim.Act, k-len(p.run.Acts))...)
		p.run.Acts[k-1] = a
	}
	return p.err == nil
}

func (p *scheduleParser) parseSeed(text string) uint16 {
	seed := p.parseNumber("seed", text)
	if seed > maxSeed {
		p.fail("seed %d exceeds %d", seed, maxSeed)
	}
	return uint16(seed)
}

// parseProbe reads a probe with this seed, which has a line for each stage, and then the line
// "end".
func (p *scheduleParser) parseProbe(seed string) {
	plan := &probe.Plan{Seed: p.parseSeed(seed)}
	for p.err == nil && !p.accept("end") {
		stage, err := probe.ParseStage(p.parseValue("stage"), p.run.Nodes)
		if err != nil {
			p.fail("%v", err)
		}
		plan.Stages = append(plan.Stages, stage)
	}
	if err := plan.Validate(p.run.Nodes); err != nil {
		p.fail("%v", err)
	}
	p.run.Probe = plan
}

// explainActs returns the text form, with the event that each act selects as a comment.
func (r Run) explainActs() (string, error) {
	r = r.Canonical()
	if err := r.Validate(); err != nil {
		return "", err
	}
	e := &explainer{acts: r.Acts, comments: map[int]string{}}
	r.SkipValidation = true
	r.SkipLinearizability = true
	if _, err := r.Trial(e, Budget).Do(nil); err != nil {
		return "", err
	}
	return r.actsText(e.comments), nil
}

// An explainer is a Scheduler that follows a list of acts, and describes the event that each
// selects.
type explainer struct {
	follower
	comments map[int]string // by the index of the act
}

func (e *explainer) Next(v sim.View) (sim.Act, bool) {
	a, ok := e.follower.Next(v)
	if !ok || a == (sim.Act{}) {
		return a, ok
	}
	if p, found := v.Target(a); found {
		e.comments[e.next-1] = abbrev.Tokens(strings.ReplaceAll(p.String(), "\n", " "))
	}
	return a, ok
}
