package recovery

import (
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"multipaxos/impl/internal/member/base"
	"multipaxos/impl/internal/member/membertest"
	"multipaxos/impl/internal/member/outbox"
	"multipaxos/impl/internal/member/peermsg"
	"multipaxos/impl/internal/member/peers"
	"multipaxos/impl/internal/member/reads"
	"multipaxos/impl/paxos"
)

const number, peerNonce = 77, 5

var low, high = paxos.Ballot{N: 1, Leader: 3}, paxos.Ballot{N: 2, Leader: 2}

// A fixture is N1 of three members, just after a restart.
type fixture struct {
	*Recoverer
	t       *testing.T
	node    *base.Node
	network network

	responding paxos.Addresses // the peers that answer pings
	isFull     bool            // the backlog has no room
	installs   bool
	hasRead    bool // it has begun a read barrier
}

type network struct {
	membertest.Network
	disconnected paxos.Addresses
	received     uint64 // from each peer
}

func (n *network) Connected(to paxos.NodeID) bool { return !n.disconnected.Has(to) }
func (n *network) Received(paxos.NodeID) uint64   { return n.received }

func newFixture(t *testing.T) *fixture {
	f := &fixture{t: t, node: membertest.Node(), responding: paxos.AddressesOf(2, 3)}
	env := membertest.Env()
	env.Scale = 0.1
	out := outbox.New(env, outbox.Config{Network: &f.network, MaxFrame: 1 << 20, PingNumber: membertest.PingNumber})
	f.Recoverer = New(env, Config{
		Outbox: out, Peers: peers.NewMonitor(env, out, 0), Number: number, Nonce: func() uint64 { return 9 },
		CatchUp: func(*reads.Barrier) bool {
			f.hasRead = true
			return false
		},
		Handle:    func(from paxos.NodeID, m paxos.Message) { membertest.Deliver(t, f.node, from, m) },
		LacksRoom: func(*base.Node, paxos.Accept) bool { return f.isFull },
		Cast:      func(m paxos.Accept) { membertest.Deliver(t, f.node, m.BallotNum.Leader, m) },
	})
	f.node.DeferVote = true
	f.ObserveVote(f.node)
	return f
}

// pass lets some leader timeouts pass. Each of the messages arrives from N3 at each tick.
func (f *fixture) pass(timeouts float64, messages ...paxos.Message) {
	for range int(4 * timeouts) {
		f.env.Now = f.env.Now.Add(f.env.Scaled(paxos.FollowInterval))
		for _, a := range f.responding.List() {
			ping := peermsg.UrgentPing | f.config.Peers.PingNumber()
			f.config.Peers.HandleLatency(a, peermsg.PongLatency{Number: ping})
		}
		for _, m := range messages {
			f.ignores(m)
		}
		f.Tick(f.node, f.installs)
	}
}

func (f *fixture) report(from paxos.NodeID, m peermsg.VotesReport) {
	m.Number, m.Nonce = number, peerNonce
	f.ObservePeer()
	f.HandleReport(from, m)
	f.Tick(f.node, false)
}

// recovered returns a fixture whose wait has ended with a report of N2, and an empty one of N3.
func recovered(t *testing.T, m peermsg.VotesReport) *fixture {
	f := newFixture(t)
	f.report(2, m)
	f.report(3, peermsg.VotesReport{})
	require.False(t, f.IsRecovering())
	return f
}

func (f *fixture) ignores(m paxos.Message) bool { return f.ignoresFrom(3, m) }

func (f *fixture) ignoresFrom(from paxos.NodeID, m paxos.Message) bool {
	switch {
	case f.WithholdsWhileWaiting(f.node, m):
		f.KeepPrepare(from, m)
	case f.WithholdsRuledOut(f.node, from, m):
		f.RecordDrop()
	default:
		f.ObserveMessage(f.node, m)
		return false
	}
	return true
}

