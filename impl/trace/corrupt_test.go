package trace

import (
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"multipaxos/impl/paxos"
	"multipaxos/internal/testutil/testenv"

	"github.com/stretchr/testify/require"
)

// validate returns the error of Validate for a trace.
func validate(text string) error {
	r, err := Read(strings.NewReader(text), "bad")
	if err != nil {
		return err
	}
	_, err = Validate(r)
	return err
}

// edit replaces old by new in one line, which must contain old.
func edit(number int, old, new string) func(*testing.T, string) string {
	return func(t *testing.T, text string) string {
		lines := strings.SplitAfter(text, "\n")
		require.Contains(t, lines[number-1], old)
		lines[number-1] = strings.Replace(lines[number-1], old, new, 1)
		return strings.Join(lines, "")
	}
}

// alter changes the event of one line, and writes it as a Recorder does.
func alter(number int, f func(e *Event)) func(*testing.T, string) string {
	return func(t *testing.T, text string) string {
		lines := strings.SplitAfter(text, "\n")
		r, err := Read(strings.NewReader(text), "alter")
		require.NoError(t, err)
		for r.Line() < number-1 {
			_, err := r.Next()
			require.NoError(t, err)
		}
		c := codec{header: r.Header(), states: r.codec.states}
		e, err := r.Next()
		require.NoError(t, err)
		f(&e)
		line, err := c.encode(&e)
		require.NoError(t, err)
		require.NotEqual(t, lines[number-1], string(line))
		lines[number-1] = string(line)
		return strings.Join(lines, "")
	}
}

// timerEvent returns an event of N1 that a timer causes.
func timerEvent(action string, t Timer) Event {
	return Event{Time: 70e6, Node: 1, Action: action, Timer: &t}
}

// changeReplica changes the state of a node's Replica.
func changeReplica(f func(r *paxos.Replica)) func(*Event) {
	return func(e *Event) {
		r := *e.State.Replica
		r.Decisions = r.Decisions.Clone()
		f(&r)
		e.State.Replica = &r
	}
}

// rewrite changes the whole text.
func rewrite(f func(text string) string) func(*testing.T, string) string {
	return func(t *testing.T, text string) string { return f(text) }
}

// insert adds an event before a line, and renumbers the following events.
func insert(number int, e Event) func(*testing.T, string) string {
	return func(t *testing.T, text string) string {
		lines := strings.SplitAfter(strings.TrimSuffix(text, "\n"), "\n")
		lines[len(lines)-1] += "\n"
		c := codec{header: testHeader(3)}
		var b strings.Builder
		for i, line := range lines {
			if i == number-1 {
				e.Seq = uint64(i)
				added, err := c.encode(&e)
				require.NoError(t, err)
				b.Write(added)
			}
			if i >= number-1 {
				line = strings.Replace(line, fmt.Sprintf(`{"seq":%d,`, i), fmt.Sprintf(`{"seq":%d,`, i+1), 1)
			}
			b.WriteString(line)
		}
		return b.String()
	}
}

