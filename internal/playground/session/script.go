package session

import (
	"errors"
	"fmt"
	"slices"
	"strings"

	"multipaxos/impl/play"
)

// A Script is a scenario, divided into moves.
type Script struct {
	Intro   string `json:"intro"`   // the prose before the first block
	Setup   int    `json:"setup"`   // the number of moves of the first block
	Parts   []Part `json:"parts"`   // the other blocks
	Outro   string `json:"outro"`   // the prose after the last block
	Skipped int    `json:"skipped"` // the commands that did not apply, and the expectations that failed

	moves []string
}

// A Part is a block of a scenario, with the prose before it.
type Part struct {
	Prose   string   `json:"prose"`
	Actions []Action `json:"actions"`
}

// An Action is a command of a scenario, with the quiet ones before it.
type Action struct {
	Label    string   `json:"label"`
	End      int      `json:"end"`      // the number of moves after it
	Messages []uint64 `json:"messages"` // the messages in flight that its command delivers or drops
	Node     string   `json:"node"`     // the node that its command names, if it is not about messages
}

// maxLines limits a scenario. A saved one has a few lines of output for each move.
const maxLines = 40 * maxMoves

// load plays a scenario, or only its commands. It skips the commands that do not apply, so that it
// can play the moves of one bug with another.
func load(scenario string) (*Script, *run, error) {
	lines := strings.Split(scenario, "\n")
	if len(lines) > maxLines {
		return nil, nil, fmt.Errorf("a scenario has at most %d lines", maxLines)
	}
	l := loader{run: newRun()}
	for i := 0; i < len(lines); i++ {
		switch line := strings.TrimSpace(lines[i]); {
		case line == "", strings.HasPrefix(line, "##"): // a note on the file's notation
		case strings.HasPrefix(line, "#"):
			l.block.Prose = strings.TrimSpace(l.block.Prose + " " + strings.TrimSpace(line[1:]))
		case line == "----":
			l.endBlock()
			for i+1 < len(lines) && strings.TrimSpace(lines[i+1]) != "" {
				i++
			}
		default:
			if err := l.command(line); err != nil {
				return nil, nil, fmt.Errorf("line %d: %w", i+1, err)
			}
		}
	}
	if len(l.run.moves) == 0 {
		return nil, nil, errors.New(`there is no cluster: a scenario begins with a command such as "cluster 3"`)
	}
	l.script.Outro, l.script.moves = l.block.Prose, slices.Clone(l.run.moves)
	return &l.script, l.run, nil
}

// A loader builds a Script, line by line.
type loader struct {
	run      *run
	script   Script
	block    Part
	commands int
	leave    string // a command "leave" that is played only if another one follows
}

func (l *loader) endBlock() {
	switch {
	case l.script.Setup == 0:
		l.script.Intro, l.script.Setup = l.block.Prose, len(l.run.moves)
	case len(l.block.Actions) > 0:
		l.script.Parts = append(l.script.Parts, l.block)
	}
	l.block = Part{}
}

func (l *loader) command(line string) error {
	if l.commands++; l.commands > 2*maxMoves {
		return fmt.Errorf("a scenario has at most %d commands", 2*maxMoves)
	}

	// At the end of a scenario, the messages that it leaves in flight are the reader's to play.
	if l.leave != "" {
		if err := l.play(l.leave); err != nil {
			return err
		}
		l.leave = ""
	}
	if verbOf(line) == "leave" {
		l.leave = line
		return nil
	}
	return l.play(line)
}

// play plays a command, and adds it to the actions of the block.
func (l *loader) play(line string) error {
	r := l.run
	before, flight := len(r.moves), r.messages.InFlight()
	err := r.command(line)
	moves := r.moves[before:]
	switch {
	case err != nil && play.Problem{Err: err}.Misread():
		return err
	case err != nil && len(moves) == 0:
		l.script.Skipped++
	}
	if len(moves) == 0 || verbOf(line) == "quietly" {
		return nil
	}

	action := Action{Label: labelOf(line, moves), End: len(r.moves)}
	if words := strings.Fields(moves[0]); words[0] == "deliver" || words[0] == "drop" {
		left := r.messages.InFlight()
		action.Messages = slices.DeleteFunc(flight, func(id uint64) bool {
			_, found := slices.BinarySearch(left, id)
			return found
		})
	} else if len(words) > 1 {
		action.Node = words[1]
	}
	l.block.Actions = append(l.block.Actions, action)
	return nil
}

// labelOf returns the text of the button that plays a command, which has made the given moves.
func labelOf(command string, moves []string) string {
	if words := strings.Fields(command); words[0] == "settle" {
		if len(words) == 1 {
			return "Deliver everything"
		}
		return "Deliver everything between " + strings.Join(words[1:], " and ")
	}

	switch words := strings.Fields(moves[0]); words[0] {
	case "deliver":
		return "Deliver " + messagesOf(moves)
	case "drop":
		return "Drop " + messagesOf(moves)
	case "duplicate":
		return "Duplicate " + messagesOf(moves)
	case "invoke":
		return fmt.Sprintf("Send %s to %s", quote(strings.Trim(strings.Join(words[3:], " "), `"`)), words[1])
	case "read":
		return "Read at " + words[1]
	case "fire":
		if len(moves) > 1 {
			return fmt.Sprintf("Fire %s’s timer %d times", words[1], len(moves))
		}
		return fmt.Sprintf("Fire %s’s timer", words[1])
	case "campaign":
		return fmt.Sprintf("Make %s try to lead", words[1])
	case "crash":
		return "Crash " + words[1]
	case "start":
		return "Restart " + words[1]
	case "wipe":
		return fmt.Sprintf("Destroy %s’s disk", words[1])
	}
	return command
}

// messagesOf describes the messages of moves such as "deliver N1->N2 Accept slot=2".
func messagesOf(moves []string) string {
	words := strings.Fields(moves[0])
	if len(moves) == 1 {
		from, to, _ := strings.Cut(words[1], "->")
		if from == to {
			to = "itself"
		}
		return fmt.Sprintf("%s’s %s to %s", from, words[2], to)
	}
	if slices.ContainsFunc(moves, func(move string) bool { return strings.Fields(move)[2] != words[2] }) {
		return fmt.Sprintf("%d messages", len(moves))
	}
	return fmt.Sprintf("%d %s messages", len(moves), words[2])
}

// save returns a scenario for check play. It has the effects of each move, and the final state of
// each node.
func save(moves []string, bug string) string {
	var text strings.Builder
	text.WriteString("# A run from the playground. Play it with: check play ")
	if bug != "" {
		text.WriteString("--bug " + bug + " ")
	}
	text.WriteString("FILE\n")

	var w play.World
	block := func(command string) {
		_ = w.Command(command) // check play reports a violation itself
		fmt.Fprintf(&text, "\n%s\n----\n%s", command, w.Output())
	}
	for _, move := range moves {
		block(move)
	}
	for _, m := range w.Members {
		if m.Node != nil {
			block("status " + m.Address.String())
		}
	}
	if len(w.Flight) > 0 {
		block("leave all")
	}
	return text.String()
}
