package session

import (
	"cmp"
	"errors"
	"fmt"
	"slices"
	"strconv"
	"strings"

	"multipaxos/checker/tracepage/narrate"
	"multipaxos/impl/paxos"
	"multipaxos/impl/scenario"
)

// A Script is a lesson, or the solution of a challenge. Its text has blocks of scenario commands,
// each ended by "----". The first block sets up the run. In the others, each command is one click,
// and the comments are the prose. Some comments have a mark:
//
//	#? TEXT               a question, asked before the block's commands
//	#+ TEXT, #- TEXT      its right answer, and a wrong one; the comment below each explains it
//	#= TEXT               what the block has shown
//	#| COMMAND            replaces the command above on a second path, which has the same texts
//	#! drop heartbeats    every Active is lost
//	#! hold own messages  a node's messages to itself wait like any other
//
// The texts are shown only on the script's own path; see guide.go. So a sentence needs to be true
// only there. The expect commands at the end of a block state what its outcome and the next block's
// texts say about the cluster. They are checked once, when the script is read.
//
// In a challenge, the first comment describes the bug, and ends with a sentence that states the
// goal. Each later block is a hint and its part of the solution. A challenge has no expect commands.
type Script struct {
	Intro string `json:"intro"` // the prose before the first block
	Parts []Part `json:"parts"` // the blocks after the first
	Outro string `json:"outro"` // the prose after the last block

	// Own says that a node's messages to itself arrive at once.
	Own bool `json:"own"`

	// Broken says that the script's own moves do not bear out its text, because the code was edited.
	Broken bool `json:"broken"`

	setup   []string // the moves of the first block
	paths   []path   // the moves of the other blocks; the guide prefers the first path
	network network
}

// A Part is a block of a script.
type Part struct {
	Prose    string   `json:"prose"`
	Question string   `json:"question"`
	Choices  []Choice `json:"choices"`

	outcome      string // what the part has shown
	actions      []action
	expectations []string
}

// A Choice is an answer to a Part's question.
type Choice struct {
	Text   string `json:"text"`
	Right  bool   `json:"right"`
	Reason string `json:"reason"`
}

// An action is a command of a script. It takes one press of a button.
type action struct {
	command     string
	alternative string // the command on the second path, if it differs
}

// A path lists the moves that a script's actions make.
type path []pathMove

// A pathMove is a move of an action, or one that the network makes after it.
type pathMove struct {
	move      string
	isNetwork bool
	part      int
	action    int    // the index in the part
	command   string // that of the action
}

// readScript parses a script, and plays it once to learn its moves.
func readScript(text string) (*Script, error) {
	s := &Script{network: network{deliversOwn: true}}
	var blocks []Part
	var b Part
	prose := &b.Prose // the text that a plain comment continues
	hasSecondPath := false
	for line := range strings.Lines(text) {
		line = strings.TrimSpace(line)
		switch mark, rest, _ := strings.Cut(line, " "); mark {
		case "":
		case "#":
			*prose = strings.TrimSpace(*prose + " " + strings.TrimSpace(rest))
		case "#?":
			b.Question, prose = rest, &b.Question
		case "#+", "#-":
			b.Choices = append(b.Choices, Choice{Text: rest, Right: mark == "#+"})
			prose = &b.Choices[len(b.Choices)-1].Reason
		case "#=":
			b.outcome, prose = rest, &b.outcome
		case "#|":
			if len(b.actions) == 0 {
				return nil, fmt.Errorf("%q follows no command", line)
			}
			b.actions[len(b.actions)-1].alternative = rest
			hasSecondPath = true
		case "#!":
			if err := s.network.set(rest); err != nil {
				return nil, err
			}
		case "expect":
			b.expectations = append(b.expectations, line)
		case "----":
			blocks, b, prose = append(blocks, b), Part{}, &b.Prose
		default:
			b.actions = append(b.actions, action{command: line})
		}
	}
	if len(blocks) < 2 {
		return nil, errors.New("a script needs a block for the setup, and at least one more")
	}

	s.Intro, s.Parts, s.Outro, s.Own = blocks[0].Prose, blocks[1:], b.Prose, s.network.deliversOwn
	s.network.dropsBlocked = len(s.Parts[0].expectations) > 0 // in a challenge, the reader drops them
	s.rehearseSetup(blocks[0])
	s.rehearse(func(a action) string { return a.command })
	if hasSecondPath {
		s.rehearse(func(a action) string { return cmp.Or(a.alternative, a.command) })
	}
	return s, nil
}

func (s *Script) rehearseSetup(setup Part) {
	r := newDraft()
	for _, a := range setup.actions {
		s.require(r, a.command)
	}
	r.tidy(s.network)
	s.require(r, setup.expectations...)
	s.setup = r.moves
}

