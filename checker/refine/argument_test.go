package refine

import (
	"math"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"multipaxos/checker/model"
	"multipaxos/impl/paxos"
	"multipaxos/impl/trace"
)

// The shared mutants of package tracetlc test these invariants on whole runs.

// An argumentBench builds one step of N1, whose fellow members are N2 and N3.
type argumentBench struct {
	bench
	before model.Node
	event  trace.Event
}

var (
	lowBallot, highBallot = model.Ballot{N: 1, Leader: 2}, model.Ballot{N: 2, Leader: 3}
	ownBallot             = model.Ballot{N: 3, Leader: 1}
)

func voteIn(slot int, b model.Ballot, p model.Proposal) model.Table[model.Vote] {
	return model.Table[model.Vote]{{Slot: slot, Value: model.Vote{BallotNum: b, Proposal: p}}}
}

// begin makes all changes so far part of the state before the step.
func (b *argumentBench) begin() { b.before = *b.x }

func (b *argumentBench) send(m model.Message) {
	m.To, m.Disk = max(m.To, 1), max(m.Disk, b.x.Disk.Disk)
	b.x.Send(m)
}

// arrive delivers m from each of the nodes, without running a handler.
func (b *argumentBench) arrive(m model.Message, from ...int) {
	for _, a := range from {
		b.received, b.event.Message = m, new(trace.Message)
		b.received.From, b.received.Disk = a, max(m.Disk, model.LatestDisk(b.past.voters, a))
		b.n.heard.hear(b.x, &b.received)
	}
}

// promise makes N1 the leader of ownBallot, for which the nodes report the votes.
func (b *argumentBench) promise(votes model.Table[model.Vote], from ...int) {
	b.x.Leader.Active, b.x.Leader.BallotNum = true, ownBallot
	b.arrive(model.Message{Type: model.Promise, BallotNum: ownBallot, AcceptedProposals: votes}, from...)
}

func (b *argumentBench) propose(slot int, p model.Proposal) {
	b.send(model.Message{Type: model.Accept, Slot: slot, BallotNum: ownBallot, Proposal: p})
}

// decide has N1 announce slot 1, after the nodes have voted in the ballot.
func (b *argumentBench) decide(ballot model.Ballot, from ...int) {
	b.x.Commanders = b.x.Commanders.Put(1, model.Commander{})
	b.arrive(model.Message{Type: model.Accepted, Slot: 1, BallotNum: ballot}, from...)
	b.announce(1)
}

// read has N1 answer read 7 at slot 1, after the nodes have sent told.
func (b *argumentBench) read(told model.Message, from ...int) {
	b.before.Replica.Reading, b.x.Replica.Reading, told.Type = 7, 7, model.Told
	b.arrive(told, from...)
	b.x.Answers = []model.Answer{{Seq: 7, Slot: 1}}
}

// sessions changes the sessions. An entry without a sequence number marks the expired clients.
func (b *argumentBench) sessions(before, after map[int]int) {
	table := func(seqs map[int]int) (t model.Table[model.Session]) {
		for client, seq := range seqs {
			t = t.Put(client, model.Session{Seq: seq, Slot: seq})
		}
		return t
	}
	b.before.Replica.Sessions, b.x.Replica.Sessions = table(before), table(after)
}