func (f *fixture) executeBelow(slot paxos.Slot) {
	for f.node.Replica.Slot < slot {
		membertest.Deliver(f.t, f.node, 2, paxos.Decision{Slot: f.node.Replica.Slot})
	}
}

func (f *fixture) ballotIn(slot paxos.Slot) paxos.Ballot {
	vote, _ := f.node.Acceptor.Accepted.Get(slot)
	return vote.BallotNum
}

func (f *fixture) sent() []peermsg.Part { return f.network.Drain(f.t, f.config.Outbox) }

func votes(ballot paxos.Ballot, slots ...paxos.Slot) (table paxos.Slots[paxos.Vote]) {
	for _, slot := range slots {
		table.Put(slot, paxos.Vote{BallotNum: ballot})
	}
	return table
}

func TestWaitEndsWhenAllMembersHaveReported(t *testing.T) {
	f := newFixture(t)
	f.Tick(f.node, false)
	require.Len(t, f.sent(), 2)
	f.executeBelow(2)
	for _, m := range []paxos.Message{
		paxos.Prepare{Slot: 2}, paxos.Accept{}, paxos.Ask{}, paxos.Stalled{}, paxos.Propose{Slot: 2},
	} {
		assert.True(t, f.ignores(m), "%T", m)
	}
	for _, m := range []paxos.Message{paxos.Decision{}, paxos.Prepare{Slot: 1}, paxos.Propose{Slot: 1}} {
		assert.False(t, f.ignores(m), "%T lets a node catch up", m)
	}

	f.report(2, peermsg.VotesReport{})
	f.HandleReport(3, peermsg.VotesReport{Number: number - 1})
	f.pass(0.25)
	assert.True(t, f.IsRecovering(), "the report of N3 was for an earlier process")
	assert.Len(t, f.sent(), 1, "only N3 is asked again")

	f.report(3, peermsg.VotesReport{})
	assert.False(t, f.IsRecovering())
	assert.False(t, f.ignores(paxos.Prepare{BallotNum: low, Slot: 2}))
}

func TestCandidateGetsItsPromiseWhenTheWaitEnds(t *testing.T) {
	f := newFixture(t)
	require.True(t, f.ignoresFrom(2, paxos.Prepare{BallotNum: high, Slot: 1}))
	require.True(t, f.ignoresFrom(3, paxos.Prepare{BallotNum: low, Slot: 1}))
	f.report(2, peermsg.VotesReport{Votes: votes(low, 1)})
	assert.Zero(t, f.node.Acceptor.BallotNum)
	f.report(3, peermsg.VotesReport{})
	assert.Equal(t, high, f.node.Acceptor.BallotNum)
	assert.Equal(t, low, f.ballotIn(1), "the votes come first")
}

func TestWaitForASilentMemberIsBounded(t *testing.T) {
	const ms = time.Millisecond
	for name, test := range map[string]struct {
		timeout, want time.Duration
		hasLeader     bool
		report        peermsg.VotesReport
	}{
		"with a leader":          {timeout: 100 * ms, want: 200 * ms, hasLeader: true},
		"beside a running voter": {timeout: 100 * ms, want: 200 * ms, report: peermsg.VotesReport{Slot: 1}},
		"beside a waiting voter": {timeout: 100 * ms, want: 400 * ms,
			report: peermsg.VotesReport{Slot: 1, Waits: true}},
		"beside an empty node":  {timeout: 100 * ms, want: 400 * ms},
		"a long leader timeout": {timeout: 2 * time.Second, want: 4 * time.Second, hasLeader: true},
	} {
		t.Run(name, func(t *testing.T) {
			f := newFixture(t)
			f.env.Scale = test.timeout.Seconds()
			f.pass(20)
			require.True(t, f.IsRecovering(), "the wait counts from the first contact")

			end := f.env.Now.Add(test.want)
			f.report(2, test.report)
			if test.hasLeader {
				require.False(t, f.ignores(paxos.Active{}))
			}
			assert.Equal(t, end, f.NextDeadline(end.Add(time.Hour)))
			for _, early := range []time.Duration{time.Millisecond, 0} {
				f.env.Now = end.Add(-early)
				f.ObservePeer()
				f.Tick(f.node, false)
				assert.Equal(t, early > 0, f.IsRecovering())
			}
		})
	}
}

