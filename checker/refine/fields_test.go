package refine

import (
	"regexp"
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"

	"multipaxos/checker/model"
	"multipaxos/impl/paxos"
	"multipaxos/impl/trace"
)

// renamings turn the path of a change, as vary spells it, into the path that a verdict must have.
// They are applied in order, to a path in lower case.
var renamings = []struct{ from, to string }{
	{`^state\.`, ``},
	{`^(sent\[\])\.envelope`, `$1`},
	{`\.message\.\w+`, ``},
	{`^delivered`, `message 1`},
	{`\.client$`, `.clientid`},

	// The verdict on a write names what the write changes on the disk. A vote is a promise too.
	{`^writes\[\]\.promised\.`, `disk.acceptor.`},
	{`^writes\[\]\.scouted\.ballotnum`, `disk.scouted`},
	{`^writes\[\]\.checkpointed\.`, `disk.`},
	{`^writes\[\]\.voted\.slot`, `disk.acceptor.accepted[]`},
	{`^writes\[\]\.voted\.vote\.proposal`, `disk.acceptor.accepted[].proposal`},
	{`^writes\[\]\.voted\.(vote\.)?`, `disk.acceptor.`},
	{`^durable\.(ballotnum|accepted|first|decided)`, `disk.acceptor.$1`},
	{`^durable\.`, `disk.`},

	// A ballot is one value.
	{`(ballotnum|preemptedby|scouted)\.(n|leader)$`, `$1`},
}

var keys = regexp.MustCompile(`\[.*?\]`)

// assertNamesField checks the verdict on a step in which vary has changed one place. If that place
// is a table, a list or a role, the verdict may name any of its parts.
func assertNamesField(t *testing.T, change string, v *Verdict, where string) {
	t.Helper()
	assert.NotEqual(t, v.Expected, v.Found, where)

	want, _, isWhole := strings.Cut(strings.ToLower(change), " ")
	for _, r := range renamings {
		want = regexp.MustCompile(r.from).ReplaceAllString(want, r.to)
	}
	got := keys.ReplaceAllString(strings.ReplaceAll(v.Path(), "_", ""), "[]")
	if want == "writes" {
		want = "disk"
	}
	if got != want && !(isWhole && strings.HasPrefix(got, want)) {
		t.Errorf("%s: the verdict does not name %s: %v", where, want, v)
	}
}

func TestVerdictOnAStateShowsOnlyWhatDiffers(t *testing.T) {
	voters := func(disk paxos.DiskID) paxos.Voters {
		return paxos.Voters{{Address: 1, Disk: 1}, {Address: 2, Disk: disk}}
	}
	first, second := paxos.Session{ClientID: 4, Seq: 1, Slot: 2, Output: "ok"}, paxos.Session{ClientID: 7, Seq: 1}
	later := paxos.Session{ClientID: 4, Seq: 2, Slot: 3, Output: "no"}
	want := paxos.State{Sessions: paxos.Sessions{first, second}, Voters: voters(0x2a)}
	for text, found := range map[string]paxos.State{
		"state.sessions[4].seq: want 1, found 2":   {Sessions: paxos.Sessions{later, second}, Voters: want.Voters},
		"state.voters[N2].disk: want 2a, found 2b": {Sessions: want.Sessions, Voters: voters(0x2b)},
		`state.sessions[4]: want client_id=4 seq=1 slot=2 output="ok", found none`: {
			Sessions: paxos.Sessions{second}, Voters: want.Voters},
	} {
		v := diskVerdict(trace.Difference{Field: "state"}, contents{State: want}, contents{State: found})
		assert.Equal(t, text, trace.Difference{Field: v.Field, Want: v.Expected, Found: v.Found}.String())
	}
}

func TestReportSaysWhereTheFieldIs(t *testing.T) {
	assert.Contains(t, fails(Disk, "acceptor.first", 1, 2).Report(""), "field     acceptor.first on the disk\n")
	assert.Contains(t, fails(Acceptor, "acceptor.first", 1, 2).Report(""), "field     acceptor.first in memory\n")
	assert.Contains(t, fails(Messages, "sent[0].slot", 1, 2).Report(""), "field     sent[0].slot\n")
}

// The text of a membership change omits its Seq.
func TestDifferentProposalsReadDifferently(t *testing.T) {
	v := violates("Agreement", "slot 1", paxos.Proposal{Caller: 2, Disk: 3}, paxos.Proposal{Caller: 2, Disk: 3, Seq: 1})
	assert.Equal(t, "admit N2 disk 3 seq=0", v.Expected)
	assert.Equal(t, "admit N2 disk 3 seq=1", v.Found)
}

func TestWrongMessageIsContrastedWithItsCounterpart(t *testing.T) {
	var v Validator
	var n node
	envelope := func(to paxos.Address, m paxos.Message) trace.Message {
		return trace.Message{From: 1, To: to, Message: m}
	}
	right := []trace.Message{envelope(2, paxos.Ask{Number: 1}), envelope(2, paxos.Active{Slot: 4}),
		envelope(3, paxos.Active{Slot: 4})}
	n.model.Out = make([]model.Message, len(right))
	for i := range right {
		toModelMessage(&n.model.Out[i], &right[i].Envelope)
	}
	wrong := envelope(3, paxos.Active{Slot: 5})

	verdict := v.compareSent(&n, &trace.Event{Sent: []trace.Message{wrong}})
	assert.Equal(t, "sent[0].slot", verdict.Field)
	assert.Equal(t, right[2].Envelope.String(), verdict.Expected)

	verdict = v.compareSent(&n, &trace.Event{Sent: append([]trace.Message{wrong}, right...)})
	assert.Equal(t, "nothing", verdict.Expected)
}
