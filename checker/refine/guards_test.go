package refine

import (
	"bytes"
	"maps"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"multipaxos/checker/model"
	"multipaxos/impl/paxos"
	"multipaxos/impl/sim"
	"multipaxos/impl/trace"
)

// A corrupt trace usually breaks several rules, so it is rejected even if one check is missing. The
// tests that use a bench break one clause of one rule.

// A bench is a Validator for the voters N1 to N3 before slot 1, and N4, which is joining. Each
// node's disk has the node's number.
type bench struct {
	*Validator
	t *testing.T
	n *node       // N1
	x *model.Node // its model
}

var formedState = paxos.State{Machine: "kv 1",
	Voters: paxos.Voters{{Address: 1, Disk: 1}, {Address: 2, Disk: 2}, {Address: 3, Disk: 3}}}

func newBench(t *testing.T) bench {
	v, err := New(trace.Header{Nodes: []paxos.Address{1, 2, 3, 4}, Founders: []paxos.Address{1, 2, 3}, Quorum: 2,
		Machine: "kv", CheckpointEvery: 4, Window: 2})
	require.NoError(t, err)
	v.assumeFormed(formedState)
	b := bench{v, t, v.nodes[1], &v.nodes[1].model}
	b.take(4, startOn(4))
	return b
}

// try takes a step in the model, without comparing its effects.
func (b bench) try(a paxos.Address, e trace.Event) *Verdict {
	n := b.nodes[a]
	e.Node, n.model.Out = a, nil
	defer n.Follow(&e)
	if e.Action == trace.Crash || e.Action == trace.Wipe {
		return b.checkNodeEvent(n, &e)
	}
	return b.stepModel(n, &e)
}

func (b bench) take(a paxos.Address, events ...trace.Event) *model.Node {
	b.t.Helper()
	for _, e := range events {
		require.Nil(b.t, b.try(a, e), e.Action)
	}
	return &b.nodes[a].model
}

func startOn(disk paxos.DiskID) trace.Event {
	return trace.Event{Action: trace.Start, Durable: &paxos.Durable{Disk: disk, Retained: true}}
}

func timerOf(action string) trace.Event {
	return trace.Event{Action: action, Timer: &trace.Timer{Request: trace.Request{Client: 1, Seq: 1}}}
}

func invokeOf(client paxos.ClientID, seq uint64, input string) trace.Event {
	return trace.Event{Action: "RequesterSendInvoke", Command: &trace.Command{Client: client, Seq: seq, Input: input}}
}

func readOf(number uint64) trace.Event  { return trace.Event{Action: trace.BeginRead, Read: number} }
func aheadOf(number uint64) trace.Event { return trace.Event{Action: trace.AskAhead, Read: number} }

var (
	crashes = trace.Event{Action: trace.Crash}
	wipes   = trace.Event{Action: trace.Wipe}
	cancels = trace.Event{Action: trace.Cancel, Command: &trace.Command{Client: 1, Seq: 1}}
)

