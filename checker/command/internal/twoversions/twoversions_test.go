package twoversions

import (
	"fmt"
	"log/slog"
	"net"
	"os"
	"path/filepath"
	"slices"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"multipaxos/impl/journal"
	"multipaxos/impl/kv"
	"multipaxos/impl/member"
	"multipaxos/impl/paxos"
)

// A delivery is a message with its sender and receiver.
type delivery struct {
	from, to paxos.Address
	message  paxos.Message
}

var (
	one = paxos.Ballot{N: 1, Leader: 1}
	two = paxos.Ballot{N: 2, Leader: 2}
)

func command(key string) paxos.Proposal {
	return paxos.Proposal{Caller: 1, ClientID: 9, Seq: 1, Input: kv.Put(key, "1")}
}

// goodRun returns the messages of three nodes that bootstrap and decide one command in ballot one.
func goodRun() []delivery {
	voters := paxos.Voters{{Address: 1, Disk: 11}, {Address: 2, Disk: 12}, {Address: 3, Disk: 13}}
	welcome := paxos.Welcome{Slot: 1, State: paxos.State{Machine: kv.New().Snapshot(), Voters: voters}}
	return []delivery{
		{1, 1, welcome}, {1, 2, welcome}, {1, 3, welcome},
		{1, 2, paxos.Accept{Slot: 1, BallotNum: one, Proposal: command("a")}},
		{1, 3, paxos.Accept{Slot: 1, BallotNum: one, Proposal: command("a")}},
		{2, 1, paxos.Accepted{Slot: 1, BallotNum: one, Disk: 12}},
		{3, 1, paxos.Accepted{Slot: 1, BallotNum: one, Disk: 13}},
		{1, 2, paxos.Decision{Slot: 1, Proposal: command("a")}},
		{1, 3, paxos.Decision{Slot: 1, Proposal: command("a")}},
	}
}

// accepted returns a promise from N3 that reports a vote in slot 1.
func accepted(b paxos.Ballot, key string) paxos.Promise {
	p := paxos.Promise{BallotNum: two, Disk: 13}
	p.AcceptedProposals.Put(1, paxos.Vote{BallotNum: b, Proposal: command(key)})
	return p
}

func check(all []delivery) (r Result, err error) {
	h := newEvidence()
	h.header = journal.Header{Config: 1, Members: []paxos.Address{1, 2, 3}, Machine: "kv"}
	for i, l := range all {
		h.header.Node = l.to
		if err := h.message(fmt.Sprint("message ", i), l.from, l.message); err != nil {
			return r, err
		}
		h.synced()
	}
	return r, h.check(&r)
}

// Each case adds one illegal message to a correct run.
func TestIllegalMessagesAreViolations(t *testing.T) {
	r, err := check(goodRun())
	require.NoError(t, err)
	assert.Equal(t, paxos.Slot(1), r.Slots)

	other := kv.New()
	other.Apply(kv.Put("a", "2"))
	for want, add := range map[string][]delivery{
		"slot 1: ballot (1,N1) has two proposals": {{1, 3, paxos.Accept{Slot: 1,
			BallotNum: one, Proposal: command("b")}}},
		"slot 1 has two decisions": {{1, 3, paxos.Decision{Slot: 1,
			Proposal: command("b")}}},
		"a majority accepted in ballot (1,N1), but ballot (2,N2) proposes": {{2, 3, paxos.Accept{Slot: 1,
			BallotNum: two, Proposal: command("b")}}},
		"slot 2: no majority of [N1 N2 N3] accepted": {{1, 3, paxos.Decision{Slot: 2,
			Proposal: command("b")}}},
		"the promise of N3 has a vote without a ballot in slot 1": {{3, 2, accepted(paxos.NullBallot,
			"a")}},
		"the state below slot 1 differs": {{1, 3,
			paxos.Welcome{Slot: 1, State: paxos.State{Machine: other.Snapshot()}}}},
		"the state below slot 2 differs": {{1, 3, paxos.Welcome{Slot: 2,
			State: paxos.State{Machine: other.Snapshot()}}}},
	} {
		_, err := check(append(goodRun(), add...))
		assert.ErrorContains(t, err, want)
		assert.ErrorAs(t, err, new(*Violation), want)
	}
}

// Extra legal messages are accepted, and only valid votes count toward a majority.
func TestOnlyValidVotesFormMajority(t *testing.T) {
	for _, fine := range []delivery{
		{2, 3, paxos.Accept{Slot: 1, BallotNum: two, Proposal: command("a")}}, // The next leader proposes it again.
		{3, 2, accepted(one, "a")},
		{2, 3, paxos.Accept{Slot: 2, BallotNum: two, Proposal: command("b")}}, // Slot 2 is not decided yet.
	} {
		_, err := check(append(goodRun(), fine))
		assert.NoError(t, err)
	}
	_, err := check(slices.DeleteFunc(goodRun(), func(l delivery) bool { return l.from == 2 }))
	assert.ErrorContains(t, err, "slot 1: no majority", "N3 alone accepted it")
	for why, change := range map[string]func(l *delivery){
		"half of the members are not a majority": func(l *delivery) {
			if w, ok := l.message.(paxos.Welcome); ok {
				w.State.Voters = append(slices.Clone(w.State.Voters), paxos.Voter{Address: 4, Disk: 14})
				l.message = w
			}
		},
		"another disk of N2 has no vote": func(l *delivery) {
			if a, ok := l.message.(paxos.Accepted); ok && l.from == 2 {
				a.Disk = 22
				l.message = a
			}
		},
	} {
		all := goodRun()
		for i := range all {
			change(&all[i])
		}
		_, err := check(all)
		assert.ErrorContains(t, err, "slot 1: no majority", why)
	}
}

