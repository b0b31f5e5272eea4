package membership

import (
	"cmp"
	"math"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"multipaxos/impl/internal/member/base"
	"multipaxos/impl/internal/member/leader"
	"multipaxos/impl/internal/member/leadership"
	"multipaxos/impl/internal/member/membertest"
	"multipaxos/impl/internal/member/outbox"
	"multipaxos/impl/internal/member/peermsg"
	"multipaxos/impl/internal/member/peers"
	"multipaxos/impl/internal/member/reads"
	"multipaxos/impl/paxos"
)

// A removalTest has the Remover of N1, and the components that it needs.
type removalTest struct {
	t         *testing.T
	env       *base.Env
	node      *base.Node
	outbox    *outbox.Outbox
	network   membertest.Network
	peers     *peers.Monitor
	reads     *reads.Queue
	transfers *leadership.Transferer
	remover   *Remover
	leader    paxos.NodeID // it stays, however much time passes
	own       peermsg.Condition
	isBehind  bool    // no barrier is passed
	removals  int     // counts the proposed removals
	results   []error // holds the result of each finished request
}

// newRemovalTest returns the test for a cluster with the given leader.
func newRemovalTest(t *testing.T, leaderID paxos.NodeID) *removalTest {
	env := membertest.Env()
	a := &removalTest{t: t, env: env, leader: leaderID, node: membertest.Node(), reads: reads.NewQueue(env, 0)}
	a.own.CanLead = true
	a.outbox = outbox.New(env, outbox.Config{Network: &a.network, Reporter: a, MaxFrame: math.MaxInt})
	a.peers = peers.NewMonitor(env, a.outbox, 1000)

	tracker := leader.NewTracker(env, a.peers.LastQuorum)
	if leaderID == 1 {
		membertest.Elect(t, a.node)
		tracker.CheckQuorum(a.node, true)
	} else {
		a.node.Replica.Leader = leaderID
		tracker.ObserveMessage(a.node, leaderID, paxos.Active{BallotNum: paxos.Ballot{N: 1, Leader: leaderID}})
	}
	require.Equal(t, leaderID, tracker.Confirmed())

	local := func() peermsg.Condition { return a.own }
	a.transfers = leadership.NewTransferer(env, leadership.Config{
		Outbox:   a.outbox,
		Latency:  leadership.NewLatencyTracker(env, a.peers.Health),
		Leader:   tracker,
		Peers:    a.peers,
		Pause:    func(time.Time) {},
		CatchUp:  a.catchUpAtOnce,
		Campaign: func() {},
		Local:    local,
	})
	a.remover = NewRemover(env, RemoverConfig{
		Peers:      a.peers,
		Transferer: a.transfers,
		Leader:     func() paxos.NodeID { return a.leader },
		CatchUp:    a.catchUpAtOnce,
		Propose:    func(paxos.NodeID) { a.removals++ },
		Local:      local,
	})
	return a
}

// catchUpAtOnce passes a barrier with a quorum read that takes no time, unless N1 is behind.
func (a *removalTest) catchUpAtOnce(b *reads.Barrier) bool {
	if a.isBehind {
		return false
	}
	if !a.reads.CatchUp(b) {
		a.reads.StartQuorumRead()
		a.reads.CompleteQuorumRead(a.reads.Stats().LastID)
	}
	require.True(a.t, a.reads.CatchUp(b))
	return true
}

func (a *removalTest) done(err error) { a.results = append(a.results, err) }

// hear records a response to a probe that was sent now.
func (a *removalTest) hear(from paxos.NodeID, c peermsg.Condition) {
	c.Disk = cmp.Or(c.Disk, paxos.DiskID(from))
	probe := peermsg.UrgentPing | a.peers.PingNumber()
	a.peers.HandleCondition(from, peermsg.PongCondition{Number: probe, Condition: c})
}