func TestClausesOfGuards(t *testing.T) {
	for name, events := range map[string][]trace.Event{
		"a disk without Start":        {{Action: "Sleep", Durable: &paxos.Durable{Disk: 1}}},
		"a command without Invoke":    {{Action: "Sleep", Command: cancels.Command}},
		"a number without Read":       {{Action: "Sleep", Read: 1}},
		"a member without Remove":     {{Action: "Sleep", Member: 2}},
		"Start without a disk":        {{Action: trace.Start}},
		"Cancel without a command":    {{Action: trace.Cancel}},
		"Remove without a member":     {{Action: trace.Remove}},
		"read 0":                      {readOf(0)},
		"read 0 ahead":                {aheadOf(0)},
		"client 0":                    {invokeOf(0, 1, "")},
		"a huge seq":                  {invokeOf(1, 1<<63, "")},
		"a retry after Cancel":        {invokeOf(1, 1, ""), cancels, timerOf("RequesterSendInvoke")},
		"a retry after Crash":         {invokeOf(1, 1, ""), crashes, startOn(1), timerOf("RequesterSendInvoke")},
		"two reads at once":           {readOf(1), readOf(2)},
		"a number again":              {aheadOf(5), aheadOf(1), aheadOf(3), aheadOf(2), aheadOf(2)},
		"a read of an earlier life":   {aheadOf(1), crashes, startOn(1), readOf(1)},
		"disk 0":                      {wipes, startOn(0)},
		"disk 0 after a second Wipe":  {wipes, wipes, startOn(0)},
		"the disk of another founder": {wipes, startOn(2)},
	} {
		b, last := newBench(t), len(events)-1
		b.take(1, events[:last]...)
		assert.NotNil(t, b.try(1, events[last]), name)
	}
	assert.NotNil(t, newBench(t).try(4, readOf(1)), "a read without a Replica")

	b := newBench(t)
	b.config.DisksReturn = false
	b.take(1, wipes)
	assert.NotNil(t, b.try(1, startOn(1)), "a disk returns in an old trace")

	for _, shows := range []trace.State{{Replica: &paxos.Replica{Leader: 3}},
		{Leader: &paxos.Leader{BallotNum: paxos.Ballot{N: 9}}}} {
		b, campaign := newBench(t), timerOf("ReplicaCampaign")
		b.x.Disk.Disk, campaign.State = 9, shows
		assert.NotNil(t, b.try(1, campaign), "a campaign without a vote")
	}
}

func TestClausesOfFate(t *testing.T) {
	for i, e := range []trace.Event{{Left: -1}, {Left: 1}, {Sent: []trace.Message{{ID: 1}, {ID: 1}}}} {
		assert.NotNil(t, newBench(t).trackMessages(&e), i)
	}
	v := newBench(t)
	first := v.Step(&trace.Event{Seq: 1, Action: trace.Crash, Node: paxos.MaxAddress + 1})
	assert.Same(t, first, v.End())
}

// If the validator left out a part of an action, it would accept code that does so too.
func TestClausesOfActions(t *testing.T) {
	b := newBench(t)
	assert.NotEmpty(t, b.take(4, timerOf("BootstrapSendJoin")).Out)
	assert.NotEmpty(t, b.take(1, aheadOf(1)).Out)
	b.past.firstUnexecuted = 7
	b.take(1, readOf(1))
	b.take(2, readOf(1))
	assert.Equal(t, []int{1, 7}, []int{b.n.reads.minSlot, b.nodes[2].reads.minSlot})

	b.take(1, invokeOf(1, 1, "a"), cancels, invokeOf(1, 1, "b"), timerOf("RequesterSendInvoke"))
	ask := timerOf("ReplicaAskMissing")
	ask.DeferVote = true
	assert.NotEmpty(t, b.take(1, ask).Out)

	b.x.Leader.Active, b.x.Leader.Proposals = true, model.Table[model.Proposal]{{Slot: 1}}
	assert.NotEmpty(t, b.take(1, timerOf("LeaderRepeatDecisions")).Out)

	checkpoint := timerOf("ReplicaWriteCheckpoint")
	checkpoint.Timer.Slot, checkpoint.State.Replica = 9, &paxos.Replica{First: 1}
	assert.Equal(t, 1, b.take(1, checkpoint).Disk.Slot, "slot 9 is not executed")
	b.config.TraceVersion = 7
	assert.Equal(t, 2, b.chooseWindow(&checkpoint))
}

func TestClausesOfChoices(t *testing.T) {
	for i, e := range []trace.Event{{Action: "ReceiveDecision"}, timerOf("BootstrapSendJoin"), startOn(4)} {
		b := newBench(t)
		e.State.Bootstrap = &paxos.Bootstrap{Peer: 3}
		b.choosePeer(b.take(4), &e)
		assert.Equal(t, i > 0, b.take(4).Bootstrap.Peer == 3, e.Action)
	}
	join := timerOf("BootstrapSendJoin")
	join.State.Bootstrap = &paxos.Bootstrap{Peer: 3}
	join.Sent = []trace.Message{{ID: 1, From: 4, To: 3, Message: paxos.Join{Disk: 4}}}
	b := newBench(t)
	assert.Nil(t, b.checkNodeEvent(b.nodes[4], &join))

	follow := timerOf("ReplicaFollowNext")
	for leader := range paxos.Address(2) {
		follow.State.Replica = &paxos.Replica{Leader: 1 + 2*leader, NextSlot: 2}
		r := newBench(t).take(2, follow).Replica
		assert.EqualValues(t, follow.State.Replica.Leader, r.Leader)
		assert.Equal(t, 2, r.NextSlot)
	}
}