// N1 counts its own vote and crashes before the fsync, so another command may be decided.
func TestUnsyncedVoteMayBeLost(t *testing.T) {
	run := func(synced bool) error {
		h := newEvidence()
		h.header = journal.Header{Config: 1, Members: []paxos.Address{1, 2, 3}, Machine: "kv", Node: 1}
		require.NoError(t, h.message("", 1, paxos.Accept{Slot: 1, BallotNum: one, Proposal: command("b")}))
		require.NoError(t, h.message("", 1, paxos.Accepted{Slot: 1, BallotNum: one, Disk: 11}))
		require.NoError(t, h.message("", 3, paxos.Accepted{Slot: 1, BallotNum: one, Disk: 13}))
		if synced {
			h.synced()
		}
		h.endJournal()
		for _, l := range goodRun() {
			switch m := l.message.(type) {
			case paxos.Accept:
				m.BallotNum = two
				l.message = m
			case paxos.Accepted:
				m.BallotNum = two
				l.message = m
			}
			h.header.Node = l.to
			require.NoError(t, h.message("", l.from, l.message))
		}
		return h.check(&Result{})
	}
	assert.NoError(t, run(false))
	assert.ErrorContains(t, run(true), "a majority accepted in ballot (1,N1), but")
}

// The journals of a real node pass, and are not replayed if they belong to the older binary.
func TestJournalsOfRealNode(t *testing.T) {
	dir := t.TempDir()
	_, err := Dir(dir)
	assert.ErrorContains(t, err, "contains no journals")
	record(t, dir)
	r, err := Dir(dir)
	require.NoError(t, err)
	assert.Equal(t, 2, r.Again)
	assert.GreaterOrEqual(t, r.Slots, paxos.Slot(11))
	assert.Greater(t, r.Steps, 20)

	several, err := Is(dir)
	require.NoError(t, err)
	assert.False(t, several)
	later := filepath.Join(dir, Later)
	require.NoError(t, os.Mkdir(later, 0o755))
	all, err := filepath.Glob(filepath.Join(dir, "*"+journal.Suffix))
	require.NoError(t, err)
	require.Len(t, all, 2)
	require.NoError(t, os.Rename(all[1], filepath.Join(later, filepath.Base(all[1]))))
	several, err = Is(dir)
	require.NoError(t, err)
	assert.True(t, several)
	r, err = Dir(dir)
	require.NoError(t, err)
	assert.Equal(t, 1, r.Again, "the older binary's journal must not be replayed")
}

// record runs a single node twice, so that it writes two journals. Its initial state appears only
// in the second, because it has no peer to send it to.
func record(t *testing.T, dir string) {
	t.Helper()
	for range 2 {
		l, err := net.Listen("tcp", "127.0.0.1:0")
		require.NoError(t, err)
		m, err := member.Start(member.Options{
			Cluster: "test", Self: 1, Members: map[paxos.Address]string{1: l.Addr().String()}, Bootstrap: true,
			Dir: filepath.Join(dir, "disk"), Journal: dir, Log: slog.New(slog.DiscardHandler),
			Machine: func() paxos.Machine { return kv.New() }, MachineName: "kv",
			Connect: func(func(paxos.Address, []byte)) (member.Network, error) { return noPeers{l}, nil },
		})
		require.NoError(t, err)
		for i := range 5 {
			_, err := m.Invoke(t.Context(), kv.Put(fmt.Sprint(i), "1"))
			require.NoError(t, err)
		}
		require.NoError(t, m.Close())
	}
}

// A recorded step whose effects differ from the replay's is a violation.
func TestStepThatDoesNotReplay(t *testing.T) {
	dir := t.TempDir()
	config := paxos.Config{ID: 1, Members: []paxos.Address{1}, NewMachine: func() paxos.Machine { return kv.New() }}
	j, err := journal.Create(dir, journal.HeaderOf(&config, "test", 1, "kv"), 0)
	require.NoError(t, err)
	d, out := paxos.Durable{Disk: 5}, paxos.Out{}
	paxos.NewNode(&config, 1, d, true, &out)
	out.Messages = append(out.Messages, paxos.Envelope{Config: 1, From: 1, To: 1, Message: paxos.Stalled{}})
	j.Started(time.Now(), &d, true, &out)
	require.NoError(t, j.Close())
	_, err = Dir(dir)
	assert.ErrorContains(t, err, "the recorded effects have checksum")
	assert.ErrorAs(t, err, new(*Violation))
}

// noPeers is the network of a single node.
type noPeers struct{ net.Listener }

func (noPeers) Send(paxos.Address, []byte, bool) bool { return true }