func TestNodeWithoutAVoteWaitsWhenItGetsOneUnasked(t *testing.T) {
	for _, hasAsked := range []bool{false, true} {
		r, node := New(membertest.Env(), Config{}), membertest.Node()
		r.ObserveVote(&base.Node{DeferVote: true})
		assert.False(t, r.IsRecovering())
		node.DeferVote = !hasAsked
		r.ObserveVote(node)
		assert.Equal(t, !hasAsked, r.IsRecovering())
	}

	r, node := New(membertest.Env(), Config{IsNewDirectory: true}), membertest.Node()
	node.DeferVote = true
	r.ObserveVote(node)
	assert.False(t, r.IsRecovering(), "a new directory is no copy")
}

func TestVotesAreCastLowestBallotFirst(t *testing.T) {
	f := newFixture(t)
	f.report(2, peermsg.VotesReport{Votes: votes(high, 1, 2)})
	assert.Zero(t, f.ballotIn(1), "N3 may report a lower ballot")
	f.report(3, peermsg.VotesReport{Votes: votes(low, 2, 3)})
	assert.Equal(t, []paxos.Ballot{high, high, low}, []paxos.Ballot{f.ballotIn(1), f.ballotIn(2), f.ballotIn(3)})
}

func TestNoVoteIsCastInASlotWithoutASeat(t *testing.T) {
	f := newFixture(t)
	voters := &f.node.Replica.Voters
	*voters = append(paxos.Voters{(*voters)[0], {Address: 1, From: 2}}, (*voters)[1:]...)
	f.report(2, peermsg.VotesReport{Votes: votes(low, 1, 2)})
	f.report(3, peermsg.VotesReport{})
	assert.Equal(t, low, f.ballotIn(1))
	assert.Zero(t, f.ballotIn(2))
}

func TestVotesBeyondTheBacklogWaitUntilTheNodeHasCaughtUp(t *testing.T) {
	for name, test := range map[string]struct {
		then func(*fixture)
		want paxos.Ballot
	}{
		"there is room":             {func(f *fixture) { f.isFull = false }, low},
		"it has caught up":          {func(f *fixture) { f.executeBelow(5) }, low},
		"the reporter falls silent": {func(f *fixture) { f.responding = 0 }, paxos.NullBallot},
	} {
		t.Run(name, func(t *testing.T) {
			f := newFixture(t)
			f.isFull, f.installs = true, true
			f.report(2, peermsg.VotesReport{Slot: 5, Votes: votes(low, 6)})
			f.report(3, peermsg.VotesReport{Slot: 5})
			f.pass(20)
			require.Zero(t, f.ballotIn(6))
			assert.True(t, f.IsRecovering())
			for _, m := range []paxos.Message{paxos.Prepare{Slot: 5}, paxos.Accept{BallotNum: high}, paxos.Ask{}} {
				assert.True(t, f.ignores(m), "%T", m)
			}

			test.then(f)
			f.pass(3)
			assert.Equal(t, test.want, f.ballotIn(6))
			assert.False(t, f.IsRecovering())
		})
	}
}

func TestDropsWhatAReporterWouldRefuse(t *testing.T) {
	f := recovered(t, peermsg.VotesReport{Slot: 5, Promised: high})
	f.executeBelow(2)
	assert.True(t, f.ignores(paxos.Accept{Slot: 9, BallotNum: low}))
	assert.False(t, f.ignores(paxos.Accept{Slot: 9, BallotNum: high}))
	assert.True(t, f.ignores(paxos.Prepare{BallotNum: high, Slot: 4}))
	assert.False(t, f.ignores(paxos.Prepare{BallotNum: high, Slot: 5}))
	assert.False(t, f.ignores(paxos.Prepare{BallotNum: high, Slot: 1}), "the node responds with decisions")
	assert.True(t, f.ignores(paxos.Ask{}))
	assert.False(t, f.WithholdsRuledOut(f.node, 2, paxos.Ask{}), "the reporter has executed those slots")

	f.executeBelow(5)
	assert.False(t, f.ignores(paxos.Ask{}))
	membertest.Deliver(t, f.node, 2, paxos.Accept{Slot: 9, BallotNum: high})
	assert.False(t, f.ignores(paxos.Accept{Slot: 9, BallotNum: low}), "the node responds with Preempted")
}