func TestClausesOfStart(t *testing.T) {
	b := newBench(t)
	assert.Equal(t, paxos.Durable{Disk: 1, Slot: 1, First: 1, State: formedState, Retained: true}, b.n.disk.Durable)
	assert.Equal(t, "FirstStart", b.startAction)
	assert.Empty(t, b.take(4).Shelved)
	b.x.Acceptor.BallotNum.N, b.n.disk.BallotNum.N = 5, 5
	b.take(1, wipes, startOn(9), wipes, startOn(1))
	assert.Equal(t, "ReturnRestart", b.startAction)
	assert.Equal(t, 5, b.x.Acceptor.BallotNum.N)
	assert.EqualValues(t, 5, b.n.disk.BallotNum.N)

	b.n.disk.BallotNum.N = 6
	b.take(1, crashes, startOn(1))
	assert.Equal(t, "CrashRestart", b.startAction)
	assert.EqualValues(t, 6, b.n.disk.BallotNum.N, "the disk has not gone back to what it was on the shelf")

	b.x.Disk.Slot, b.x.Acceptor.Accepted = 2, model.Table[model.Vote]{{Slot: 1}}
	start := startOn(1)
	assert.Equal(t, 1, b.take(1, start).Replica.First)
	start.Durable.Retained = false
	assert.Equal(t, 2, b.take(1, start).Replica.First)

	b.founder, b.nodes[4].Started = 1, false
	start = startOn(8)
	start.State.Seed = new(paxos.Seed)
	assert.False(t, b.take(4, start).Seed.Running, "a second founder")
}

func TestClausesOfDisk(t *testing.T) {
	wrongState := formedState
	wrongState.Machine = "kv 1 a=1"
	for name, step := range map[string]func(b bench) (writes []paxos.Write){
		"": func(b bench) []paxos.Write {
			return []paxos.Write{paxos.Checkpointed{Slot: 1, First: 1, State: formedState}}
		},
		"another state for the same slot": func(b bench) []paxos.Write {
			return []paxos.Write{paxos.Checkpointed{Slot: 1, First: 1, State: wrongState}, paxos.Scouted{}}
		},
		"another first slot": func(b bench) []paxos.Write {
			return []paxos.Write{paxos.Checkpointed{Slot: 1, First: 2, State: formedState}}
		},
		"one of two votes": func(b bench) []paxos.Write {
			b.n.disk.votes = model.Table[model.Vote]{{Slot: 1, Value: model.Vote{Proposal: someCommand}}}
			b.x.Acceptor.Accepted = model.Table[model.Vote]{{Slot: 1}, {Slot: 2}}
			return []paxos.Write{paxos.Voted{Slot: 2, Decided: b.n.disk.Decided}}
		},
		"a new slot with the old state": func(b bench) []paxos.Write {
			b.x.Disk.Slot, b.n.disk.Slot, b.n.disk.snapshot = 2, 2, wrongState.Machine
			return nil
		},
	} {
		b := newBench(t)
		before := *b.x
		failed := b.compareDisk(b.n, &before, &trace.Event{Writes: step(b)})
		assert.Equal(t, name == "", failed == nil, "%s: %v", name, failed)
	}

	b := newBench(t)
	b.n.disk.State = wrongState
	start := trace.Event{Durable: new(b.n.disk.durable()), Writes: []paxos.Write{paxos.Scouted{}}}
	assert.NotNil(t, b.compareDisk(b.n, b.x, &start), "a start from a wrong state")
}

