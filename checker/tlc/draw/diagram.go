package draw

import (
	"fmt"
	"slices"
	"strconv"
	"strings"

	"multipaxos/checker/tlc/tlavalue"
	"multipaxos/internal/text/seqdiagram"
)

// The layout of a sequence diagram, in columns.
const (
	ladderWidth  = 110
	ladderGutter = 4 // The gutter holds the step number.
	ladderLane   = 6
)

// Ladder draws a counterexample of MultiPaxos as a sequence diagram: a column per node, an arrow
// where a message is delivered or lost, and below each step what it changed and sent. A message
// that is in flight initially, or is sent again, appears only when it arrives. ok is false for a
// trace without the variables acceptor and msgs.
//
// If the trace has a variable named step, as in Flaws.tla, it identifies each step. Otherwise the
// node is inferred from the changes, and the message is shown only if it is unambiguous.
func Ladder(c Counterexample) (text string, ok bool) {
	var states []map[string]tlavalue.Value
	for _, s := range c.Trace {
		state := map[string]tlavalue.Value{}
		for _, v := range s.Vars {
			parsed, err := tlavalue.Parse(v.Value)
			if err != nil {
				return "", false
			}
			state[v.Name] = parsed
		}
		states = append(states, state)
	}
	if len(states) == 0 || len(states[0]["acceptor"].Items) == 0 || states[0]["msgs"].Kind != tlavalue.Set {
		return "", false
	}
	l := &diagram{layout: seqdiagram.Centered(len(states[0]["acceptor"].Items), ladderLane)}
	l.title()
	for i := 1; i < len(states); i++ {
		l.step(i, c.Trace[i].Action, states[i-1], states[i])
	}
	l.end(c)
	return l.String(), true
}

// A diagram is a sequence diagram under construction. Node n has lane n-1.
type diagram struct {
	strings.Builder
	layout seqdiagram.Layout
}

// event is one step.
type event struct {
	action  string
	node    int // node is 0 if the step belongs to no node.
	message *tlavalue.Value
	lost    bool
}

func (l *diagram) title() {
	row := l.layout.Blank()
	for lane := range l.layout.Lanes {
		row.Title(lane, fmt.Sprint("N", lane+1))
	}
	l.line("", row, "")
}

func (l *diagram) end(c Counterexample) {
	switch {
	case c.Stutters:
		l.line("", l.layout.Lifelines(), "and then nothing ever happens")
	case c.BackTo > 0:
		l.line("", l.layout.Lifelines(), fmt.Sprintf("and back to step %d", c.BackTo-1))
	}
	if c.Property != "" {
		l.line("", l.layout.Blank(), "✗ "+c.Property)
	}
}

// step draws the step from one state to the next.
func (l *diagram) step(number int, action string, old, now map[string]tlavalue.Value) {
	e := eventOf(action, old, now)
	l.line(strconv.Itoa(number), l.draw(e), e.headline(old))
	details := seqdiagram.Wrap(nodeChanges(old, now), ladderWidth-ladderGutter-l.layout.Width-4)
	if !e.lost {
		details = append(details, sentLines(old["msgs"], now["msgs"])...)
	}
	for _, a := range missing(now["answers"], old["answers"]) {
		details = append(details, "answers "+command(a)+" slot="+short(a.At("slot")))
	}
	for _, text := range details {
		l.line("", l.layout.Lifelines(), "  "+text)
	}
}

// draw returns the row of an event.
func (l *diagram) draw(e event) *seqdiagram.Row {
	row := l.layout.Lifelines()
	if e.message != nil {
		switch from, to := e.message.At("from").Number()-1, e.message.At("to").Number()-1; {
		case from == to: // no arrow
		case e.lost:
			row.Lost(from, to)
		default:
			row.Arrow(from, to)
		}
	}
	symbol := "●"
	if strings.HasSuffix(e.action, "Restart") {
		symbol = "C"
	}
	row.Mark(e.node-1, symbol)
	return row
}

func (l *diagram) line(left string, row *seqdiagram.Row, text string) {
	line := fmt.Sprintf("%*s %s %s", ladderGutter-1, left, row, text)
	l.WriteString(strings.TrimRight(line, " ") + "\n")
}

// eventOf decodes the variable step or, without one, infers the event from the state change.
func eventOf(action string, old, now map[string]tlavalue.Value) event {
	if s, ok := now["step"]; ok && s.Kind == tlavalue.Record {
		e := event{action: s.At("action").Text(), node: s.At("node").Number(), lost: s.At("action").Text() == "Lose"}
		if m := s.At("message"); m.Kind == tlavalue.Record {
			e.message = &m
			if !e.lost {
				e.action += m.At("type").Text()
			}
		}
		return e
	}
	e := event{action: action}
	for _, name := range NodeVariables {
		for i, v := range now[name].Items {
			if i < len(old[name].Items) && old[name].Items[i].String() != v.String() {
				e.node = i + 1
			}
		}
	}
	if e.node == 0 {
		if sent := missing(now["msgs"], old["msgs"]); len(sent) > 0 {
			e.node = sent[0].At("from").Number()
		}
	}
	e.message = onlyMessage(strings.TrimPrefix(action, "Receive"), e.node, old["msgs"])
	return e
}