// argumentSteps lists steps with a pattern for their verdict, which is "" for a justified step.
var argumentSteps = []struct {
	want string
	step func(b *argumentBench)
}{
	{"AcceptorsTellTruth: N1 sends a Promise for .1,N2., but has not stored", func(b *argumentBench) {
		b.send(model.Message{Type: model.Promise, BallotNum: lowBallot})
	}},
	{"AcceptorsTellTruth: N1's Promise covers slot 2, whose vote it may have discarded", func(b *argumentBench) {
		b.x.Acceptor.Decided, b.received.Slot = 3, 2
		b.send(model.Message{Type: model.Promise})
	}},
	{"AcceptorsTellTruth: N1's Promise omits its vote in slot 7", func(b *argumentBench) {
		b.x.Acceptor.Accepted, b.received.Slot = voteIn(7, lowBallot, someCommand), 7
		b.send(model.Message{Type: model.Promise})
	}},
	{"AcceptorsTellTruth: N1's Promise reports the vote .* in slot 7, which is not", func(b *argumentBench) {
		b.x.Acceptor.Accepted, b.received.Slot = voteIn(7, lowBallot, someCommand), 7
		b.send(model.Message{Type: model.Promise, AcceptedProposals: voteIn(7, highBallot, someCommand)})
	}},
	{"AcceptorsTellTruth: N1 votes in ballot .1,N2., although it has promised .2,N3.", func(b *argumentBench) {
		b.before.Acceptor.BallotNum = highBallot
		b.send(model.Message{Type: model.Accepted, Slot: 1, BallotNum: lowBallot})
	}},
	{"AcceptorsTellTruth: N1 sends Accepted for slot 1, but has not stored", func(b *argumentBench) {
		b.x.Acceptor.Accepted = voteIn(1, lowBallot, someCommand)
		b.send(model.Message{Type: model.Accepted, Slot: 1, BallotNum: lowBallot})
	}},
	{"AcceptorsTellTruth: N1 votes in ballot .1,N2. without promising it", func(b *argumentBench) {
		b.x.Acceptor.Accepted = voteIn(1, lowBallot, model.NoopProposal)
		b.send(model.Message{Type: model.Accepted, Slot: 1, BallotNum: lowBallot})
	}},
	{"AcceptorsTellTruth: N1's Told reports no vote from slot 4 on", func(b *argumentBench) {
		b.x.Acceptor.Accepted = voteIn(4, lowBallot, someCommand)
		b.send(model.Message{Type: model.Told, Slot: 4})
	}},
	{"AcceptorsTellTruth: .* discarded slot 4", func(b *argumentBench) {
		b.x.Acceptor.First = 5
		b.send(model.Message{Type: model.Told, Slot: 4})
	}},
	{"AcceptorsTellTruth: N1's Told names another disk", func(b *argumentBench) {
		b.send(model.Message{Type: model.Told, Slot: 1, Disk: 999})
	}},
	{"AcceptorsTellTruth: N1's Told reports no vote from slot 0 on", func(b *argumentBench) {
		b.send(model.Message{Type: model.Told, Slot: 1})
		b.x.Acceptor.First = 1
		b.send(model.Message{Type: model.Told, To: 2, Disk: 999})
	}},
	{"", func(b *argumentBench) {
		b.x.Acceptor.Accepted, b.received.Slot = voteIn(7, lowBallot, someCommand), 7
		b.send(model.Message{Type: model.Promise, AcceptedProposals: b.x.Acceptor.Accepted})
	}},

	{"", func(b *argumentBench) { b.promise(nil, 2, 3) }},
	{"", func(b *argumentBench) { // a promise that does not count hides no later one
		b.promise(nil, 2)
		b.arrive(model.Message{Type: model.Promise, BallotNum: lowBallot}, 3)
		b.arrive(model.Message{Type: model.Promise, BallotNum: ownBallot, Disk: 999}, 3)
		b.promise(nil, 3)
	}},
	{"LeadersPromised: N1 leads in ballot .4,N1.", func(b *argumentBench) {
		b.promise(nil, 2, 3)
		b.begin()
		b.x.Leader.BallotNum.N++
	}},
	{"LeadersPromised: ", func(b *argumentBench) { // the promises arrive before the election begins
		b.x.Leader.BallotNum = ownBallot
		b.arrive(model.Message{Type: model.Promise, BallotNum: ownBallot}, 2, 3)
		b.promise(nil)
	}},
	{"LeadersPromised: N1 leads in ballot .3,N1., but has promises only from .*N2", func(b *argumentBench) {
		b.promise(nil, 2, 2)
		b.arrive(model.Message{Type: model.Promise, BallotNum: lowBallot}, 3)
		b.arrive(model.Message{Type: model.Promise, BallotNum: ownBallot, Disk: 999}, 3)
	}},
	{"LeadersPromised: .* of slot 9", func(b *argumentBench) {
		b.promise(nil, 2, 3)
		b.begin()
		b.x.Replica.Voters = b.x.Replica.Voters.Put(4, []model.Voter{{Disk: 4, From: 9}})
		b.past.voters = b.x.Replica.Voters
	}},

	{"ProposalsSafe: N1 proposes in slot 65, but knows the members only below", func(b *argumentBench) {
		b.promise(nil, 2, 3)
		b.propose(1, someCommand)
		b.propose(1+model.Alpha, someCommand)
	}},
	{"ProposalsSafe: .* promises that cover the slot only from", func(b *argumentBench) {
		b.send(model.Message{Type: model.Prepare, Slot: 2})
		b.n.heard.endStep(b.x, b.x)
		b.promise(nil, 2, 3)
		b.propose(1, someCommand)
	}},
	{"ProposalsSafe: N1 proposes noop in slot 1, .* reported vote there is .2,N3.", func(b *argumentBench) {
		b.promise(voteIn(1, highBallot, someCommand), 3)
		b.promise(voteIn(1, lowBallot, model.NoopProposal), 2)
		b.propose(1, model.NoopProposal)
	}},
	{"", func(b *argumentBench) { // one quorum is enough, whatever the others report
		b.promise(voteIn(1, highBallot, someCommand), 3)
		b.promise(nil, 1, 2)
		b.propose(1, model.NoopProposal)
	}},
	{"ProposalsSafe: N1 proposes in ballot .4,N1.", func(b *argumentBench) {
		b.promise(nil, 2, 3)
		b.propose(1, someCommand)
		next := model.Ballot{N: 4, Leader: 1}
		b.send(model.Message{Type: model.Accept, Slot: 1, BallotNum: next, Proposal: someCommand})
	}},
	{"ProposalsSafe: N1 proposes noop", func(b *argumentBench) {
		b.promise(voteIn(1, lowBallot, someCommand), 2, 3)
		b.propose(1, someCommand)
		b.propose(1, model.NoopProposal)
	}},
	{"", func(b *argumentBench) { // the higher of two votes for the value counts
		b.promise(voteIn(1, highBallot, someCommand), 3)
		b.promise(voteIn(1, lowBallot, someCommand), 2)
		b.propose(1, someCommand)
	}},
	{"ProposalsSafe: N1 proposes noop .* reported vote there is .1,N2.", func(b *argumentBench) {
		b.promise(voteIn(1, lowBallot, someCommand), 2)
		b.promise(nil, 3)
		b.n.heard.prepared = 2 // so N1's promise says nothing about slot 1
		b.promise(nil, 1)
		b.propose(1, model.NoopProposal)
	}},
	{"ProposalsSafe: N1 proposes noop .* reported vote there is .1,N2.", func(b *argumentBench) {
		b.promise(voteIn(1, lowBallot, someCommand), 2, 3)
		b.n.heard.prepared = 2
		b.promise(voteIn(1, highBallot, model.NoopProposal), 1)
		b.propose(1, model.NoopProposal)
	}},
	{"", func(b *argumentBench) { // only a Prepare limits what a promise covers
		b.send(model.Message{Type: model.Propose, Slot: 2})
		b.n.heard.endStep(b.x, b.x)
		b.promise(nil, 2, 3)
		b.propose(1, someCommand)
	}},
	{"", func(b *argumentBench) { // the earliest traces have fixed members, and name no disks
		b.config.TraceVersion = 3
		b.promise(nil)
		b.arrive(model.Message{Type: model.Promise, BallotNum: ownBallot, Disk: 999}, 2, 3)
		b.propose(1+model.Alpha, someCommand)
		b.decide(ownBallot)
		b.arrive(model.Message{Type: model.Accepted, Slot: 1, BallotNum: ownBallot, Disk: 999}, 2, 3)
	}},

	{"", func(b *argumentBench) { b.decide(lowBallot, 2); b.decide(ownBallot, 2, 3) }},
	{"", func(b *argumentBench) { // a vote that does not count hides no later one
		b.decide(ownBallot, 2, 4)
		b.arrive(model.Message{Type: model.Accepted, Slot: 1, BallotNum: ownBallot, Disk: 999}, 3)
		b.decide(ownBallot, 3)
	}},
	{"ChosenInOneBallot: .* only from .N2.,", func(b *argumentBench) {
		b.decide(ownBallot, 2)
		b.x.Commanders = b.x.Commanders.Put(2, model.Commander{})
		b.arrive(model.Message{Type: model.Accepted, Slot: 2, BallotNum: ownBallot}, 3)
		b.arrive(model.Message{Type: model.Accept, Slot: 1, BallotNum: ownBallot}, 3)
		b.decide(lowBallot, 4)
	}},
	{"", func(b *argumentBench) { b.decide(ownBallot, 2); b.event.Message = nil }}, // a timer repeats a Decision
	{"", func(b *argumentBench) { // the step sends no Decision for the slot of the Accepted
		b.arrive(model.Message{Type: model.Accepted, Slot: 2, BallotNum: ownBallot}, 2)
		b.announce(1)
		b.send(model.Message{Type: model.Propose, Slot: 2})
	}},
	{"ChosenInOneBallot: N1 decides a slot, but has votes of one ballot only from .*N2", func(b *argumentBench) {
		b.decide(lowBallot, 2)
		b.decide(ownBallot, 3)
	}},
	{"ChosenInOneBallot: ", func(b *argumentBench) { b.past.decide(1, someCommand) }}, // without a message

	{"", func(b *argumentBench) { // two Promises report the same vote
		b.promise(voteIn(1, lowBallot, someCommand), 2, 3)
		b.past.decide(1, someCommand)
	}},
	{"", func(b *argumentBench) { // a Promise reports the vote of N1's own Acceptor
		b.x.Acceptor.Accepted = voteIn(1, lowBallot, someCommand)
		b.promise(b.x.Acceptor.Accepted, 2)
		b.promise(nil, 3)
		b.past.decide(1, someCommand)
	}},
	{"ChosenInOneBallot: .* only from .N2.,", func(b *argumentBench) { // the votes are of three ballots
		b.x.Acceptor.Accepted = voteIn(1, model.Ballot{N: 1, Leader: 1}, someCommand)
		b.promise(voteIn(1, lowBallot, someCommand), 2)
		b.promise(voteIn(1, highBallot, someCommand), 3)
		b.past.decide(1, someCommand)
	}},
	{"ChosenInOneBallot: ", func(b *argumentBench) { // a late Accepted does not add up with a reported vote
		b.promise(voteIn(1, lowBallot, model.NoopProposal), 2)
		b.promise(nil, 3)
		b.decide(lowBallot, 3)
	}},
	{"ChosenInOneBallot: ", func(b *argumentBench) { // the votes are for another value
		b.promise(voteIn(1, lowBallot, model.NoopProposal), 2, 3)
		b.past.decide(1, someCommand)
	}},
	{"ChosenInOneBallot: ", func(b *argumentBench) { // a slot without a vote looks like a no-op
		b.promise(nil, 2, 3)
		b.past.decide(1, model.NoopProposal)
	}},
	{"ChosenInOneBallot: .* only from .N2.,", func(b *argumentBench) { // a disk without N3's vote reports one
		votes := voteIn(1, lowBallot, someCommand)
		b.promise(nil, 1)
		b.promise(votes, 2)
		b.arrive(model.Message{Type: model.Promise, BallotNum: ownBallot, Disk: 999, AcceptedProposals: votes}, 3)
		b.past.decide(1, someCommand)
	}},

	{"", func(b *argumentBench) { b.read(model.Message{Number: 7, Slot: 1}, 2, 3) }},
	{"ReadsConfirmed: N1 answers a read", func(b *argumentBench) { b.read(model.Message{Number: 7, Slot: 2}, 2, 3) }},
	{"ReadsConfirmed: ", func(b *argumentBench) { b.read(model.Message{Number: 6, Slot: 1}, 2, 3) }},
	{"ReadsConfirmed: ", func(b *argumentBench) {
		b.read(model.Message{Number: 7, Slot: 1}, 2)
		b.arrive(model.Message{Type: model.Ask, Number: 7}, 3)
	}},
	{"", func(b *argumentBench) { // a repeated Told does not take back the first
		b.read(model.Message{Number: 7, Slot: 2}, 2)
		b.read(model.Message{Number: 7, Slot: 1}, 2, 3)
		b.read(model.Message{Number: 7, Slot: 2}, 3)
	}},

	{"", func(b *argumentBench) { b.sessions(map[int]int{1: 5, 2: 5, 3: 5}, map[int]int{2: 0, 3: 6, 4: 1}) }},
	{"", func(b *argumentBench) { b.sessions(map[int]int{1: 5}, nil); b.event.Durable = new(paxos.Durable) }},
	{"", func(b *argumentBench) { b.sessions(nil, map[int]int{math.MinInt: 1, -5: 1}) }}, // IDs from 2^63 on
	{"SessionsNeverFall: .* client 1", func(b *argumentBench) { b.sessions(map[int]int{1: 5}, map[int]int{1: 4}) }},
	{"SessionsNeverFall: .* client 2", func(b *argumentBench) { b.sessions(map[int]int{2: 5}, map[int]int{1: 0}) }},
	{"SessionsNeverFall: .* client 1", func(b *argumentBench) {
		b.sessions(map[int]int{1: 5, 2: 5}, map[int]int{2: 5})
	}},
	{"SessionsNeverFall: .* client 2", func(b *argumentBench) {
		b.sessions(map[int]int{1: 5, 2: 5}, map[int]int{1: 5})
	}},
	{"SessionsNeverFall: .* client 3", func(b *argumentBench) {
		b.sessions(map[int]int{4: 0}, map[int]int{3: 1, 4: 0})
	}},

	// A node may consult its own Acceptor without a message. If it sends one, that must arrive.
	{"", func(b *argumentBench) { b.x.Acceptor.BallotNum = ownBallot; b.promise(nil, 2) }},
	{"ProposalsSafe: ", func(b *argumentBench) {
		b.before.Acceptor.Accepted, b.x.Acceptor.BallotNum = voteIn(1, lowBallot, someCommand), ownBallot
		b.promise(nil, 2)
		b.propose(1, model.NoopProposal)
	}},
	{"LeadersPromised: ", func(b *argumentBench) {
		b.x.Acceptor.BallotNum = ownBallot
		b.promise(nil, 2)
		b.received.Slot = 1
		b.send(model.Message{Type: model.Promise, BallotNum: ownBallot})
	}},
	{"", func(b *argumentBench) {
		b.promise(nil, 2, 3)
		b.x.Acceptor.Accepted = voteIn(1, ownBallot, someCommand)
		b.decide(ownBallot, 2)
	}},
	{"", func(b *argumentBench) { b.read(model.Message{Number: 7, Slot: 1}, 2); b.before.Replica.Reading = 0 }},
	{"", func(b *argumentBench) {
		b.read(model.Message{Number: 7, Slot: 1}, 2)
		b.event.Action, b.event.Node, b.event.Message.From = "ReceiveAsk", 1, 1
	}},
	{"ReadsConfirmed: ", func(b *argumentBench) {
		b.read(model.Message{Number: 7, Slot: 1}, 2)
		b.before.Replica.Reading = 0
		b.send(model.Message{Type: model.Ask})
	}},
	{"ChosenInOneBallot: ", func(b *argumentBench) {
		b.promise(nil, 2, 3)
		b.x.Acceptor.BallotNum, b.x.Acceptor.Accepted = ownBallot, voteIn(1, ownBallot, model.NoopProposal)
		b.decide(ownBallot, 2)
		b.send(model.Message{Type: model.Accepted, Slot: 1, BallotNum: ownBallot})
	}},
	{"", func(b *argumentBench) { // the read begins and ends in one step, and only N2 is asked
		b.read(model.Message{Number: 7, Slot: 1}, 2)
		b.before.Replica.Reading, b.x.Replica.Reading = 0, 0
		b.send(model.Message{Type: model.Ask, To: 2})
	}},
	{"ReadsConfirmed: ", func(b *argumentBench) {
		b.read(model.Message{Number: 7, Slot: 1}, 2)
		b.before.Replica.Reading, b.x.Acceptor.Running = 0, false
	}},
	{"ReadsConfirmed: ", func(b *argumentBench) {
		b.read(model.Message{Number: 7, Slot: 1}, 2)
		b.event.Action, b.event.Node, b.event.Message.From = "ReceiveAsk", 1, 2
	}},
	{"ReadsConfirmed: ", func(b *argumentBench) {
		b.read(model.Message{Number: 7, Slot: 1}, 2)
		b.event.Action, b.event.Node, b.event.Message.From = "ReceiveAsk", 1, 1
		b.send(model.Message{Type: model.Told, Slot: 1})
	}},
}