// after runs a turn after d, and returns the targets of the lead requests that it sends.
func (a *removalTest) after(d time.Duration) (targets []paxos.NodeID) {
	a.env.Now = a.env.Now.Add(d)
	a.remover.Tick(a.node, false)
	a.transfers.Tick(a.node)
	for _, part := range a.network.Drain(a.t, a.outbox) {
		if r, ok := part.Message.(peermsg.LeadRequest); ok {
			targets = append(targets, r.Target)
		}
	}
	return targets
}

// wantsProbe waits until a probe is due, and reports whether one was asked for since the last call.
func (a *removalTest) wantsProbe() bool {
	a.env.Now = a.env.Now.Add(base.ProbeInterval)
	a.peers.Tick(membertest.ThreeMembers, false)
	return len(a.network.Drain(a.t, a.outbox)) > 0
}

func TestRemovalsAreProposedOneAtATimeAndRepeated(t *testing.T) {
	a := newRemovalTest(t, 1)
	a.remover.Add(&Removal{Member: 3, Done: a.done})
	a.remover.Add(&Removal{Member: 2, Done: a.done})
	a.after(0)
	require.Zero(t, a.removals)
	require.True(t, a.wantsProbe())
	a.hear(2, peermsg.Condition{})
	a.hear(3, peermsg.Condition{})
	for _, want := range []int{1, 1, 2} {
		a.after(0)
		require.Equal(t, want, a.removals)
		a.env.Now = a.env.Now.Add(paxos.InvokeRetransmit)
	}
	require.Zero(t, a.transfers.Pending(), "N3 does not lead")

	a.remover.Tick(a.node, true)
	require.Equal(t, []error{base.OutcomeUnknown(base.ErrRemoved), base.ErrRemoved}, a.results)
}

func TestRemovalOfTheLeaderWaitsForASuccessorForAWhile(t *testing.T) {
	for _, test := range []struct {
		own, other bool // who can lead
		successors []paxos.NodeID
	}{{true, false, []paxos.NodeID{1}}, {true, true, []paxos.NodeID{3}}, {false, false, nil}} {
		a := newRemovalTest(t, 2)
		a.own.CanLead = test.own
		a.remover.Add(&Removal{Member: 2, Done: a.done})
		a.after(0)
		a.hear(2, peermsg.Condition{CanLead: true})
		a.hear(3, peermsg.Condition{CanLead: test.other})
		require.Equal(t, []paxos.NodeID{0}, a.after(0), "the leader is asked to choose")
		require.Equal(t, test.successors, a.after(leadership.SuccessorTimeout))
		require.Zero(t, a.removals)
		a.after(leadership.UnattendedTimeout)
		require.Equal(t, 1, a.removals)
	}
}

func TestRemovalEndsWhenAMajorityWouldRecoverIt(t *testing.T) {
	a := newRemovalTest(t, 1)
	r := a.node.Replica
	r.Voters, r.Slot = append(r.Voters, paxos.Voter{Address: 3, From: 70}), 70
	a.remover.Add(&Removal{Member: 3, Done: a.done})
	for _, recoverable := range [][2]paxos.Slot{{69, 70}, {70, 69}, {70, 70}} {
		require.Empty(t, a.results)
		a.own.Recoverable = recoverable[0]
		a.hear(2, peermsg.Condition{Recoverable: recoverable[1]})
		a.hear(3, peermsg.Condition{Recoverable: 70})
		a.after(0)
		require.True(t, a.wantsProbe())
	}
	require.Equal(t, []error{nil}, a.results)
}

// A member that has caught up through a relay loses that route while it waits for probes. But an
// old response does not show that the remaining members are still a quorum.
func TestRemovalFollowsItsCatchUpAtOnceIfAQuorumHasJustResponded(t *testing.T) {
	for age, removals := range map[time.Duration]int{base.ProbeInterval: 1, time.Minute: 0} {
		a := newRemovalTest(t, 2)
		a.isBehind = true
		a.remover.Add(&Removal{Member: 3, Done: a.done})
		a.after(0)
		a.hear(2, peermsg.Condition{})

		a.isBehind = false
		a.after(age)
		require.Equal(t, removals, a.removals, "after %v", age)
	}
}