// onlyMessage returns the message of the given type to node, if there is exactly one.
func onlyMessage(kind string, node int, msgs tlavalue.Value) *tlavalue.Value {
	var found *tlavalue.Value
	for i, m := range msgs.Items {
		if m.At("type").Text() == kind && m.At("to").Number() == node {
			if found != nil {
				return nil
			}
			found = &msgs.Items[i]
		}
	}
	return found
}

// receivers lists the roles that handle messages, in the order of VoterReceive. newcomers lists the
// roles of a node that has not joined the cluster yet.
var (
	receivers = []string{"Acceptor", "Replica", "Leader", "Scout", "Commander"}
	newcomers = map[string][]string{"seed": {"Seed"}, "bootstrap": {"Bootstrap"}}
)

// handled lists the messages that each role handles. This package does not ask impl/paxos, so that
// the specification can be checked while the protocol is being edited. A test compares the two.
var handled = map[string]string{
	"Acceptor":  "Accept Ask Prepare",
	"Replica":   "Accept Accepting Active Adopted Decided Decision Invoke Join Prepare Propose Stalled Told Welcome",
	"Leader":    "Active Adopted Decided Decision Preempted Propose Welcome",
	"Scout":     "Promise",
	"Commander": "Accepted",
	"Seed":      "Join",
	"Bootstrap": "Decision Welcome",
}

// handlers returns the names of the roles' methods that handle a kind of message.
func handlers(roles []string, kind string) (list []string) {
	for _, role := range roles {
		if slices.Contains(strings.Fields(handled[role]), kind) {
			list = append(list, role+".Handle"+kind)
		}
	}
	return list
}

// receiver returns the names of the methods with which a node handles a kind of message.
func receiver(kind string, node int, state map[string]tlavalue.Value) string {
	plays := func(role string) bool {
		items := state[role].Items
		return node >= 1 && node <= len(items) && items[node-1].Kind == tlavalue.Record
	}
	for _, role := range []string{"seed", "bootstrap"} {
		if plays(role) {
			return strings.Join(handlers(newcomers[role], kind), ", ")
		}
	}
	var list []string
	for _, method := range handlers(receivers, kind) {
		if strings.HasPrefix(method, "Replica.") || len(state["leader"].Items) == 0 || plays("leader") {
			list = append(list, method)
		}
	}
	return strings.Join(list, ", ")
}

// method returns the Go method for an action, such as Replica.AskMissing for FireReplicaAskMissing.
func method(action string, node int, state map[string]tlavalue.Value) string {
	if kind, ok := strings.CutPrefix(action, "Receive"); ok {
		return receiver(kind, node, state)
	}
	name, _ := strings.CutPrefix(action, "Fire")
	for _, role := range []string{"Requester", "Replica", "Scout", "Commander", "Leader", "Bootstrap"} {
		if rest, ok := strings.CutPrefix(name, role); ok && name != action {
			return role + "." + rest
		}
	}
	return map[string]string{"Invoke": "Node.Invoke"}[action]
}

func (e event) headline(old map[string]tlavalue.Value) string {
	text := e.action
	if e.message != nil && e.lost {
		text = "Lose " + messageText(*e.message)
	} else if e.message != nil {
		text = "Receive" + messageText(*e.message)
	}
	if m := method(e.action, e.node, old); m != "" {
		text += "   " + m
	}
	return text
}

// NodeVariables are the variables that have one value per node.
var NodeVariables = []string{"acceptor", "replica", "leader", "scout", "commanders", "requester", "bootstrap", "seed",
	"disk"}

func nodeChanges(old, now map[string]tlavalue.Value) []string {
	var list []string
	for _, name := range NodeVariables {
		for i, v := range now[name].Items {
			if i < len(old[name].Items) {
				list = append(list, shortDiff(name, old[name].Items[i], v)...)
			}
		}
	}
	return list
}

// shortDiff lists the differences between a and b: a new value, or a - for a removed one.
func shortDiff(path string, a, b tlavalue.Value) []string {
	switch {
	case a.String() == b.String():
		return nil
	case a.Kind == tlavalue.Record && b.Kind == tlavalue.Record && recordKind(b) == "":
		var list []string
		for _, key := range b.Fields() {
			list = append(list, shortDiff(path+"."+key, a.At(key), b.At(key))...)
		}
		return list
	case isTable(a) && isTable(b) && !strings.HasSuffix(path, "machine"):
		return tableDiff(path, a.Table(), b.Table())
	case b.Kind == tlavalue.Atom && b.Atom == "None":
		return []string{"-" + path}
	default:
		return []string{path + "=" + short(b)}
	}
}

