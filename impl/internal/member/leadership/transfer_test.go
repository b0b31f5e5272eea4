package leadership

import (
	"math"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"multipaxos/impl/internal/member/base"
	"multipaxos/impl/internal/member/leader"
	"multipaxos/impl/internal/member/membertest"
	"multipaxos/impl/internal/member/outbox"
	"multipaxos/impl/internal/member/peermsg"
	"multipaxos/impl/internal/member/peers"
	"multipaxos/impl/internal/member/proposer"
	"multipaxos/impl/internal/member/reads"
	"multipaxos/impl/paxos"
)

// A transferTest has the Transferer of N1, and the components that it needs.
type transferTest struct {
	*Transferer
	t         *testing.T
	node      *base.Node
	outbox    *outbox.Outbox
	network   membertest.Network
	proposer  *proposer.Proposer
	own       peermsg.Condition
	roundTrip time.Duration // how long the response to a probe takes
	campaigns int
	results   []error // holds the result of each finished request
}

// newTransferTest returns the test for a cluster with the given leader.
func newTransferTest(t *testing.T, leaderID paxos.NodeID) *transferTest {
	env := membertest.Env()
	a := &transferTest{t: t, node: membertest.Node(), proposer: proposer.New(env, 1, 0, 0)}
	a.own.CanLead = true
	a.outbox = outbox.New(env, outbox.Config{Network: &a.network, MaxFrame: math.MaxInt})
	monitor := peers.NewMonitor(env, a.outbox, 1000)
	a.Transferer = NewTransferer(env, Config{
		Outbox:   a.outbox,
		Latency:  NewLatencyTracker(env, monitor.Health),
		Leader:   leader.NewTracker(env, func(*base.Node) time.Time { return env.Now }),
		Peers:    monitor,
		Pause:    a.proposer.PauseUntil,
		CatchUp:  func(*reads.Barrier) bool { return true },
		Campaign: func() { a.campaigns++ },
		Local:    func() peermsg.Condition { return a.own },
		HasWork:  func() bool { return true },
	})

	// The monitor accepts no response to a probe from before its first one.
	monitor.PingNumber()
	env.Now = env.Now.Add(paxos.LeaderTimeout)

	if leaderID == 1 {
		membertest.Elect(t, a.node)
	}
	a.follow(leaderID)
	return a
}

func (a *transferTest) done(err error) { a.results = append(a.results, err) }

// follow gives the node fresh evidence that a member leads.
func (a *transferTest) follow(id paxos.NodeID) {
	a.node.Replica.Leader = id
	a.leader.ObserveMessage(a.node, id, paxos.Active{BallotNum: paxos.Ballot{N: 9, Leader: id}})
	a.leader.CheckQuorum(a.node, id == 1)
	require.Equal(a.t, id, a.leader.Confirmed())
}

// probeSent returns the number of a probe that was sent some time ago.
func (a *transferTest) probeSent(ago time.Duration) uint64 {
	return peermsg.UrgentPing | (a.peers.PingNumber() - uint64(ago))
}

// hear records a peer's response to a probe.
func (a *transferTest) hear(from paxos.NodeID, c peermsg.Condition) {
	c.Disk = paxos.DiskID(from)
	pong := peermsg.PongCondition{Number: a.probeSent(a.roundTrip), Condition: c}
	require.True(a.t, a.peers.HandleCondition(from, pong))
}

// after runs a turn after d, and returns the targets of the lead requests that it sends.
func (a *transferTest) after(d time.Duration) (targets []paxos.NodeID) {
	a.env.Now = a.env.Now.Add(d)
	a.follow(a.node.Replica.Leader)
	a.Tick(a.node)
	for _, part := range a.network.Drain(a.t, a.outbox) {
		if r, ok := part.Message.(peermsg.LeadRequest); ok {
			targets = append(targets, r.Target)
		}
	}
	return targets
}

// keepPace lets N2 report that it lags, but advances close behind the leader.
func (a *transferTest) keepPace() {
	for range 2 {
		a.node.Replica.Slot++
		a.hear(2, peermsg.Condition{Recoverable: a.node.Replica.Slot - 1})
		require.Empty(a.t, a.after(paxos.FollowInterval))
	}
}