func TestStepsOfArgument(t *testing.T) {
	for i, c := range argumentSteps {
		b := &argumentBench{bench: newBench(t)}
		b.begin()
		c.step(b)
		failed := b.checkArgument(b.n, &b.before, &b.event)
		if c.want == "" {
			assert.Nil(t, failed, "step %d", i)
		} else if assert.NotNil(t, failed, "step %d: %s", i, c.want) {
			assert.Regexp(t, "^"+c.want, failed.Conjunct+": "+failed.Found, "step %d", i)
		}
	}
}

// Somebody whose design needs none of these invariants must not find them one run at a time.
func TestVerdictListsEveryInvariantThatTheStepBreaks(t *testing.T) {
	b := &argumentBench{bench: newBench(t)}
	b.begin()
	b.announce(1) // nobody has voted
	failed := b.checkInvariants(b.n, &b.before, &b.event).and(b.checkArgument(b.n, &b.before, &b.event))
	require.Equal(t, "DecidedChosen", failed.Conjunct)
	assert.Regexp(t, "; also broken: ChosenInOneBallot, QuorumsIntersect$", failed.Error())
	assert.Contains(t, failed.Report("run"), "violates ChosenInOneBallot, QuorumsIntersect\n")
}

func TestDroppedInvariantsLeaveTheOthers(t *testing.T) {
	b := &argumentBench{bench: newBench(t)}
	b.Dropped = []string{"DecidedChosen", "ChosenInOneBallot"}
	b.begin()
	b.announce(1) // nobody has voted
	failed := b.checkInvariants(b.n, &b.before, &b.event).and(b.checkArgument(b.n, &b.before, &b.event))
	require.Equal(t, "QuorumsIntersect", failed.Conjunct)
	assert.Empty(t, failed.AlsoBroken)
}

