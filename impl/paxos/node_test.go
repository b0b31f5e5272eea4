package paxos

import (
	"cmp"
	"math"
	"math/bits"
	"testing"

	"github.com/stretchr/testify/require"

	"multipaxos/impl/scenario/registers"
)

func newRegisters() Machine { return registers.Registers{} }

// config returns the configuration of a cluster of n nodes.
func config(n int) *Config {
	c := &Config{ID: 1, NewMachine: newRegisters}
	for a := Address(1); a <= Address(n); a++ {
		c.Members = append(c.Members, a)
	}
	return c
}

// voter starts a node of a cluster in which all initial members vote.
func voter(c *Config, self Address, d Durable) *Node {
	d.Disk = DiskID(self)
	d.Slot = max(d.Slot, 1)
	for _, a := range c.Members {
		d.State.Voters = append(d.State.Voters, Voter{Address: a, Disk: DiskID(a)})
	}
	return NewNode(c, self, d, false, &Out{})
}

// receive delivers m to n. A vote without a disk gets the sender's first one.
func receive(t *testing.T, n *Node, from Address, m Message) *Out {
	var out Out
	switch msg := m.(type) {
	case Promise:
		msg.Disk = cmp.Or(msg.Disk, DiskID(from))
		m = msg
	case Accepted:
		msg.Disk = cmp.Or(msg.Disk, DiskID(from))
		m = msg
	}
	require.NoError(t, n.Receive(Envelope{Config: 1, From: from, To: n.Self, Message: m}, &out))
	return &out
}

// TestQuorumIsSmallestIntersectingSize compares Quorum with a brute-force search for the smallest
// size at which any two sets of members intersect.
func TestQuorumIsSmallestIntersectingSize(t *testing.T) {
	for n := 1; n <= 8; n++ {
		require.Equal(t, smallestIntersectingSize(n), config(n).Quorum(), "cluster of %d", n)
	}
}

func smallestIntersectingSize(n int) int {
	for size := 1; ; size++ {
		if allIntersect(n, size) {
			return size
		}
	}
}

func allIntersect(n, size int) bool {
	for a := range uint(1) << n {
		for b := range uint(1) << n {
			if bits.OnesCount(a) == size && bits.OnesCount(b) == size && a&b == 0 {
				return false
			}
		}
	}
	return true
}

func TestConfigNextWrapsAround(t *testing.T) {
	c := &Config{Members: []Address{2, 3, 7}}
	for a, want := range map[Address]Address{1: 2, 2: 3, 3: 7, 5: 7, 7: 2, 9: 2} {
		require.Equal(t, want, c.Next(a), "after %v", a)
	}
}

func TestConfigValidate(t *testing.T) {
	require.NoError(t, config(3).Validate())
	for want, c := range map[string]*Config{
		"Members is empty":                        {NewMachine: newRegisters},
		"Sessions is negative":                    {NewMachine: newRegisters, Members: []Address{1}, Sessions: -1},
		"NewMachine is nil":                       {Members: []Address{1}},
		"must be between N1 and N63: [nobody N1]": {NewMachine: newRegisters, Members: []Address{0, 1}},
		"must be between N1 and N63: [N1 N64]":    {NewMachine: newRegisters, Members: []Address{1, 64}},
		"must be strictly ascending: [N2 N1]":     {NewMachine: newRegisters, Members: []Address{2, 1}},
		"must be strictly ascending: [N1 N1]":     {NewMachine: newRegisters, Members: []Address{1, 1}},
	} {
		require.ErrorContains(t, c.Validate(), want)
	}
}