// corruptions are defects injected into testdata/tiny.ndjson, whose line n+1 has seq n.
var corruptions = []struct {
	name    string
	corrupt func(*testing.T, string) string
	want    string
}{
	// the file
	{"empty", rewrite(func(string) string { return "" }), "bad:1: trace is empty"},
	{"binary", rewrite(func(s string) string { return "\x00\x01\xff" + s }), "bad:1: not a trace header"},
	{"binary event", edit(5, `{"seq"`, "\x00{\"seq\""), "bad:5: byte 1: expected `{`"},
	{"byte order mark", rewrite(func(s string) string { return "\ufeff" + s }), "bad:1: not a trace header"},
	{"other format", edit(1, Format, "other"),
		fmt.Sprintf(`bad:1: unsupported format "other", version %d: this release reads "multipaxos-trace", `+
			"versions 1 to %[1]d", Version)},
	{"other version", edit(1, fmt.Sprint(`"version":`, Version), fmt.Sprint(`"version":`, Version+1)),
		fmt.Sprint(`bad:1: unsupported format "multipaxos-trace", version `, Version+1)},
	{"unknown field of the header", edit(1, `"quorum"`, `"x":1,"quorum"`),
		"bad:1: byte 67: expected `,\"quorum\":`"},
	{"unsorted keys in run", edit(1, `"0.05"}`, `"0.05","a":""}`),
		"bad:1: byte 173: expected keys in ascending order"},
	{"no nodes", edit(1, `["N1","N2","N3"]`, `[]`), "bad:1: header lists no nodes"},
	{"unsorted nodes", edit(1, `["N1","N2","N3"]`, `["N2","N1"]`), "bad:1: nodes must be ascending"},
	{"invalid node ID", edit(1, `"N1"`, `"M1"`), "bad:1: byte 53: expected `N`"},
	{"quorum too large", edit(1, `"quorum":2`, `"quorum":4`), "bad:1: quorum 4 is not between 1 and 3"},
	{"unsorted initial members", edit(1, `"quorum"`, `"founders":["N2","N1"],"quorum"`),
		"bad:1: initial members [N2 N1] are not an ascending subset of the nodes [N1 N2 N3]"},
	{"unknown initial member", edit(1, `"quorum"`, `"founders":["N4"],"quorum"`),
		"bad:1: initial members [N4] are not an ascending subset"},
	{"quorum exceeds the initial members", edit(1, `"quorum"`, `"founders":["N1"],"quorum"`),
		"bad:1: quorum 2 is not between 1 and 1"},
	{"cut last line", rewrite(func(s string) string {
		return s[:len(s)-9]
	}), "bad:41: trace is truncated: the last line has no newline"},
	{"cut newline", rewrite(func(s string) string {
		return s[:len(s)-1]
	}), "bad:41: trace is truncated: the last line has no newline"},
	{"no End", rewrite(func(s string) string {
		return s[:strings.LastIndex(s[:len(s)-1], "\n")+1]
	}), "bad:41: trace is truncated: there is no End event"},
	{"more after End", rewrite(func(s string) string {
		return s + "{}\n"
	}), "bad:42: data after the End event"},
	{"empty line", edit(7, "\n", "\n\n"), "bad:8: byte 1: expected `{`"},
	{"windows newline", edit(7, "\n", "\r\n"), "bad:7: byte"},
	{"space", edit(7, `,"action"`, `, "action"`), "bad:7: byte"},

	// the line
	{"unknown action", edit(8, "RequesterSendInvoke", "RequesterSendInvoice"),
		`bad:8: unknown action "RequesterSendInvoice"`},
	{"unknown field", edit(8, `"action"`, `"extra":1,"action"`), "bad:8: byte"},
	{"unknown field of a message", edit(9, `"fields":{`, `"fields":{"x":1,`), "bad:9: byte"},
	{"unknown field of the state", edit(8, `"next_slot"`, `"x":1,"next_slot"`), "bad:8: byte"},
	{"unknown role", edit(8, `"state":{`, `"state":{"x":{},`), "bad:8: byte"},
	{"duplicate key", edit(8, `"seq":7`, `"seq":7,"seq":7`), "bad:8: byte"},
	{"key in other case", edit(8, `"action"`, `"Action"`), "bad:8: byte"},
	{"missing field", edit(9, `,"slot":1}}]`, `}}]`), "bad:9: byte"},
	{"NaN", edit(8, `"seq":7`, `"seq":NaN`), "bad:8: byte 8: expected a non-negative integer"},
	{"fraction", edit(8, `"seq":7`, `"seq":7.0`), "bad:8: byte 9: expected `,\"time\":`"},
	{"huge number", edit(8, `"seq":7`, `"seq":18446744073709551616`), "bad:8: byte 8: expected a smaller integer"},
	{"leading zero", edit(8, `"seq":7`, `"seq":07`), "bad:8: byte 8: expected a non-negative integer"},
	{"lists without end", edit(8, `"seq":7`, `"seq":`+strings.Repeat("[", 1<<20)),
		"bad:8: byte 8: expected a non-negative integer"},
	{"number as text", edit(8, `"seq":7`, `"seq":"7"`), "bad:8: byte 8: expected a non-negative integer"},
	{"negative time", edit(2, `"time":0`, `"time":-1`), "bad:2: byte 17: expected a non-negative integer"},
	{"not UTF-8", edit(8, "deposit", "\xffdeposit"), "bad:8: byte"},
	{"gap in seq", edit(8, `"seq":7`, `"seq":8`), "bad:8: event is out of sequence: got seq 8, want 7"},
	{"seq again", edit(8, `"seq":7`, `"seq":6`), "bad:8: event is out of sequence: got seq 6, want 7"},
	{"time going back", alter(8, func(e *Event) { e.Time = 1 }), "bad:8: time goes backwards from 70000000 ns to 1 ns"},
	{"unknown node", edit(8, `"node":"N1"`, `"node":"N4"`), "bad:8: node N4 is not one of [N1 N2 N3]"},
	{"no node", edit(8, `"node":"N1",`, ``), "bad:8: RequesterSendInvoke requires a node"},
	{"unknown message", edit(9, `"type":"Propose"`, `"type":"Suggest"`),
		"bad:9: byte 111: expected a type of paxos.Message"},
	{"unknown write", edit(9, `"type":"Scouted"`, `"type":"Spied"`),
		"bad:9: byte 227: expected a type of paxos.Write"},
	{"no cause", alter(8, func(e *Event) {
		e.Command = nil
	}), "bad:8: RequesterSendInvoke requires cause [timer command], but has no cause"},
	{"other cause", edit(8, "RequesterSendInvoke", "LeaderSendActive"),
		"bad:8: LeaderSendActive requires cause [timer], but has cause [command]"},
	{"removal without a member", edit(8, "RequesterSendInvoke", "Remove"),
		"bad:8: Remove requires cause [member], but has cause [command]"},
	{"removal by a client", edit(8, `"input":"deposit"}`, `"input":"deposit"},"member":"N1"`),
		"bad:8: RequesterSendInvoke requires cause [timer command], but has cause [command member]"},
	{"two causes", alter(8, func(e *Event) {
		e.Timer = &Timer{Kind: paxos.Retransmit}
	}), "bad:8: RequesterSendInvoke requires cause [timer command], but has cause [timer command]"},
	{"unknown timer", insert(8, Event{Time: 70e6, Node: 1, Action: "LeaderSendActive",
		Timer: &Timer{Kind: paxos.Started}}), "bad:8: byte 91: expected one of [Retransmit"},
	{"action of another message", edit(9, "ReceivePropose", "ReceivePrepare"),
		"bad:9: action does not match the message: got ReceivePrepare, want ReceivePropose"},
	{"timer of another kind",
		insert(8, timerEvent("ReplicaAskMissing", Timer{Kind: paxos.Heartbeat})),
		"bad:8: timer Heartbeat cannot cause ReplicaAskMissing, only [CatchupTimeout AskTimeout] can"},
	{"timer with a slot",
		insert(8, timerEvent("ReplicaAskMissing", Timer{Kind: paxos.CatchupTimeout, Slot: 4})),
		"bad:8: timer of ReplicaAskMissing must not have a slot, but has 4"},
	{"timer with a request",
		insert(8, timerEvent("ScoutSendPrepare", Timer{Kind: paxos.Retransmit,
			Request: Request{Client: 1, Seq: 2}})),
		"bad:8: timer of ScoutSendPrepare must not have a request, but has c1#2"},
	{"text with a step", edit(8, `"command"`, `"text":"x","command"`),
		`bad:8: RequesterSendInvoke has text "x"`},
	{"lost without a reason", alter(32, func(e *Event) {
		e.Text = ""
	}), `bad:32: Lose has text "": Lose requires one`},
	{"lost for an unknown reason", alter(32, func(e *Event) {
		e.Text = "magic"
	}), `bad:32: unknown reason "magic": must be one of ["loss" "partition" "crashed" "refused" "never arrived"]`},
	{"slow step", edit(8, `"command"`, `"rate":4,"command"`),
		"bad:8: RequesterSendInvoke cannot change the network or a clock"},
	{"clock rate without a node", edit(26, `"node":"N2",`, ``),
		"bad:26: a Fault either cuts links, or names a node"},
	{"links cut at a node", edit(28, `"action"`, `"node":"N2","action"`),
		"bad:28: a Fault either cuts links, or names a node"},
	{"link to itself", edit(28, `["N2","N1"]`, `["N2","N2"]`),
		"bad:28: cut links must connect two of [N1 N2 N3] and be sorted: [{N2 N2}]"},
	{"link to an unknown node", edit(28, `["N2","N1"]`, `["N2","N4"]`),
		"bad:28: cut links must connect two of [N1 N2 N3] and be sorted: [{N2 N4}]"},
	{"unsorted links", edit(28, `["N2","N1"]`, `["N2","N1"],["N1","N2"]`),
		"bad:28: cut links must connect two of [N1 N2 N3] and be sorted: [{N2 N1} {N1 N2}]"},
	{"effects of a crash", alter(34, func(e *Event) {
		e.Writes = []paxos.Write{paxos.Promised{}}
	}), "bad:34: Crash is not a step, and cannot have effects"},
	{"id with a step", edit(8, `"command"`, `"id":4,"command"`), "bad:8: RequesterSendInvoke has message ID 4"},
	{"duplicate at a node", alter(31, func(e *Event) { e.Node = 1 }), "bad:31: Duplicate must not have a node"},
	{"in flight too early", edit(34, `"Crash"`, `"Crash","in_flight":[]`), "bad:34: byte 56: expected `}`"},

	// the nodes
	{"step of a node never started", edit(2, `"node":"N1"`, `"node":"N2"`),
		"bad:3: N2 starts while it is already running"},
	{"crash of a node never started", insert(2, Event{Node: 1, Action: Crash}),
		"bad:2: N1 has no Start before this Crash"},
	{"wipe of a node never started", insert(2, Event{Node: 1, Action: Wipe}),
		"bad:2: N1 has no Start before this Wipe"},
	{"crash of a node that is down", insert(35, Event{Time: 230e6, Node: 3, Action: Crash}),
		"bad:35: N3 is down, and must start before Crash"},
	{"delivery to a node that is down", insert(5, Event{Time: 1, Node: 1, Action: Crash}),
		"bad:6: N1 is down, and must start before ReceiveJoin"},
	{"start of a node that is up", alter(34, func(e *Event) {
		*e = Event{Seq: 33, Time: e.Time, Node: 3, Action: Start, Durable: &paxos.Durable{}}
	}), "bad:34: N3 starts while it is already running"},
	{"wipe of a node that is up", edit(34, "Crash", "Wipe"),
		"bad:34: N3 is wiped while it is running"},
	{"torn step without a crash", edit(38, "Crash", "Fault"),
		"bad:39: N1 starts while it is already running"},
	{"step after a torn step", insert(38, Event{Time: 230e6, Node: 1, Action: Cancel, Command: &Command{}}),
		"bad:38: N1 left messages unsent, and must crash before Cancel"},
	{"state that did not change", edit(8, `"next_slot":2`, `"next_slot":1`), "bad:8: byte"},
	{"drop of an absent slot", edit(8, `"proposals":{`, `"proposals":{"drop":[[7,7]],`), "bad:8: byte"},
	{"stop of an absent role", edit(8, `"state":{`, `"state":{"stopped":["seed"],`), "bad:8: byte"},
	{"incomplete new role", edit(2, `"disks":{"put":[{"address":"N1","disk":1}]}`, ``), "bad:2: byte"},
	{"reversed slot range", edit(8, `"proposals":{`, `"proposals":{"drop":[[5,4]],`), "bad:8: byte"},

	// the messages
	{"delivery of what was never sent", alter(9, func(e *Event) {
		e.Message.ID = 99
	}), "bad:9: message 99 was never sent"},
	{"delivery too often", alter(10, func(e *Event) {
		*e = Event{Seq: 9, Time: e.Time, Node: 1, Action: "ReceivePropose",
			Message: &Message{4, paxos.Envelope{Config: 11, From: 1, To: 1, Message: paxos.Propose{Slot: 1}}}}
	}), "bad:10: message 4 is not in flight"},
	{"delivery of something else", edit(9, `"slot":1`, `"slot":2`),
		"bad:9: ReceivePropose of N1: message 4 changed in transit"},
	{"delivery from another configuration", alter(9, func(e *Event) {
		e.Message.Config = 12
	}), "bad:9: ReceivePropose of N1: message 4 changed in transit"},
	{"delivery to another node", edit(13, `"node":"N2"`, `"node":"N3"`),
		"bad:13: N3 receives a message addressed to N2"},
	{"loss of what was never sent", alter(32, func(e *Event) {
		e.ID = 99
	}), "bad:32: message 99 was never sent"},
	{"duplicate of what was delivered", alter(31, func(e *Event) { e.ID = 1 }), "bad:31: message 1 is not in flight"},
	{"unknown receiver", edit(4, `"to":["N1"]`, `"to":["N9"]`), "bad:4: message to a node that is not one of"},
	{"reused ID", edit(4, `"sent":[{"id":2`, `"sent":[{"id":1`), "bad:4: message IDs must increase: 1 follows 1"},
	{"more left than was sent", alter(37, func(e *Event) {
		e.Left = 2
	}), "bad:37: left is 2, but the step sent 1 messages"},
	{"delivery of what did not leave", alter(9, func(e *Event) {
		e.Message.ID = 0
	}), "bad:9: message 0 was never sent"},
	{"in flight too few", edit(41, "[22,24]", "[22]"),
		"bad:41: messages in flight at the end: got [22], want [22 24]"},
	{"in flight too many", edit(41, "[22,", "[22,22,"), "bad:41: messages in flight at the end: got [22 22 24]"},
	{"in flight missing", edit(41, `,"in_flight":[22,24]`, ""),
		"bad:41: byte 42: expected `,\"in_flight\":`"},

	// durable state and decisions
	{"promise not written", alter(10, func(e *Event) {
		e.Writes = nil
	}), "bad:10: ReceivePrepare of N1: acceptor differs from its durable state"},
	{"vote not written", alter(15, func(e *Event) {
		e.Writes = nil
	}), "bad:15: ReceiveAccept of N1: acceptor differs from its durable state"},
	{"ballot not written", alter(9, func(e *Event) {
		e.Writes = nil
	}), "bad:9: ReceivePropose of N1: Prepare bal=(1,N1) slot=1 was sent before its ballot was durable"},
	{"other promise sent", alter(12, func(e *Event) {
		e.Sent[0].Message = paxos.Promise{BallotNum: paxos.Ballot{N: 2, Leader: 1}, Disk: 3}
	}), "bad:12: ReceivePrepare of N3: Promise bal=(2,N1) accepted={} was sent before it was durable"},
	{"other vote reported", alter(12, func(e *Event) {
		m := paxos.Promise{BallotNum: paxos.Ballot{N: 1, Leader: 1}, Disk: 3}
		m.AcceptedProposals.Put(1, paxos.Vote{BallotNum: m.BallotNum})
		e.Sent[0].Message = m
	}), "bad:12: ReceivePrepare of N3: Promise bal=(1,N1) accepted={1:(1,N1) noop} reports a vote that is not durable"},
	{"other vote acknowledged", alter(19, func(e *Event) {
		e.Sent[0].Message = paxos.Accepted{Slot: 1, BallotNum: paxos.Ballot{N: 2, Leader: 2}, Disk: 3}
	}), "bad:19: ReceiveAccept of N3: Accepted slot=1 bal=(2,N2) was sent before it was durable"},
	{"promise in the name of another disk", edit(12, `"disk":3`, `"disk":2`),
		"bad:12: ReceivePrepare of N3: Promise bal=(1,N1) accepted={} names disk 2, but the sender's is 3"},
	{"vote in the name of another disk", edit(19, `"disk":3`, `"disk":2`),
		"bad:19: ReceiveAccept of N3: Accepted slot=1 bal=(1,N1) names disk 2, but the sender's is 3"},
	{"promise that falls", alter(19, func(e *Event) {
		e.Writes = append([]paxos.Write{paxos.Promised{BallotNum: paxos.Ballot{N: 0, Leader: 1}}}, e.Writes...)
	}), "bad:19: ReceiveAccept of N3: durable promise falls below (1,N1): Promised (0,N1)"},
	{"ballot that falls", alter(40, func(e *Event) {
		e.Writes = []paxos.Write{paxos.Scouted{}}
	}), "bad:40: ReceivePropose of N1: durable scout ballot falls below (1,N1)"},
	{"checkpoint that falls", alter(25, func(e *Event) {
		e.Writes = []paxos.Write{paxos.Checkpointed{}}
	}), "bad:25: ReceiveDecision of N3: checkpoint falls below slot=1 first=1"},
	{"executed slot that falls", alter(25, changeReplica(func(r *paxos.Replica) {
		r.Slot = 0
	})), "bad:25: ReceiveDecision of N3: first unexecuted slot goes backwards from 1 to 0"},
	{"slot decided twice", alter(25, changeReplica(func(r *paxos.Replica) {
		r.Decisions.Put(1, paxos.NoopProposal)
	})), `bad:25: ReceiveDecision of N3: slot 1 is decided twice: c1#1@N1 "deposit" by N1 in event 21, and now noop`},
	{"slot decided twice by a leader", alter(22, func(e *Event) {
		e.Sent[2].Message = paxos.Decision{Slot: 1, Proposal: paxos.NoopProposal}
	}), `bad:22: ReceiveAccepted of N1: slot 1 is decided twice: c1#1@N1 "deposit" by N1 in event 21, and now noop`},
	{"command answered twice", alter(25, func(e *Event) {
		e.Answers = []paxos.Answer{{ClientID: 1, Seq: 1, Slot: 2}}
	}), "bad:25: ReceiveDecision of N3: command c1#1 got two responses: slot=1"},
	{"start on a disk without id", alter(2, func(e *Event) {
		e.Durable.Disk = 0
	}), "bad:2: Start of N1: node starts on a disk without an ID"},
	{"start on another disk", alter(39, func(e *Event) {
		e.Durable.Disk = 9
	}), "bad:39: Start of N1: recovered state differs from what was written: [disk: want 1, found 9]"},
	{"start on a disk of another node", alter(36, func(e *Event) {
		e.Durable.Disk = 2
	}), "bad:36: Start of N3: new disk reuses ID 2, which N2 had"},
	{"an earlier disk returns empty", alter(36, func(e *Event) {
		e.Durable.Disk = 3
	}), "bad:36: Start of N3: recovered state differs from what was written:"},
	{"start on more than a new disk", alter(36, func(e *Event) {
		e.Durable.BallotNum.N = 1
	}), "bad:36: Start of N3: recovered state differs from what was written: [acceptor.ballot_num"},
	{"start without the promise", alter(39, func(e *Event) {
		e.Durable.BallotNum = paxos.NullBallot
	}), "bad:39: Start of N1: recovered state differs from what was written: [acceptor.ballot_num: want (1,N1)"},
	{"start without the vote", alter(39, func(e *Event) {
		e.Durable.Accepted = paxos.Slots[paxos.Vote]{}
	}), "bad:39: Start of N1: recovered state differs from what was written: [acceptor.accepted[1]"},
	{"start without the ballot", alter(39, func(e *Event) {
		e.Durable.Scouted = paxos.NullBallot
	}), "bad:39: Start of N1: recovered state differs from what was written: [scouted"},
	{"start at another slot", alter(39, func(e *Event) {
		e.Durable.Slot = 2
	}), "bad:39: Start of N1: recovered state differs from what was written: [slot"},
	{"start with other first slot", alter(39, func(e *Event) {
		e.Durable.First = 2
	}), "bad:39: Start of N1: recovered state differs from what was written: [acceptor.first"},
	{"start with another machine", alter(39, func(e *Event) {
		e.Durable.State.Machine = "x"
	}), "bad:39: Start of N1: recovered state differs from what was written: [state.machine"},
	{"start with other sessions", alter(39, func(e *Event) {
		e.Durable.State.Sessions = []paxos.Session{{}}
	}), "bad:39: Start of N1: recovered state differs from what was written: [state.sessions"},
	{"start with other voters", alter(39, func(e *Event) {
		e.Durable.State.Voters = nil
	}), "bad:39: Start of N1: recovered state differs from what was written: [state.voters"},
}