func tableDiff(path string, a, b tlavalue.Value) []string {
	var list []string
	for _, key := range b.Fields() {
		if now := b.At(key); now.String() != a.At(key).String() {
			list = append(list, fmt.Sprintf("%s[%s]=%s", path, key, short(now)))
		}
	}
	for _, key := range a.Fields() {
		if !slices.Contains(b.Fields(), key) {
			list = append(list, fmt.Sprintf("-%s[%s]", path, key))
		}
	}
	return list
}

// sentLines describes the messages sent by a step. A broadcast takes one line.
func sentLines(old, now tlavalue.Value) []string {
	var texts []string
	to := map[string][]string{}
	for _, m := range missing(now, old) {
		text := messageText(m)
		if to[text] == nil {
			texts = append(texts, text)
		}
		to[text] = append(to[text], "N"+short(m.At("to")))
	}
	for i, text := range texts {
		slices.Sort(to[text])
		texts[i] = fmt.Sprintf("sends %s to %s", text, strings.Join(to[text], " "))
	}
	slices.Sort(texts)
	return texts
}

// messageText is the type of m and its fields.
func messageText(m tlavalue.Value) string {
	words := []string{m.At("type").Text()}
	for _, key := range []string{"ballotNum", "slot", "proposal", "preemptedBy", "acceptedProposals", "disk", "state",
		"decisions"} {
		v, ok := m.Find(key)
		switch {
		case !ok:
		case key == "ballotNum" || key == "proposal":
			words = append(words, short(v))
		case key == "preemptedBy":
			words = append(words, "by "+short(v))
		case key == "acceptedProposals":
			words = append(words, "votes="+short(v.Table()))
		default:
			words = append(words, key+"="+short(v))
		}
	}
	return strings.Join(words, " ")
}

func command(v tlavalue.Value) string { return short(v.At("clientID")) + "#" + short(v.At("seq")) }

// recordKind classifies a record as a ballot, proposal, vote, command or voter. It returns "" for
// any other value.
func recordKind(v tlavalue.Value) string {
	keys := v.Fields()
	slices.Sort(keys)
	return map[string]string{
		"leader n": "ballot", "caller clientID disk seq": "proposal", "ballotNum proposal": "vote",
		"clientID seq": "command", "disk from": "voter",
	}[strings.Join(keys, " ")]
}

// short formats v compactly: (1,N2) for a ballot, c1#1 for a command.
func short(v tlavalue.Value) string {
	switch {
	case v.Kind == tlavalue.Atom:
		return v.Text()
	case recordKind(v) == "ballot":
		return fmt.Sprintf("(%s,N%s)", v.At("n").Atom, v.At("leader").Atom)
	case recordKind(v) == "proposal" && v.At("caller").Atom == "0":
		return "no-op"
	case recordKind(v) == "proposal" && v.At("disk").Atom != "0":
		return fmt.Sprintf("admit N%s on disk %s", v.At("caller").Atom, v.At("disk").Atom)
	case recordKind(v) == "proposal" && v.At("clientID").Atom == "0":
		return "remove N" + v.At("caller").Atom
	case recordKind(v) == "voter" && v.At("from").Atom == "0":
		return "disk " + v.At("disk").Atom
	case recordKind(v) == "voter":
		return fmt.Sprintf("disk %s from %s", v.At("disk").Atom, v.At("from").Atom)
	case recordKind(v) == "proposal" || recordKind(v) == "command":
		return command(v)
	case recordKind(v) == "vote":
		return short(v.At("proposal")) + " in " + short(v.At("ballotNum"))
	}
	var parts []string
	for _, key := range v.Fields() {
		// Empty collections are omitted.
		if item := v.At(key); item.Kind == tlavalue.Atom || len(item.Items) > 0 || v.Kind == tlavalue.Function {
			parts = append(parts, key+"="+short(item))
		}
	}
	if v.Kind == tlavalue.Set || v.Kind == tlavalue.Sequence {
		for _, item := range v.Items {
			parts = append(parts, short(item))
		}
	}
	if v.Kind == tlavalue.Set {
		slices.Sort(parts)
	}
	brackets := map[tlavalue.Kind]string{
		tlavalue.Set: "{}", tlavalue.Sequence: "<>", tlavalue.Record: "[]", tlavalue.Function: "[]",
	}[v.Kind]
	return brackets[:1] + strings.Join(parts, " ") + brackets[1:]
}

func isTable(v tlavalue.Value) bool {
	return v.Kind == tlavalue.Function || v.Kind == tlavalue.Sequence
}