// invalidMessages maps an error to envelopes that N1 rejects with it.
var invalidMessages = map[string][]Envelope{
	"configuration mismatch: got 2, want 1": {{2, 2, 1, Active{Ballot{1, 1}, 1}}},
	"addressed to another node":             {{1, 2, 3, Active{Ballot{1, 1}, 1}}},
	"sender is not between N1 and N63": {{1, 64, 1, Active{Ballot{1, 64}, 1}},
		{1, 0, 1, Active{Ballot{1, 1}, 1}}},
	"slot is not between 1 and": {{1, 2, 1, Active{Ballot{1, 2}, 0}},
		{1, 2, 1, Propose{Slot: maxSlot + 1}}, {1, 2, 1, Welcome{}}},
	"ballot number is not between 1 and": {{1, 2, 1, Prepare{Ballot{0, 2}, 1}},
		{1, 2, 1, Preempted{1, Ballot{maxBallot + 1, 3}}}},
	"ballot does not belong to N2": {{1, 2, 1, Prepare{Ballot{1, 3}, 1}},
		{1, 2, 1, Accept{1, Ballot{1, 1}, NoopProposal}}},
	"ballot does not belong to N1": {{1, 2, 1, Promise{BallotNum: Ballot{1, 2}, Disk: 2}},
		{1, 2, 1, Accepted{1, Ballot{1, 2}, 2}}},
	"ballot does not belong to N64": {{1, 2, 1, Preempted{1, Ballot{1, 64}}}},
	"cannot restore snapshot":       {{1, 2, 1, Welcome{Slot: 1, State: State{Machine: "junk"}}}},
	"sessions are not sorted": {{1, 2, 1,
		Welcome{Slot: 1, State: State{Sessions: Sessions{{ClientID: 2}, {ClientID: 1}}}}}},
	"voters are not sorted": {{1, 2, 1,
		Welcome{Slot: 1, State: State{Voters: Voters{{1, 7, 0}, {1, 8, 0}}}}}},
	"has no disk ID": {{1, 2, 1, Join{}}, {1, 2, 1, Promise{BallotNum: Ballot{1, 1}}},
		{1, 2, 1, Accepted{1, Ballot{1, 1}, 0}}},
	"caller is not between N1 and N63": {{1, 2, 1, Propose{1, Proposal{Caller: 64, Disk: 1}}},
		{1, 2, 1, Decision{1, Proposal{ClientID: 1, Seq: 1}}}},
	"node-local message": {{1, 2, 1, Invoke{}}, {1, 1, 1, Adopted{}}, {1, 1, 1, Decided{1}},
		{1, 1, 1, Invoked{}}, {1, 1, 1, Accepting{2}}, {1, 2, 1, nil}},
}

// Each invalid message has only the defect that its error names. The valid ones are the control.
func TestReceiveRejectsInvalidMessages(t *testing.T) {
	n := voter(config(3), 1, Durable{})
	valid := []Envelope{
		{1, 2, 1, Propose{Slot: 1}}, {1, 2, 1, Prepare{Ballot{1, 2}, 1}},
		{1, 2, 1, Promise{BallotNum: Ballot{1, 1}, Disk: 2}},
		{1, 2, 1, Accept{1, Ballot{1, 2}, NoopProposal}}, {1, 2, 1, Accepted{1, Ballot{1, 1}, 2}},
		{1, 2, 1, Preempted{1, Ballot{1, 3}}}, {1, 2, 1, Preempted{0, Ballot{1, 3}}}, {1, 2, 1, Decision{Slot: 1}},
		{1, 2, 1, Active{Ballot{1, 2}, 1}}, {1, 2, 1, Stalled{}}, {1, 2, 1, Join{29}}, {1, 2, 1, Welcome{Slot: 1}},
		{1, 1, 1, Active{Ballot{1, 1}, 1}},
	}
	for _, e := range valid {
		require.NoError(t, n.refuse(e))
	}
	for want, refused := range invalidMessages {
		for _, e := range refused {
			require.ErrorContains(t, n.Receive(e, &Out{}), want)
		}
	}
}

// Two decisions for one slot violate agreement, so the node panics with both values.
func TestConflictingDecisionsPanic(t *testing.T) {
	n := voter(config(3), 1, Durable{})
	receive(t, n, 2, Decision{Slot: 1})
	require.PanicsWithValue(t, `paxos: broken invariant: N1: slot 1 decided noop and c1#1@N2 "x"`, func() {
		receive(t, n, 3, Decision{Slot: 1, Proposal: Proposal{Caller: 2, ClientID: 1, Seq: 1, Input: "x"}})
	})
}

// The timer of a stopped role causes no step.
func TestTimerOfStoppedRoleIsIgnored(t *testing.T) {
	n := voter(config(3), 1, Durable{})
	var out Out
	n.Invoke(1, 1, "add x 1", &out)
	require.Len(t, out.Alarms, 1)
	require.True(t, n.Fire(out.Alarms[0].Timer, &Out{}))
	n.Cancel(1, 1)
	require.False(t, n.Fire(out.Alarms[0].Timer, &Out{}))
}

// Role IDs pass 2^32 without colliding with those of the Acceptor, Replica and Leader, which
// started first.
func TestRoleIDsExceed32Bits(t *testing.T) {
	n := voter(config(3), 1, Durable{})
	receive(t, n, 1, Propose{Slot: 1})
	receive(t, n, 2, Promise{BallotNum: Ballot{1, 1}})
	receive(t, n, 3, Promise{BallotNum: Ballot{1, 1}})
	receive(t, n, 1, Decision{Slot: 1})
	require.Len(t, n.Roles(), 3)
	n.lastID = math.MaxUint32 - 1
	for slot := Slot(2); slot <= 6; slot++ {
		started := receive(t, n, 2, Propose{Slot: slot})
		require.Len(t, n.Roles(), 4)
		receive(t, n, 2, Decision{Slot: slot})
		require.Len(t, n.Roles(), 3)
		require.False(t, n.Fire(started.Alarms[0].Timer, &Out{}))
	}
}