// Each check of the Reader and of Validate must fail at the right line.
func TestCorruptTracesAreRejected(t *testing.T) {
	text := tiny(t)
	require.NoError(t, validate(text))
	for _, c := range corruptions {
		t.Run(c.name, func(t *testing.T) {
			require.ErrorContains(t, validate(c.corrupt(t, text)), c.want)
		})
	}
}

// A trace is invalid if it is truncated anywhere, or if a line is missing or repeated.
func TestRejectsTruncatedMissingOrRepeatedLines(t *testing.T) {
	text := tiny(t)
	last := strings.LastIndex(text[:len(text)-1], "\n")
	for i := range len(text) {
		if i < last && i%97 != 0 && text[i] != '\n' {
			continue
		}
		require.Error(t, validate(text[:i]), "cut at byte %d", i)
	}
	lines := strings.SplitAfter(text, "\n")
	lines = lines[:len(lines)-1]
	for i := range lines {
		without := append(append([]string{}, lines[:i]...), lines[i+1:]...)
		require.Error(t, validate(strings.Join(without, "")), "without line %d", i+1)
		twice := append(append([]string{}, lines[:i+1]...), lines[i:]...)
		require.Error(t, validate(strings.Join(twice, "")), "line %d twice", i+1)
	}
}

// endlessLine is a reader that never yields a newline.
type endlessLine struct{ read int }

