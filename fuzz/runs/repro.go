package runs

import (
	"errors"
	"fmt"
	"io"
	"strings"

	"multipaxos/impl/sim"
	"multipaxos/internal/text/textfile"
)

// This file reproduces a failing run, and stores it as text. A [Schedule] already lists its
// scheduling choices, which are called acts. A [Simulation] draws them from a seed, but a seed
// cannot be shrunk: another seed gives an unrelated run. So a simulation's run is stored as the
// list of the numbers that the simulator drew, its choices. Zero always selects the mildest
// alternative, so a run with more zeros has fewer faults.

// ReplayCommand is the command recorded in the trace and history of a saved run. It has no file
// name, so that the file can be renamed.
const ReplayCommand = ReplayPrefix + "FILE"

// ReplayPrefix is the command that replays a saved run, without its argument.
const ReplayPrefix = "go run ./checker/cmd/check replay "

// A Repro has all that is needed to reproduce a run.
type Repro struct {
	Schedule   *Schedule  // nil for the run of a simulation
	Simulation Simulation // used if Schedule is nil; Seed and Swarm are ignored
	Choices    []int      // the simulation's choices; trailing zeros are omitted

	// RepeatCommand, if set, is the command that the report of the run names. Its trace and history
	// always have a placeholder for the file, because they must not depend on the file's name.
	RepeatCommand string
}

// Run reproduces the run, and writes the trace to traceTo unless that is nil.
func (r Repro) Run(traceTo io.Writer) (*Outcome, error) {
	o, err := r.run(traceTo)
	if o != nil && r.RepeatCommand != "" {
		o.RepeatCommand = r.RepeatCommand
	}
	return o, err
}

func (r Repro) run(traceTo io.Writer) (*Outcome, error) {
	if r.Schedule != nil {
		return r.Schedule.Run(traceTo)
	}
	s := r.Simulation
	// The choices replace the seed. Swarm would derive the faults from that seed.
	s.Seed, s.Swarm, s.RepeatCommand = 0, false, ReplayCommand
	o, err := s.RunWith(&sim.Recorded{Choices: r.Choices}, traceTo, nil)
	if stalled := (*Stalled)(nil); errors.As(err, &stalled) { // a step did not return
		text, _ := r.Text() // which only fails for schedules
		err = stalled.save("a run by choices", text)
	}
	return o, err
}

// Size returns the number of non-zero choices or acts, which is how much there is to read.
func (r Repro) Size() (n int) {
	if r.Schedule != nil {
		return r.Schedule.Size()
	}
	for _, c := range r.Choices {
		if c != 0 {
			n++
		}
	}
	return n
}

const choicesVersion = "choices 2"

// Text returns the text form: a schedule with its comments, or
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
//	tight        # or worst-case; optional: the time limits, see Simulation.WorstCase
//	faults crash
//	17 9999
//	end
//
// Each line after the faults has the position and value of a choice. All other choices are zero.
func (r Repro) Text() (string, error) {
	if r.Schedule != nil {
		return Explain(*r.Schedule)
	}
	var b strings.Builder
	s := r.Simulation
	fmt.Fprintf(&b, "%s\nmachine %s\nnodes %d\nclients %d\noperations %d\ncheckpoint %d\nwindow %d\n",
		choicesVersion, s.Machine, s.Nodes, s.Clients, s.Operations, s.Checkpoint, s.Window)
	if s.Sessions > 0 {
		fmt.Fprintf(&b, "sessions %d\n", s.Sessions)
	}
	if s.Reads {
		b.WriteString("reads\n")
	}
	if s.WorstCase {
		b.WriteString("worst-case\n")
	} else {
		b.WriteString("tight\n")
	}
	fmt.Fprintf(&b, "faults %v\n", s.Faults)
	for i, c := range r.Choices {
		if c != 0 {
			fmt.Fprintf(&b, "%d %d\n", i, c)
		}
	}
	b.WriteString("end\n")
	return b.String(), nil
}

// ReadRepro reads a file with the output of Text. Errors name the file and the line. If the text of
// a simulation has neither "tight" nor "worst-case", it gets the time limits of the worst case.
func ReadRepro(path string) (Repro, error) {
	text, err := textfile.Read(path)
	if err != nil {
		return Repro{}, err
	}
	p, err := newScheduleParser(path, text)
	if err != nil {
		return Repro{}, err
	}
	return p.parseRepro(true) // the time limits default to the worst case
}

// ParseRepro reads the output of Text, from the part of a saved run that begins at the given line.
// If the text of a simulation has neither "tight" nor "worst-case", it gets the tight time limits.
// Such a run was saved when only those existed, and must fail again in the same way.
func ParseRepro(name, text string, line int) (Repro, error) {
	above := make([]string, line-1) // so that lines have their numbers in the file
	return (&scheduleParser{name: name, lines: append(above, linesOf(text)...), line: line - 1}).parseRepro(false)
}

// parseRepro reads a schedule or choices. worstCase is the default of Simulation.WorstCase.
func (p *scheduleParser) parseRepro(worstCase bool) (r Repro, err error) {
	start := p.line // peek at the first line
	version := p.scanLine()
	p.line = start
	if version == choicesVersion {
		p.parseChoices(&r, worstCase)
	} else {
		p.parse()
		r.Schedule = &p.s
	}
	return r, p.err
}

// maxChoices exceeds what any run needs, and keeps a malformed file from exhausting memory.
const maxChoices = 1 << 20

// parseChoices reads the choices of a simulation.
func (p *scheduleParser) parseChoices(r *Repro, worstCase bool) {
	p.nextLine() // the version
	s := &r.Simulation
	s.Machine = p.parseValue("machine")
	s.Nodes = p.parseNumber("nodes", p.parseValue("nodes"))
	s.Clients = p.parseNumber("clients", p.parseValue("clients"))
	s.Operations = p.parseNumber("operations", p.parseValue("operations"))
	s.Checkpoint = p.parseNumber("checkpoint", p.parseValue("checkpoint"))
	s.Window = p.parseNumber("window", p.parseValue("window"))
	s.Sessions = p.parseOptional("sessions")
	s.Reads = p.accept("reads")
	switch {
	case p.accept("tight"):
		s.WorstCase = false
	case p.accept("worst-case"):
		s.WorstCase = true
	default:
		s.WorstCase = worstCase
	}
	faults, err := sim.ParseFaults(p.parseValue("faults"))
	if err != nil {
		p.fail("%v", err)
	}
	s.Faults = faults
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