// N2 has executed slots 1 and 2, as a leader usually has when its followers stop.
func TestPrepareIsDroppedUnlessOwnVotesShowTheOutcome(t *testing.T) {
	higher := paxos.Ballot{N: 3, Leader: 3}
	for name, test := range map[string]struct {
		ballots []paxos.Ballot // of the node's votes, from slot 1 on
		drops   bool
	}{
		"votes in the promised ballot": {[]paxos.Ballot{high, high}, false},
		"a vote in a higher ballot":    {[]paxos.Ballot{high, higher}, false},
		"an outdated vote":             {[]paxos.Ballot{low, high}, true},
		"no first vote":                {[]paxos.Ballot{paxos.NullBallot, high}, true},
		"no last vote":                 {[]paxos.Ballot{high}, true},
	} {
		t.Run(name, func(t *testing.T) {
			f := recovered(t, peermsg.VotesReport{Slot: 3, Promised: high})
			for i, b := range test.ballots {
				if b != paxos.NullBallot {
					membertest.Deliver(t, f.node, b.Leader, paxos.Accept{Slot: paxos.Slot(i + 1), BallotNum: b})
				}
			}
			assert.Equal(t, test.drops, f.ignores(paxos.Prepare{BallotNum: paxos.Ballot{N: 4, Leader: 3}, Slot: 1}))
		})
	}
}

func TestNodeDoesNotLeadTwiceInABallot(t *testing.T) {
	used := paxos.Ballot{N: 1, Leader: 1}
	f := recovered(t, peermsg.VotesReport{Promised: used, Votes: votes(used, 1)})
	membertest.Steps(f.node).Campaign(&paxos.Out{})
	require.Equal(t, used, f.node.Leader.BallotNum, "the node has forgotten this ballot")
	assert.True(t, f.ignores(paxos.Promise{BallotNum: used}))
	assert.False(t, f.ignores(paxos.Promise{BallotNum: paxos.Ballot{N: 2, Leader: 1}}))

	f.pass(7, paxos.Promise{BallotNum: used})
	assert.False(t, f.ignores(paxos.Promise{BallotNum: used}), "no other member has campaigned")
}