func (e *endlessLine) Read(p []byte) (int, error) {
	for i := range p {
		p[i] = 'x'
	}
	e.read += len(p)
	return len(p), nil
}

func TestRejectsOverlongLine(t *testing.T) {
	source := &endlessLine{}
	_, err := Read(source, "bad")
	require.ErrorContains(t, err, "bad:1: line exceeds the limit of 16777216 bytes")
	require.Less(t, source.read, maxOtherLine+1<<20)

	r, err := Read(io.MultiReader(strings.NewReader(strings.SplitAfter(tiny(t), "\n")[0]), &endlessLine{}), "bad")
	require.NoError(t, err)
	_, err = r.Next()
	require.ErrorContains(t, err, "bad:2: line exceeds the limit")
	_, again := r.Next()
	require.Equal(t, err, again, "the error must be sticky")
}

// After a restart, one event holds the node's whole log.
func TestEventMayBeLongerThanOtherLines(t *testing.T) {
	var text strings.Builder
	c := newCluster(&text, 3, 1)
	c.start(1)
	c.invoke(1, 1, 1, strings.Repeat("x", maxOtherLine))
	require.NoError(t, c.end())
	r, err := Read(strings.NewReader(text.String()), "long")
	require.NoError(t, err)
	_, err = Validate(r)
	require.NoError(t, err)
}

