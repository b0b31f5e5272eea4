package runs

import (
	"fmt"
	"strings"

	"multipaxos/impl/sim"
	"multipaxos/internal/text/textfile"
)

// This file stores a [Run] as text. A run from acts has the form of schedule_text.go. A run from a
// seed is stored as its choices, the numbers that the simulator drew, because a seed cannot be
// shrunk: another seed gives an unrelated run.

const choicesVersion = "choices 2"

// Text returns the text form of the run. For a run from acts, that is the form of [ParseSchedule],
// with the event that each act selects as a comment. For a random run, it is
//
//	choices 2
//	machine kv
//	nodes 3
//	clients 2
//	operations 4
//	checkpoint 0
//	window 0
//	sessions 2   # optional
//	reads        # optional
//	tight        # or worst-case; optional: the time limits, see Checks.WorstCase
//	faults crash
//	17 9999
//	end
//
// Each line after the faults has the position and value of a choice. All other choices are zero.
func (r Run) Text() (string, error) {
	r, err := r.Recorded()
	if err != nil || r.IsRandom() {
		return r.choicesText(), err
	}
	return r.explainActs()
}

// String is like Text, but runs nothing. So it has no comments, and is a command for a run from a
// seed.
func (r Run) String() string {
	switch r.Source {
	case FromSeed:
		return r.Command()
	case FromChoices:
		return r.choicesText()
	}
	return r.actsText(nil)
}

func (r Run) choicesText() string {
	var b strings.Builder
	b.WriteString(r.headerText(choicesVersion))
	if r.Sessions > 0 {
		fmt.Fprintf(&b, "sessions %d\n", r.Sessions)
	}
	if r.Reads {
		b.WriteString("reads\n")
	}
	if r.WorstCase {
		b.WriteString("worst-case\n")
	} else {
		b.WriteString("tight\n")
	}
	fmt.Fprintf(&b, "faults %v\n", r.Faults)
	for i, c := range r.Choices {
		if c != 0 {
			fmt.Fprintf(&b, "%d %d\n", i, c)
		}
	}
	b.WriteString("end\n")
	return b.String()
}

// ReadRun reads a file with the output of Text. Errors name the file and the line. If the text of
// a random run has neither "tight" nor "worst-case", it gets the time limits of the worst case.
func ReadRun(path string) (Run, error) {
	text, err := textfile.Read(path)
	if err != nil {
		return Run{}, err
	}
	p, err := newScheduleParser(path, text)
	if err != nil {
		return Run{}, err
	}
	return p.parseRun(true) // the time limits default to the worst case
}

// ParseRun reads the output of Text, from the part of a saved run that begins at the given line.
// If the text of a random run has neither "tight" nor "worst-case", it gets the tight time limits.
// Such a run was saved when only those existed, and must fail again in the same way.
func ParseRun(name, text string, line int) (Run, error) {
	above := make([]string, line-1) // so that lines have their numbers in the file
	return (&scheduleParser{name: name, lines: append(above, linesOf(text)...), line: line - 1}).parseRun(false)
}

// parseRun reads a schedule or choices. worstCase is the default of Checks.WorstCase.
func (p *scheduleParser) parseRun(worstCase bool) (Run, error) {
	start := p.line // peek at the first line
	version := p.scanLine()
	p.line = start
	if version == choicesVersion {
		p.parseChoices(worstCase)
	} else {
		p.parse()
	}
	return p.run, p.err
}

// maxChoices exceeds what any run needs, and keeps a malformed file from exhausting memory.
const maxChoices = 1 << 20

// parseChoices reads the choices of a random run.
func (p *scheduleParser) parseChoices(worstCase bool) {
	p.parseHeader(choicesVersion)
	r := &p.run
	r.Source = FromChoices
	r.Sessions = p.parseOptional("sessions")
	r.Reads = p.accept("reads")
	switch {
	case p.accept("tight"):
		r.WorstCase = false
	case p.accept("worst-case"):
		r.WorstCase = true
	default:
		r.WorstCase = worstCase
	}
	faults, err := sim.ParseFaults(p.parseValue("faults"))
	if err != nil {
		p.fail("%v", err)
	}
	r.Faults = faults
	for p.err == nil {
		text := p.nextLine()
		if text == "end" {
			return
		}
		at, value, _ := strings.Cut(text, " ")
		i, c := p.parseNumber("the position of a choice", at), p.parseNumber("a choice", value)
		if i < len(r.Choices) || i >= maxChoices || c == 0 {
			p.fail("expected a position from %d to %d and a non-zero choice, got %q",
				len(r.Choices), maxChoices-1, text)
		}
		if p.err == nil {
			r.Choices = append(append(r.Choices, make([]int, i-len(r.Choices))...), c)
		}
	}
}