// The validator's memory must not grow with repeated responses, or with those of no use.
func TestHeardResponsesAreKeptOnce(t *testing.T) {
	b := &argumentBench{bench: newBench(t)}
	heard := &b.n.heard
	b.promise(nil, 2, 3, 2)
	b.decide(ownBallot, 2, 3, 2)
	b.read(model.Message{Number: 7, Slot: 1}, 2, 3, 2)
	b.begin()
	b.x.Acceptor.BallotNum = model.Ballot{N: 4, Leader: 2} // N1 votes for another leader
	b.x.Acceptor.Accepted = voteIn(1, b.x.Acceptor.BallotNum, someCommand)
	heard.hearOwnAcceptor(&b.before, b.x, &b.event)
	assert.Len(t, heard.promises, 2)
	assert.Len(t, heard.accepted, 2)
	assert.Len(t, heard.told, 2)

	b.x.Commanders = nil // as if the slot was proposed and decided in one step
	heard.endStep(b.x, b.x)
	assert.Empty(t, heard.accepted)

	b.x.Leader.BallotNum.N++
	heard.endStep(&b.before, b.x)
	assert.Empty(t, heard.promises)
}

// In a variant without messages to itself, a node consults its Acceptor when a read begins.
func TestHeardOwnAcceptorOnlyWhenReadBegins(t *testing.T) {
	b := &argumentBench{bench: newBench(t)}
	b.begin()
	b.x.Answers = []model.Answer{{ClientID: 1, Seq: 1, Slot: 1}}
	b.n.heard.hearOwnAcceptor(&b.before, b.x, &b.event)
	assert.Empty(t, b.n.heard.told)
	b.x.Replica.Reading = 7
	b.n.heard.hearOwnAcceptor(&b.before, b.x, &b.event)
	assert.Len(t, b.n.heard.told, 1)
}

