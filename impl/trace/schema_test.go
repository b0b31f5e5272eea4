package trace

import (
	"encoding/json"
	"fmt"
	"maps"
	"os"
	"reflect"
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"multipaxos/impl/paxos"
	"multipaxos/internal/text/markdown"
)

const schemaFile = "README.md"

// schema writes a table for each type, after the first table that uses it.
type schema struct {
	out  strings.Builder
	todo []reflect.Type
	seen map[reflect.Type]bool
	left map[string]string // unused notes
}

// names are the names of types in the tables. A trace has only these types and basic ones.
var names = map[reflect.Type]string{
	reflect.TypeFor[line]():              "Event",
	reflect.TypeFor[Header]():            "Header",
	reflect.TypeFor[messageJSON]():       "Message",
	reflect.TypeFor[sentJSON]():          "Sent",
	reflect.TypeFor[taggedJSON]():        "Write",
	reflect.TypeFor[timerJSON]():         "Timer",
	reflect.TypeFor[Command]():           "Command",
	reflect.TypeFor[Request]():           "Request",
	reflect.TypeFor[voterKey]():          "VoterKey",
	reflect.TypeFor[durableJSON]():       "Durable",
	reflect.TypeFor[answerJSON]():        "Answer",
	reflect.TypeFor[delta]():             "State",
	reflect.TypeFor[acceptorDelta]():     "Acceptor",
	reflect.TypeFor[replicaDelta]():      "Replica",
	reflect.TypeFor[leaderDelta]():       "Leader",
	reflect.TypeFor[scoutDelta]():        "Scout",
	reflect.TypeFor[bootstrapDelta]():    "Bootstrap",
	reflect.TypeFor[seedDelta]():         "Seed",
	reflect.TypeFor[commanderJSON]():     "Commander",
	reflect.TypeFor[Requester]():         "Requester",
	reflect.TypeFor[paxos.Ballot]():      "Ballot",
	reflect.TypeFor[paxos.Proposal]():    "Proposal",
	reflect.TypeFor[paxos.Vote]():        "Vote",
	reflect.TypeFor[paxos.State]():       "MachineState",
	reflect.TypeFor[paxos.Session]():     "Session",
	reflect.TypeFor[paxos.Voter]():       "Voter",
	reflect.TypeFor[paxos.Open]():        "Open",
	reflect.TypeFor[paxos.Address]():     "address",
	reflect.TypeFor[addresses]():         "[address]",
	reflect.TypeFor[linkJSON]():          "[address, address]",
	reflect.TypeFor[timerKind]():         "kind",
	reflect.TypeFor[json.RawMessage]():   "fields",
	reflect.TypeFor[map[string]string](): "{text: text}",
}

// notes explain fields beyond their names and types.
var notes = map[string]string{
	"Header.format":   "`" + Format + "`",
	"Header.version":  fmt.Sprintf("%d; 1 to %d are read, too", Version, Version-1),
	"Header.nodes":    "all nodes that take part, ascending",
	"Header.founders": "since version 4: the initial members, ascending, unless all nodes are",
	"Header.quorum":   "the size of a majority of the initial members",
	"Header.alpha":    "since version 4: the delay of a membership change in slots, if not 64",
	"Header.machine":  "the state machine's name",
	"Header.config":   "the ID of the cluster's configuration",
	"Header.sessions": "since version 3: the minimum number of client sessions that are retained, if not 10,000",
	"Header.run":      "free text: flags, faults",
	"Event.seq":       "from 1, without gaps: the event is in line seq+1",
	"Event.time":      "virtual time in ns since the start of the run; never decreases",
	"Event.node":      "the node at which it happened",
	"Event.action":    "one of the actions below",
	"Event.id":        "the message of a `Lose` or `Duplicate`",
	"Event.text": "in a `Crash`, how much of the step is durable; in a `Fault`, what happened; " +
		"in the `End`, `NoPanic: …` or `Termination: …` if a step panicked or did not return, which fails the run",
	"Event.reason":         "why a `Lose` happened: " + strings.Join(lossReasons, ", "),
	"Event.cut":            "in a `Fault`, all links (from, to) that are cut from now on",
	"Event.slow_until":     "in a `Fault`, the time in ns until which messages to the node are delayed",
	"Event.rate":           "in a `Fault`, the factor for the node's timeouts from now on, in thousandths",
	"Event.message":        "cause: this message was delivered",
	"Event.timer":          "cause: this timer fired",
	"Event.command":        "cause: a client invoked or canceled this command",
	"Event.durable":        "cause: the node started from this durable state",
	"Event.member":         "cause: an operator removes this member",
	"Event.read":           "cause: a read with this number begins",
	"Event.defer_vote":     "in a `ReplicaAskMissing`: the learner asks for no vote",
	"Event.left":           "the number of messages that left the node, unless all did",
	"Event.answers":        "the responses to clients",
	"Event.state":          "the changes to the node's state",
	"Event.in_flight":      "required in the `End`: message IDs, ascending, once per copy",
	"Message.config":       "only if it differs from the header's",
	"Message.fields":       "see the types of messages below",
	"Sent.id":              "the ID of the message to the first of `to`; the others are consecutive",
	"Sent.to":              "one message to each",
	"Sent.config":          "only if it differs from the header's",
	"Sent.fields":          "see the types of messages below",
	"Write.fields":         "see the types of writes below",
	"Timer.role":           "identifies the role until the node restarts",
	"Timer.slot":           "a Commander's slot; since version 5 also that of a background checkpoint",
	"Timer.request":        "a Requester's command",
	"State.stopped":        "roles that stopped",
	"Durable.disk":         "drawn when the disk is formatted",
	"Ballot.leader":        "empty in the null ballot",
	"Proposal.caller":      "absent in a no-op, like all other fields",
	"Proposal.disk":        "in a membership change, the disk that gets the caller's vote; absent in a removal",
	"Open.slot":            "the Acceptor had accepted nothing in this slot or above",
	"Answer.client_id":     "0 if this is the response to the read `seq`",
	"Replica.reading":      "the number of the read in flight, or 0",
	"Voter.disk":           "0 without `from`: the member has not asked for its vote; 0 with `from`: it was removed",
	"Voter.from":           "the first slot in which the disk votes, if not 0",
	"Session.slot":         "the slot that executed the command",
	"MachineState.machine": "a snapshot",
}