func TestClausesOfComparisons(t *testing.T) {
	b := newBench(t)
	assert.False(t, b.equalSessions(model.Table[model.Session]{{Slot: 1}}, paxos.Sessions{{ClientID: 2}}))
	assert.False(t, sameMessage(&model.Message{Type: model.Accept}, &paxos.Envelope{Message: paxos.Decision{}}))
	assert.False(t, sameMessage(&model.Message{Type: model.Promise,
		AcceptedProposals: model.Table[model.Vote]{{Slot: 1}}},
		&paxos.Envelope{Message: paxos.Promise{}}))

	for range 2 { // A cache must not remember a difference as an equality.
		assert.False(t, b.n.voters.same(b.x.Replica.Voters, nil, func() bool { return false }))
	}

	b.take(1, aheadOf(1))
	for receivers, ok := range map[[3]int]bool{{2, 1, 0}: true, {2, 1, 1}: false} {
		var e trace.Event
		for _, i := range receivers {
			e.Sent = append(e.Sent, trace.Message{Envelope: b.envelope(b.n, &b.x.Out[i])})
		}
		assert.Equal(t, ok, b.compareSent(b.n, &e) == nil, receivers)
	}

	// Only the answer to a canceled command may be missing, and only once.
	b.take(1, invokeOf(1, 1, ""), invokeOf(2, 1, ""), cancels)
	b.x.Requester = b.x.Requester[:1]
	require.True(t, b.n.sameRequesters(nil))
	assert.Empty(t, b.n.unreported)
	b.x.Requester, b.x.Answers = nil, []model.Answer{{ClientID: 1, Seq: 1, Slot: 1}}
	require.True(t, b.n.sameRequesters(nil))
	assert.Nil(t, b.compareAnswers(b.n, &trace.Event{}))
	assert.NotNil(t, b.compareAnswers(b.n, &trace.Event{}))
}

func TestClausesOfExecution(t *testing.T) {
	b := newBench(t)
	assert.Equal(t, paxos.MachineFailed, apply(nil, "a nil machine panics"))

	b.n.machine, b.n.disk.State.Machine, b.n.disk.snapshot = newStore(), "no snapshot", "no snapshot"
	assert.NotNil(t, b.execute(b.n, b.x, new(startOn(1))), "a restart restores the checkpoint")
	b.x.Replica.Slot = 3
	before := *b.x
	b.x.Disk.Slot = 2
	assert.NotNil(t, b.execute(b.n, &before, &trace.Event{}), "so does a checkpoint of an earlier slot")

	welcome := trace.Event{Message: &trace.Message{Message: paxos.Welcome{Slot: 3}}}
	_, _, installs := b.installedState(b.n, b.x, &welcome)
	assert.False(t, installs, "the Replica has reached that slot")
	_, _, installs = b.installedState(b.nodes[4], b.x, new(startOn(4)))
	assert.True(t, installs, "nothing remains of a Replica on another disk")

	for i, received := range []model.Message{{Type: model.Decision, Slot: 3},
		{Decisions: model.Table[model.Proposal]{{Slot: 3}}}, {Type: model.Decision, Slot: 4},
		{Type: model.Accept, Slot: 3}} {
		b.received = received
		_, ok := b.decision(b.x, b.x, 3, &welcome)
		assert.Equal(t, i < 2, ok, i)
		_, ok = b.decision(b.x, b.x, 3, &trace.Event{})
		assert.False(t, ok, "the message is that of an earlier step")
	}
}

func TestTruncatedTraceNeverPasses(t *testing.T) {
	text, _ := recordedText(t, 1, 3, func(*sim.Options) {})
	result, err := File(writeFile(t, text))
	require.NoError(t, err)
	require.Equal(t, Result{Summary: result.Summary}, result)

	_, err = File(writeFile(t, text[:bytes.LastIndexByte(text[:len(text)-1], '\n')+1]))
	require.Error(t, err)
}

func TestBuiltInMachinesCannotBeReplaced(t *testing.T) {
	assert.Panics(t, func() { Register("bank", newBank) })
	assert.Panics(t, func() { Register("kv", newStore) })
	known := maps.Clone(machines.byName)
	defer func() { machines.byName = known }()
	Register("registered", newStore)
	_, err := MachineOf("batch registered")
	assert.NoError(t, err)
}