func TestLongEventHasALimitToo(t *testing.T) {
	testenv.Need(t, testenv.CI)
	header := strings.SplitAfter(tiny(t), "\n")[0]
	r, err := Read(io.MultiReader(strings.NewReader(header+`{"seq":`), &endlessLine{}), "bad")
	require.NoError(t, err)
	_, err = r.Next()
	require.ErrorContains(t, err, "bad:2: line exceeds the limit of 1073741824 bytes")
}

func TestOpenErrors(t *testing.T) {
	path := filepath.Join(t.TempDir(), "run.ndjson")
	_, err := Open(path)
	require.ErrorIs(t, err, os.ErrNotExist)
	require.NoError(t, os.WriteFile(path, []byte(tiny(t)), 0o644))
	r, err := Open(path)
	require.NoError(t, err)
	require.Equal(t, uint64(7), r.Header().Seed)
	_, err = Validate(r)
	require.NoError(t, err)
	require.Equal(t, 42, r.Line())
	require.NoError(t, r.Close())
	require.NoError(t, os.WriteFile(path, nil, 0o644))
	_, err = Open(path)
	require.ErrorContains(t, err, path+":1: trace is empty")
}

// failingWriter fails every write.
type failingWriter struct{}

func (failingWriter) Write([]byte) (int, error) { return 0, errors.New("disk full") }

// Close returns each kind of error that the Recorder detects. The Reader finds the others.
func TestRecorderCloseReturnsFirstError(t *testing.T) {
	closed := func(w io.Writer, f func(*cluster)) error {
		c := newCluster(w, 3, 1)
		c.start(1)
		c.start(2)
		f(c)
		return c.end()
	}
	require.NoError(t, closed(io.Discard, func(*cluster) {}))
	require.ErrorContains(t, closed(failingWriter{}, func(*cluster) {}), "disk full")
	require.NoError(t, closed(io.Discard, func(c *cluster) { c.invoke(1, 1, 1, `\ufffd � \\ufffd`) }))
	long := Header{Nodes: []paxos.Address{1}, Quorum: 1, Machine: strings.Repeat("x", maxOtherLine)}
	require.ErrorContains(t, NewRecorder(io.Discard, long).Close(), "exceeds the limit of")
	require.Error(t, NewRecorder(io.Discard, Header{}).Close())
}
