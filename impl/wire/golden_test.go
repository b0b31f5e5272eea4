package wire

import (
	"encoding/hex"
	"flag"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"multipaxos/impl/paxos"
)

var update = flag.Bool("update", false,
	"write the golden file of the current version; only before that version is released")

var (
	command   = paxos.Proposal{Caller: 3, ClientID: 1<<40 + 7, Seq: 300, Input: "deposit 5 to änne"}
	admission = paxos.Proposal{Caller: 2, Disk: 1<<63 + 1}
	ballot    = paxos.Ballot{N: 129, Leader: 2}
	state     = paxos.State{
		Machine: "änne 5",
		Sessions: paxos.Sessions{{ClientID: 1, Seq: 2, Slot: 3, Output: "ok"},
			{ClientID: 1<<64 - 1, Seq: 1, Slot: 200}},
		Voters: paxos.Voters{{Address: 1, Disk: 11}, {Address: 63, Disk: 1<<64 - 1}},
	}
)

// changed is a state with membership changes: one initial member has not asked for its vote, one
// has a new disk, one was removed, and one was added.
var changed = paxos.State{Voters: paxos.Voters{
	{Address: 1}, {Address: 2, Disk: 5}, {Address: 2, Disk: 6, From: 300}, {Address: 3, Disk: 7},
	{Address: 3, From: 364}, {Address: 9, Disk: 1<<64 - 1, From: 1 << 62}}}

// samples are the values in the golden files. Never change one, because older files contain it too.
var samples = []struct {
	name  string
	value any
}{
	{"propose a command", paxos.Propose{Slot: 7, Proposal: command}},
	{"propose a no-op", paxos.Propose{Slot: 1 << 62}},
	{"prepare", paxos.Prepare{BallotNum: ballot, Slot: 7}},
	{"promise", paxos.Promise{BallotNum: ballot, AcceptedProposals: votes()}},
	{"promise without votes", paxos.Promise{BallotNum: ballot}},
	{"accept", paxos.Accept{Slot: 7, BallotNum: ballot, Proposal: command}},
	{"accepted", paxos.Accepted{Slot: 7, BallotNum: ballot}},
	{"preempted", paxos.Preempted{Slot: 7, PreemptedBy: ballot}},
	{"decision", paxos.Decision{Slot: 7, Proposal: admission}},
	{"active", paxos.Active{Slot: 7}},
	{"join", paxos.Join{Disk: 1<<64 - 1}},
	{"welcome", paxos.Welcome{State: state, Slot: 7, Decisions: decisions()}},
	{"promised", paxos.Promised{BallotNum: ballot}},
	{"voted", paxos.Voted{Slot: 7, Vote: paxos.Vote{BallotNum: ballot, Proposal: command}}},
	{"scouted", paxos.Scouted{BallotNum: ballot}},
	{"checkpointed", paxos.Checkpointed{Slot: 300, First: 200, State: state}},
	{"state", state},
	{"empty state", paxos.State{}},
	{"active with a ballot", paxos.Active{BallotNum: ballot, Slot: 7}},
	{"stalled", paxos.Stalled{}},
	{"promise of a disk", paxos.Promise{BallotNum: ballot, AcceptedProposals: votes(), Disk: 1<<63 + 1}},
	{"accepted on a disk", paxos.Accepted{Slot: 7, BallotNum: ballot, Disk: 1<<63 + 1}},
	{"welcome after changes", paxos.Welcome{State: changed, Slot: 301}},
	{"checkpointed after changes", paxos.Checkpointed{Slot: 301, First: 200, State: changed}},
	{"state after changes", changed},
	{"durable after changes", paxos.Durable{Disk: 5, Slot: 301, First: 200, State: changed}},
	{"durable", paxos.Durable{Disk: 5, BallotNum: ballot, Accepted: votes(), Scouted: ballot, Slot: 300,
		First: 200, State: state}},
	{"voted above decisions", paxos.Voted{Slot: 307,
		Vote: paxos.Vote{BallotNum: ballot, Proposal: command}, Decided: 303}},
	{"voted late", paxos.Voted{Slot: 7, Vote: paxos.Vote{BallotNum: ballot, Proposal: command}, Decided: 303}},
	{"decided", paxos.Voted{Slot: 7, Vote: paxos.Vote{Proposal: command}, Decided: 8}},
	{"durable with decisions", paxos.Durable{Disk: 5, BallotNum: ballot, Accepted: votes(), Scouted: ballot, Slot: 2,
		First: 1, Decided: 7, State: state}},
	{"ask", paxos.Ask{Number: 1<<63 + 1}},
	{"told", paxos.Told{Number: 300, Slot: 7, Disk: 1<<63 + 1}},
}

func votes() (t paxos.Slots[paxos.Vote]) {
	t.Put(5, paxos.Vote{BallotNum: ballot, Proposal: command})
	t.Put(6, paxos.Vote{BallotNum: ballot})
	t.Put(1<<62, paxos.Vote{BallotNum: ballot, Proposal: admission})
	return t
}

func decisions() (t paxos.Slots[paxos.Proposal]) {
	t.Put(5, command)
	t.Put(900, paxos.NoopProposal)
	return t
}

// TestGolden checks that the bytes of every version decode to their samples, and that the current
// version still encodes the same bytes.
func TestGolden(t *testing.T) {
	currentFile := filepath.Join("testdata", fmt.Sprintf("v%d.txt", Version))
	var text strings.Builder
	for _, s := range samples {
		fmt.Fprintf(&text, "%s: %x\n", s.name, appendAny(nil, s.value))
	}
	if *update {
		require.NoError(t, os.WriteFile(currentFile, []byte(text.String()), 0o644))
	}
	files, err := filepath.Glob("testdata/v*.txt")
	require.NoError(t, err)
	require.Len(t, files, Version-OldestVersion+1, "a new Version needs its golden file: run with -update")
	for _, name := range files {
		golden, err := os.ReadFile(name)
		require.NoError(t, err)
		for line := range strings.Lines(string(golden)) {
			readGolden(t, name, strings.TrimSuffix(line, "\n"))
		}
		if name == currentFile {
			require.Equal(t, string(golden), text.String())
		}
	}
}

func readGolden(t *testing.T, file, line string) {
	name, digits, _ := strings.Cut(line, ": ")
	b, err := hex.DecodeString(digits)
	require.NoError(t, err, "%s: %s", file, name)
	for _, s := range samples {
		if s.name == name {
			value, rest, err := readAny(b)
			require.NoError(t, err, "%s: %s", file, name)
			require.Empty(t, rest)
			require.Equal(t, s.value, value, "%s: %s", file, name)
			return
		}
	}
	t.Errorf("%s: no sample is called %q", file, name)
}