// A checkpoint waits for both CheckpointEvery slots and CheckpointBytes of input.
func TestCheckpointBytes(t *testing.T) {
	c := config(3)
	c.CheckpointEvery, c.CheckpointBytes = 2, 8
	n := voter(c, 1, Durable{})
	for i, step := range []struct {
		input string
		due   bool
	}{{"x+1234567", false}, {"", true}, {"x+1", false}, {"x+1", false}, {"x+", true}, {"", false}, {"", false},
		{"x+12345", false}, {"x", true}} {
		receive(t, n, 2, Decision{Slot: Slot(i + 1),
			Proposal: Proposal{Caller: 2, ClientID: 1, Seq: uint64(i + 1), Input: step.input}})
		var out Out
		require.True(t, n.Fire(Timer{n.Replica.id, CheckpointTimeout}, &out))
		require.Equal(t, step.due, len(out.Writes) == 1, "slot %d", i+1)
	}
}

// Arithmetic on the largest settings must not wrap around.
func TestHugeSettingsMeanNever(t *testing.T) {
	c := config(3)
	c.CheckpointEvery, c.Window, c.Alpha, c.Sessions = math.MaxUint64, math.MaxUint64, math.MaxUint64, math.MaxInt
	require.NoError(t, c.Validate())
	n := voter(c, 1, Durable{})
	receive(t, n, 2, Decision{Slot: 1, Proposal: Proposal{Caller: 2, ClientID: 1, Seq: 1, Input: "x+1"}})
	require.Len(t, n.Replica.Sessions, 1)
	require.Nil(t, n.Snapshot(), "no checkpoint is due")
	require.True(t, n.Replica.knowsVoters(1<<40))
}

// Restoring a large snapshot is slow, so the machine that validated a Welcome is reused.
func TestWelcomeIsRestoredOnce(t *testing.T) {
	c, restored := config(3), 0
	c.NewMachine = func() Machine { return countingMachine{newRegisters(), &restored} }
	n := NewNode(c, 2, Durable{Disk: 2}, false, &Out{})
	for _, slot := range []Slot{5, 9} { // first it joins, then it catches up
		restored = 0
		receive(t, n, 1, Welcome{Slot: slot, State: State{Machine: "x=5"}})
		require.Equal(t, slot, n.Replica.Slot)
		require.Equal(t, "x=5", n.Replica.Machine.Snapshot())
		require.Equal(t, 1, restored)
	}
}

type countingMachine struct {
	Machine
	restored *int
}

func (c countingMachine) Restore(snapshot string) error {
	*c.restored++
	return c.Machine.Restore(snapshot)
}

// An Out is empty and reusable after Reset.
func TestOutReset(t *testing.T) {
	n := voter(config(3), 1, Durable{})
	var out Out
	n.Invoke(1, 1, "add x 1", &out)
	require.Len(t, out.Messages, 1)
	out.Reset()
	require.Empty(t, out.Messages)
	require.Empty(t, out.Alarms)
	n.Invoke(1, 1, "add x 1", &out)
	require.Len(t, out.Messages, 1)
}

// A test can replace a role through Config.Roles, to inject faults at run time.
func TestWrappedRole(t *testing.T) {
	c := config(3)
	c.Roles = DefaultRoles()
	c.Roles.Acceptor = func(n *Node, d *Durable) Role { return silentAcceptor{NewAcceptor(n, d)} }
	n := voter(c, 1, Durable{})
	require.Empty(t, receive(t, n, 2, Prepare{Ballot{1, 2}, 1}).Messages)
	require.Len(t, n.Roles(), 3)
	c.Roles = Constructors{}
	require.Len(t, receive(t, voter(c, 1, Durable{}), 2, Prepare{Ballot{1, 2}, 1}).Messages, 1)
}

type silentAcceptor struct{ *Acceptor }

func (silentAcceptor) Deliver(*Out, Address, Message) {}

func TestCampaignStartsPhase1(t *testing.T) {
	n := voter(config(3), 2, Durable{})
	var out Out
	require.True(t, n.Campaign(&out))
	require.Equal(t, []Write{Scouted{BallotNum: Ballot{1, 2}}}, out.Writes)
	require.Len(t, out.Messages, 3)

	joining := NewNode(config(3), 2, Durable{Disk: 2}, false, &Out{})
	require.False(t, joining.Campaign(&out))
}