// name returns the name of a type for a table, and records that the type needs its own table.
func (s *schema) name(t reflect.Type) string {
	if name, ok := names[t]; ok {
		if t.Kind() == reflect.Struct && !s.seen[t] {
			s.seen[t] = true
			s.todo = append(s.todo, t)
		}
		return name
	}
	switch t.Kind() {
	case reflect.Pointer:
		return s.name(t.Elem())
	case reflect.Slice:
		return "[" + s.name(t.Elem()) + "]"
	case reflect.Uint64, reflect.Uint32, reflect.Int, reflect.Int64:
		return "integer"
	case reflect.String:
		return "text"
	case reflect.Bool:
		return "true, false"
	case reflect.Struct:
		return s.table(t)
	}
	panic(fmt.Sprintf("schema: type %v has no name", t))
}

// table returns the name of a paxos table, or of its changes.
func (s *schema) table(t reflect.Type) string {
	value := func(slots reflect.Type) string {
		get, _ := reflect.PointerTo(slots).MethodByName("Get")
		return "[{slot: integer, value: " + s.name(get.Type.Out(0)) + "}]"
	}
	switch name := t.Name(); {
	case strings.HasPrefix(name, "Slots["):
		return value(t)
	case strings.HasPrefix(name, "slotsDelta["):
		return "{drop: [[integer, integer]], put: " + value(t.Field(1).Type) + "}"
	case strings.HasPrefix(name, "listDelta["):
		return "{drop: [" + s.name(t.Field(0).Type.Elem()) + "], put: [" + s.name(t.Field(1).Type.Elem()) + "]}"
	}
	panic(fmt.Sprintf("schema: type %v is not a table", t))
}

// fields writes a table of a struct's fields, and of all types that it uses.
func (s *schema) fields(title string, t reflect.Type) {
	fmt.Fprintf(&s.out, "\n### %s\n\n%s", title, markdown.Header("field", "type", "optional", ""))
	for field := range t.Fields() {
		name, options, _ := strings.Cut(field.Tag.Get("json"), ",")
		optional := ""
		if options != "" {
			optional = "yes"
		}
		s.out.WriteString(markdown.Row(name, s.name(field.Type), optional, s.note(title, name)))
	}
	for len(s.todo) > 0 {
		next := s.todo[0]
		s.todo = s.todo[1:]
		s.fields(names[next], next)
	}
}

// note returns the note on a field. An unused note names a field that does not exist.
func (s *schema) note(title, field string) string {
	delete(s.left, title+"."+field)
	return notes[title+"."+field]
}

// types writes a table for each type of a map of readers.
func types[I any](s *schema, title string, kinds map[string]kind[I]) {
	fmt.Fprintf(&s.out, "\n### Types of %s\n\n%s", title, markdown.Header("type", "fields"))
	for _, name := range slices.Sorted(maps.Keys(kinds)) {
		t := reflect.TypeOf(kinds[name].zero)
		var list []string
		for i := range t.NumField() {
			field, options, _ := strings.Cut(t.Field(i).Tag.Get("json"), ",")
			if options != "" {
				field += " (optional)"
			}
			list = append(list, field+": "+s.name(t.Field(i).Type))
		}
		s.out.WriteString(markdown.Row(name, strings.Join(list, "; ")))
	}
}

func generateSchema(t *testing.T) string {
	s := &schema{seen: map[reflect.Type]bool{}, left: maps.Clone(notes)}
	s.fields("Header", reflect.TypeFor[Header]())
	s.fields("Event", reflect.TypeFor[line]())
	types(s, "messages", messages)
	types(s, "writes", writes)
	fmt.Fprintf(&s.out, "\n### Kinds of timers\n\n%s\n", strings.Trim(fmt.Sprint(timerKinds), "[]"))
	s.out.WriteString("\n### Actions\n\n" + markdown.Header("action", "cause"))
	for _, action := range slices.Sorted(maps.Keys(causes)) {
		s.out.WriteString(markdown.Row(action, strings.Trim(strings.TrimPrefix(causes[action].String(), "cause "), "[]")))
	}
	require.Empty(t, s.left, "notes on fields that do not exist")
	return s.out.String() + "\n"
}

// TestSchema fails if README.md does not describe the present types.
func TestSchema(t *testing.T) {
	const begin, end = "<!-- generated -->\n", "<!-- end -->"
	data, err := os.ReadFile(schemaFile)
	require.NoError(t, err)
	head, rest, ok := strings.Cut(string(data), begin)
	require.True(t, ok)
	_, tail, ok := strings.Cut(rest, end)
	require.True(t, ok)
	want := head + begin + generateSchema(t) + end + tail
	if *update {
		require.NoError(t, os.WriteFile(schemaFile, []byte(want), 0o644))
		return
	}
	require.Equal(t, want, string(data), "README.md is stale: run make docs")
}