// A node keeps only the responses to its ballot, to its open proposals and to its read.
func TestHeardResponsesAreForgotten(t *testing.T) {
	h, events := recordTrace(t, 1, 60)
	v, err := New(h)
	require.NoError(t, err)
	var promises, accepted, told bool
	for i := range events {
		require.Nil(t, v.Step(&events[i]))
		require.Empty(t, v.past.newlyDecided)
		for _, a := range h.Nodes {
			heard, x := &v.nodes[a].heard, &v.nodes[a].model
			for _, r := range heard.promises {
				promises = true
				require.True(t, (x.Leader.Active || x.Scout.Running) && r.ballot == x.Leader.BallotNum)
			}
			for _, r := range heard.accepted {
				accepted = true
				require.True(t, x.Commanders.Has(r.slot))
			}
			told = told || len(heard.told) > 0
			require.True(t, x.Replica.Reading != 0 || len(heard.told) == 0)
		}
	}
	require.True(t, promises && accepted && told, "the run lacks a kind of response")
}

func TestVerdictOnArgumentIsASentence(t *testing.T) {
	h, events := recordTrace(t, 1, 5)
	v, err := New(h)
	require.NoError(t, err)
	for i := 0; v.Step(&events[i]) == nil; i++ {
		for _, a := range h.Nodes {
			v.nodes[a].heard.promises = nil
		}
	}
	assert.True(t, v.verdict.IsInvariant)
	assert.Regexp(t, `^event \d+, ReceivePromise: LeadersPromised: N\d leads in ballot`, v.verdict.Error())
	assert.Regexp(t, `violates the invariant LeadersPromised; the mistake may lie in an earlier step\n(?s:.*)`+
		`conjunct  LeadersPromised\n  want      A node leads only`, v.verdict.Report("run"))
}