// require plays commands, and marks the script as broken if one fails.
func (s *Script) require(r *run, commands ...string) {
	for _, command := range commands {
		if r.command(command) != nil {
			s.Broken = true
		}
	}
}

// rehearse plays the parts with the given command for each action, and adds their path.
func (s *Script) rehearse(commandOf func(action) string) {
	var moves []pathMove
	r := newDraft()
	r.redo(s.setup)
	for i, part := range s.Parts {
		for j, a := range part.actions {
			before := len(moves)
			moves = append(moves, r.playAction(commandOf(a), s.network)...)
			for k := before; k < len(moves); k++ {
				moves[k].part, moves[k].action = i, j
			}
			s.Broken = s.Broken || len(moves) == before
		}
		s.require(r, part.expectations...)
	}
	s.paths = append(s.paths, moves)
}

// playAction plays the command of an action, and returns its moves with those of the network. A
// command about messages takes them one by one, so the network acts after each.
func (r *run) playAction(command string, n network) (moves []pathMove) {
	play := func(line string) (isMade bool) {
		start := len(r.moves)
		if !r.makeMove(line) {
			return false
		}
		end := len(r.moves)
		r.tidy(n)
		for i := start; i < len(r.moves); i++ {
			moves = append(moves, pathMove{move: r.moves[i], isNetwork: i >= end, command: command})
		}
		return true
	}

	if !isAboutMessages(command) {
		play(command)
		return moves
	}
	for {
		ids, _ := r.messagesOf(command)
		if len(ids) == 0 || !play(messageVerb(command)+" "+r.world.SelectMessage(ids[0])) {
			return moves
		}
	}
}

func isAboutMessages(command string) bool {
	return slices.Contains([]string{"deliver", "drop", "settle"}, verbOf(command))
}

// messageVerb returns what a command does to each of its messages.
func messageVerb(command string) string {
	return strings.Replace(verbOf(command), "settle", "deliver", 1)
}

// messagesOf returns the messages in flight to which a command applies.
func (r *run) messagesOf(command string) (ids []uint64, envelopes []paxos.Envelope) {
	for id, e := range r.messages.All() {
		if r.applies(command, e) {
			ids, envelopes = append(ids, id), append(envelopes, e)
		}
	}
	return ids, envelopes
}

func (r *run) applies(command string, e paxos.Envelope) bool {
	switch words := strings.Fields(command); words[0] {
	case "deliver", "drop":
		return scenario.Matches(e, words[1:])
	case "settle":
		isAmong := slices.Contains(words, e.From.String()) && slices.Contains(words, e.To.String())
		return (len(words) == 1 || isAmong) && r.isUp(e.To)
	}
	return false
}

// labelOf returns the text of the button that plays a command on these messages.
func labelOf(command string, messages []paxos.Envelope) string {
	switch words := strings.Fields(command); {
	case command == "settle":
		return "Deliver everything"
	case words[0] == "settle" && len(words) == 2:
		return fmt.Sprintf("Deliver %s’s messages to itself", words[1])
	case words[0] == "settle":
		return "Deliver everything between " + strings.Join(words[1:], " and ")
	case words[0] == "deliver" && len(messages) > 0:
		return "Deliver " + describeMessages(messages)
	case words[0] == "drop" && len(messages) > 0:
		return "Drop " + describeMessages(messages)
	case words[1] == "times":
		return fmt.Sprintf("Fire %s’s timer %s times", words[3], words[0])
	case words[0] == "invoke":
		input, _ := strconv.Unquote(strings.Join(words[3:], " "))
		return fmt.Sprintf("Send %s to %s", narrate.Quote(input), words[1])
	case nodeLabels[words[0]] != "":
		return fmt.Sprintf(nodeLabels[words[0]], words[1])
	}
	return command
}

var nodeLabels = map[string]string{
	"read": "Read at %s", "fire": "Fire %s’s timer", "campaign": "Make %s try to lead",
	"crash": "Crash %s", "start": "Restart %s", "wipe": "Destroy %s’s disk",
}

func describeMessages(messages []paxos.Envelope) string {
	first := messages[0]
	kind := narrate.TypeOf(first.Message)
	switch {
	case len(messages) == 1 && first.From == first.To:
		return fmt.Sprintf("%v’s %s to itself", first.From, kind)
	case len(messages) == 1:
		return fmt.Sprintf("%v’s %s to %v", first.From, kind, first.To)
	case slices.ContainsFunc(messages, func(e paxos.Envelope) bool { return narrate.TypeOf(e.Message) != kind }):
		return fmt.Sprintf("%d messages", len(messages))
	}
	return fmt.Sprintf("%d %s messages", len(messages), kind)
}