func TestReportEndsWhenItsSenderCannotHelp(t *testing.T) {
	ask, accept := paxos.Ask{}, paxos.Accept{Slot: 9, BallotNum: low}
	greet := func(nonce uint64, fresh bool) func(*fixture) {
		return func(f *fixture) { f.ObserveGreeting(2, &peermsg.Greeting{Nonce: nonce}, fresh) }
	}
	transfer := func(f *fixture, steps int, bytes uint64) {
		for range steps {
			f.network.received += bytes
			f.pass(4, ask)
		}
	}
	for name, test := range map[string]struct {
		then  func(*fixture)
		stays bool
	}{
		"it greets":              {greet(peerNonce, true), true},
		"an old greeting":        {greet(peerNonce-1, false), true},
		"it restarts":            {greet(peerNonce+1, true), false},
		"it is disconnected":     {func(f *fixture) { f.network.disconnected = paxos.AddressesOf(2) }, false},
		"it responds":            {func(f *fixture) { f.pass(5, ask) }, true},
		"it falls silent":        {func(f *fixture) { f.responding = 0; f.pass(3, ask) }, false},
		"nobody has pinged it":   {func(f *fixture) { f.responding = 0; f.pass(20); f.pass(2, ask) }, true},
		"it sends no decisions":  {func(f *fixture) { f.pass(7, ask) }, false},
		"it sends them slowly":   {func(f *fixture) { f.pass(5, ask); f.executeBelow(2); f.pass(5, ask) }, true},
		"it sends a snapshot":    {func(f *fixture) { f.installs = true; f.pass(20, ask) }, true},
		"only heartbeats arrive": {func(f *fixture) { f.pass(7, ask, paxos.Active{BallotNum: high}) }, false},
		"it sends a large one":   {func(f *fixture) { transfer(f, maxExtensions, transferStep) }, true},
		"it sends few bytes":     {func(f *fixture) { transfer(f, 2, transferStep/4) }, false},
		"it sends other data":    {func(f *fixture) { transfer(f, maxExtensions+1, transferStep) }, false},
		"it sends two large ones": {func(f *fixture) {
			transfer(f, maxExtensions, transferStep)
			f.executeBelow(2)
			transfer(f, maxExtensions, transferStep)
		}, true},
		"it sends data, but no heartbeat": {func(f *fixture) {
			f.executeBelow(5)
			for range 2 {
				f.network.received += transferStep
				f.pass(4, accept)
			}
		}, false},
		"its ballot leads": {func(f *fixture) {
			f.executeBelow(5)
			f.pass(20, accept, paxos.Active{BallotNum: high})
		}, true},
		"only a lower ballot leads": {func(f *fixture) {
			f.executeBelow(5)
			f.pass(7, accept, paxos.Active{BallotNum: low})
		}, false},
	} {
		t.Run(name, func(t *testing.T) {
			f := recovered(t, peermsg.VotesReport{Slot: 5, Promised: high})
			test.then(f)
			assert.Equal(t, test.stays, f.ignores(accept))
		})
	}
}

func TestReporterGetsTimeForItsOwnWait(t *testing.T) {
	f := recovered(t, peermsg.VotesReport{Slot: 5, Waits: true})
	f.pass(9, paxos.Ask{}) // its wait has up to four leader timeouts
	assert.True(t, f.ignores(paxos.Ask{}))
	f.pass(2, paxos.Ask{})
	assert.False(t, f.ignores(paxos.Ask{}))
}

func TestNodeProbesAndReadsOnlyWhileItDrops(t *testing.T) {
	f := recovered(t, peermsg.VotesReport{Slot: 5})
	pings := func() int {
		f.sent()
		f.config.Peers.Tick(base.CurrentMembers(f.node), false)
		return len(f.sent())
	}
	f.pass(1)
	assert.Zero(t, pings())
	assert.False(t, f.hasRead)
	f.pass(1, paxos.Ask{})
	assert.Positive(t, pings())
	assert.True(t, f.hasRead)
}

func TestReportHasTheUnexecutedVotesAndTravelsOnce(t *testing.T) {
	f := newFixture(t)
	for slot := range paxos.Slot(5) {
		membertest.Deliver(t, f.node, 3, paxos.Accept{Slot: slot + 1, BallotNum: low})
	}
	f.executeBelow(2)
	f.node.Replica.Voters = append(f.node.Replica.Voters, paxos.Voter{Address: 3, From: 5})

	for range 3 {
		f.HandleRequest(f.node, 3, peermsg.VotesRequest{Number: 4, Disk: 3, Slot: 3})
	}
	parts := f.sent()
	require.Len(t, parts, 4, "each request gets a summary")
	report := parts[3].Message.(peermsg.VotesReport)
	assert.Equal(t, report.Summary(), parts[0].Message)
	assert.Equal(t, votes(low, 3, 4).String(), report.Votes.String(), "N3 has no seat in slot 5")
	report.Votes = votes(low)
	assert.Equal(t, peermsg.VotesReport{Number: 4, Nonce: 9, Slot: 2, Waits: true, Promised: low}, report)

	f.HandleRequest(&base.Node{}, 2, peermsg.VotesRequest{Number: 4})
	assert.Len(t, f.sent(), 2, "an empty node responds too")
}