func TestLeaderPausesAndDrainsBeforeItAsksTheTarget(t *testing.T) {
	a := newTransferTest(t, 1)
	a.keepPace()
	last := a.node.Replica.Slot + 20
	a.node.Leader.Proposals.Put(last, paxos.NoopProposal)
	a.AddUnattended(2)
	require.Empty(t, a.after(0))

	// The drain outlasts all timeouts of the request.
	for a.node.Replica.Slot < last {
		require.False(t, a.proposer.CanPropose())
		a.node.Replica.Slot++
		a.hear(2, peermsg.Condition{CanLead: true})
		require.Empty(t, a.after(paxos.LeaderTimeout/2))
	}

	a.node.Replica.Slot++
	a.hear(2, peermsg.Condition{})
	require.Empty(t, a.after(0), "the target has not caught up")
	a.hear(2, peermsg.Condition{CanLead: true})
	require.Equal(t, []paxos.NodeID{2}, a.after(catchUpInterval))
	require.False(t, a.proposer.CanPropose())

	a.follow(2)
	a.after(0)
	require.Zero(t, a.Pending())
	require.True(t, a.proposer.CanPropose())
}

func TestNoPauseForATargetThatCannotCatchUp(t *testing.T) {
	for name, report := range map[string]func(*transferTest, paxos.Slot){
		"silent":     func(*transferTest, paxos.Slot) {},
		"stuck":      func(a *transferTest, _ paxos.Slot) { a.hear(2, peermsg.Condition{Recoverable: 999}) },
		"far behind": func(a *transferTest, i paxos.Slot) { a.hear(2, peermsg.Condition{Recoverable: i}) },
	} {
		a := newTransferTest(t, 1)
		a.node.Replica.Slot = 1000
		a.Add(&Request{Target: 2, Done: a.done})
		for i := range paxos.Slot(10) {
			report(a, i)
			a.after(base.ProbeInterval)
			require.True(t, a.proposer.CanPropose(), name)
		}
	}
}

func TestTargetThatNeverTakesOverCostsLittle(t *testing.T) {
	a := newTransferTest(t, 1)
	a.roundTrip = paxos.LeaderTimeout
	a.Add(&Request{Target: 2, Done: a.done})
	const turns = 1000
	paused := 0
	for range turns {
		a.hear(2, peermsg.Condition{CanLead: true})
		a.after(paxos.FollowInterval)
		if !a.proposer.CanPropose() {
			paused++
		}
	}
	require.Positive(t, paused)
	require.Less(t, paused, turns/10)
}

func TestCanceledTransferEndsThePause(t *testing.T) {
	a := newTransferTest(t, 1)
	r := &Request{Target: 2, Done: a.done}
	a.Add(r)
	a.keepPace()
	require.False(t, a.proposer.CanPropose())
	require.Contains(t, r.Obstacle(), "catching up")
	a.Cancel(r)
	a.after(0)
	require.True(t, a.proposer.CanPropose())
}

func TestStuckLeaderMakesWayForTheHighestPriorityThatIsAhead(t *testing.T) {
	for slotOfN3, want := range map[paxos.Slot]paxos.NodeID{0: 2, 100: 3} {
		a := newTransferTest(t, 1)
		a.node.Leader.Proposals.Put(a.node.Replica.Slot, paxos.NoopProposal)
		a.chooser.ObserveGreeting(3, 1, false)
		ahead := peermsg.Condition{CanLead: true, Ahead: true, Recoverable: 100}
		var asked []paxos.NodeID
		for a.Pending() == 0 {
			a.hear(2, ahead)
			a.hear(3, peermsg.Condition{CanLead: true, Ahead: slotOfN3 > 0, Recoverable: slotOfN3})
			a.ObserveWaitingFollower(a.node, 2, ahead)
			asked = a.after(base.ProbeInterval)
		}
		require.Equal(t, []paxos.NodeID{want}, asked)
	}
}

func TestFollowerAsksTheLeaderFirstAndThenTheTarget(t *testing.T) {
	a := newTransferTest(t, 2)
	a.Add(&Request{Target: 1, Done: a.done})
	require.Equal(t, []paxos.NodeID{1}, a.after(0))
	a.after(paxos.LeaderTimeout - 1)
	require.Zero(t, a.campaigns)
	a.after(1)
	a.HandleLeadRequest(a.node, 2, 1)
	require.Equal(t, 2, a.campaigns)
	a.own.CanLead = false
	a.HandleLeadRequest(a.node, 2, 1)
	a.HandleLeadRequest(a.node, 2, 3)
	require.Equal(t, 2, a.campaigns)
	require.Len(t, a.requests, 1, "only the leader takes requests for others")
	a.own.Quarantined = true
	a.after(0)
	require.ErrorIs(t, a.results[0], base.ErrNoSuccessor)
}

func TestSuccessorIsTheFastestPeerThatRespondsInTime(t *testing.T) {
	for wait, want := range map[time.Duration]paxos.NodeID{base.ProbeInterval/2 - 1: 3, base.ProbeInterval / 2: 2} {
		a := newTransferTest(t, 1)
		a.Add(&Request{Done: a.done})
		a.after(0)
		a.peers.HandleLatency(2, peermsg.PongLatency{Number: a.probeSent(1), Latency: peermsg.Latency{Commit: 9}})
		a.peers.HandleLatency(3, peermsg.PongLatency{Number: a.probeSent(1), Latency: peermsg.Latency{Commit: 1}})
		a.hear(2, peermsg.Condition{CanLead: true})
		a.after(wait)
		a.hear(3, peermsg.Condition{CanLead: true})
		a.after(0)
		require.Equal(t, want, a.requests[0].Target)

		a.after(SuccessorTimeout + 1) // It has not taken over, and nobody responds any more.
		require.Zero(t, a.requests[0].Target)
		a.after(base.ContactTimeout)
		require.Empty(t, a.results)
		a.after(1)
		require.ErrorIs(t, a.results[0], base.ErrNoSuccessor)
	}
}

func TestUnattendedTransfersAreMergedAndExpire(t *testing.T) {
	a := newTransferTest(t, 1)
	for _, target := range []paxos.NodeID{2, 2, paxos.MaxAddress + 1} {
		a.HandleLeadRequest(a.node, 3, target)
	}
	require.Len(t, a.requests, 1)
	a.after(UnattendedTimeout)
	require.Len(t, a.requests, 1)
	a.after(1)
	require.Empty(t, a.requests)
}

// The request stays until a quorum read has confirmed that the target has left. A deadline in the
// past would make the event loop spin meanwhile.
func TestTransferToARemovedTargetHasNoPastDeadline(t *testing.T) {
	a := newTransferTest(t, 1)
	a.catchUp = func(*reads.Barrier) bool { return false }
	a.Add(&Request{Target: 2, Done: a.done})
	a.after(0)
	require.NotZero(t, a.requests[0].startedAt)

	a.node.Replica.Voters = paxos.Voters{{Address: 1, Disk: 1}, {Address: 3, Disk: 3}}
	a.after(2 * paxos.LeaderTimeout)
	require.Empty(t, a.results)
	require.Greater(t, a.NextDeadline(a.env.Now.Add(time.Hour)), a.env.Now)
}

func TestLeaderMakesWayForAStuckStateMachineButNotForACommit(t *testing.T) {
	for committing, want := range map[bool]time.Duration{false: base.ContactTimeout, true: base.CheckpointTimeout} {
		a := newTransferTest(t, 1)
		a.SetCheckpointing(committing)
		ahead := peermsg.Condition{CanLead: true, Ahead: true, Recoverable: a.node.Replica.Slot + 1}
		start := a.env.Now
		for a.Pending() == 0 {
			a.ObserveWaitingFollower(a.node, 2, ahead)
			a.after(base.ProbeInterval)
		}
		require.InDelta(t, want, a.env.Since(start), float64(base.ContactTimeout+base.ProbeInterval))
		require.Greater(t, a.env.Since(start), want)
	}
}

func TestMemberThatHearsNobodyDoesNotReplaceTheLeader(t *testing.T) {
	a := newTransferTest(t, 2)
	a.env.Now = a.env.Now.Add(time.Minute)
	require.False(t, a.ReplaceLeader(a.node, 2))

	a.hear(3, peermsg.Condition{CanLead: true})
	require.True(t, a.ReplaceLeader(a.node, 2))
}

// The Replica of a leader that has lost its majority turns to another member. If each turn then
// began the transfer anew, the event loop would spin and flood the target.
func TestIsolatedLeaderDoesNotAskItsTargetInEveryTurn(t *testing.T) {
	a := newTransferTest(t, 1)
	a.hear(2, peermsg.Condition{CanLead: true})
	a.AddUnattended(2)
	a.node.Replica.Leader = 3

	requests := 0
	for range 100 {
		a.Tick(a.node)
		for _, part := range a.network.Drain(t, a.outbox) {
			if _, ok := part.Message.(peermsg.LeadRequest); ok {
				requests++
			}
		}
	}
	require.Equal(t, 1, a.Pending())
	require.LessOrEqual(t, requests, 1)
}
