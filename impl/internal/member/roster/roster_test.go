package roster

import (
	"errors"
	"math"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"multipaxos/impl/disk"
	"multipaxos/impl/internal/member/base"
	"multipaxos/impl/internal/member/membertest"
	"multipaxos/impl/internal/member/outbox"
	"multipaxos/impl/internal/member/peermsg"
	"multipaxos/impl/paxos"
)

// A rosterTest has the Roster of N1, and acts as its network and its data directory.
type rosterTest struct {
	*Roster
	t       *testing.T
	env     *base.Env
	outbox  *outbox.Outbox
	members paxos.Addresses
	flags   peermsg.Flags
	down    paxos.Addresses

	greeted, pinged paxos.Addresses // in the last turn
	sent            map[paxos.NodeID]*peermsg.Greeting
	dials           dialList
	file            string
	writes          int
	writeErr        error
}

const ownNonce = 100

var bothPeers = paxos.AddressesOf(2, 3)

func newRosterTest(t *testing.T) *rosterTest {
	r := &rosterTest{t: t, env: membertest.Env(), members: membertest.ThreeMembers,
		sent: map[paxos.NodeID]*peermsg.Greeting{}}
	r.outbox = outbox.New(r.env, outbox.Config{Network: r, MaxFrame: math.MaxInt})
	r.restart()
	require.Equal(t, bothPeers, r.after(0))
	return r
}

// restart creates the Roster from the last file that was written.
func (r *rosterTest) restart() {
	files := new(disk.Memory)
	f, err := files.Create("addresses")
	require.NoError(r.t, err)
	_, err = f.Write([]byte(r.file))
	require.NoError(r.t, errors.Join(err, f.Close()))
	saved, err := LoadAddresses(files, r.env.Log)
	require.NoError(r.t, err)

	r.dials = dialList{}
	r.Roster = New(r.env, Config{Outbox: r.outbox, Disk: 1, Nonce: ownNonce, LeaderTimeout: paxos.LeaderTimeout,
		Barred: []paxos.NodeID{3}, Network: r.dials, Saved: saved,
		Addresses: map[paxos.NodeID]string{2: "home:2", paxos.MaxAddress: "home:63"},
		Ping:      func(a paxos.NodeID) { r.pinged = r.pinged.With(a) },
		WriteFile: func(_, text string) error {
			if r.writes++; r.writeErr == nil {
				r.file = text
			}
			return r.writeErr
		}})
}

func (r *rosterTest) Connected(a paxos.NodeID) bool { return !r.down.Has(a) }
func (r *rosterTest) Received(paxos.NodeID) uint64  { return 0 }

func (r *rosterTest) Send(to paxos.NodeID, frame []byte, _ bool) bool {
	parts, err := peermsg.Decode(1, frame)
	require.NoError(r.t, err)
	r.greeted, r.sent[to] = r.greeted.With(to), parts[0].Message.(*peermsg.Greeting)
	return true
}

// after runs a turn after d, and returns the nodes that it greets.
func (r *rosterTest) after(d time.Duration) paxos.Addresses {
	r.env.Now, r.greeted, r.pinged = r.env.Now.Add(d), 0, 0
	if r.IsDue(r.members) {
		r.Tick(r.members, 0, r.flags)
	}
	require.False(r.t, r.IsDue(r.members))
	r.SaveAddresses(r.members)
	r.outbox.Flush()
	return r.greeted
}

// A late greeting delays a bootstrap or a join. If each caused another, they would flood the links.
func TestNodesAreGreetedPeriodicallyAndWhenSomethingIsNew(t *testing.T) {
	r, n2 := newRosterTest(t), paxos.AddressesOf(2)
	hear := func(nonce, echo uint64, restarted, fresh bool) func() {
		return func() {
			g := &peermsg.Greeting{Nonce: nonce, Echo: echo}
			require.Equal(t, restarted, r.HasRestarted(2, g))
			require.Equal(t, fresh, r.HandleGreeting(2, g))
		}
	}
	for _, step := range []struct {
		name  string
		event func()
		wait  time.Duration
		want  paxos.Addresses
	}{
		{"too soon", func() {}, base.GreetingInterval / 2, 0},
		{"periodic", func() {}, base.GreetingInterval, bothPeers},
		{"new peer", hear(7, ownNonce, false, true), 0, n2},
		{"known peer", hear(7, ownNonce, false, true), 0, 0},
		{"restarted peer", hear(8, 0, true, false), 0, n2},
		{"new nonce", r.RenewNonce, 0, bothPeers},
		{"stale echo", hear(8, ownNonce, false, false), 0, n2},
		{"new priority", func() { r.SetPriority(5) }, 0, bothPeers},
		{"same priority", func() { r.SetPriority(5) }, 0, 0},
		{"new flags", func() { r.flags = peermsg.Behind }, base.GreetingInterval / 2, bothPeers},
		{"new member", func() { r.members = r.members.With(4) }, 0, bothPeers.With(4)},
		{"disconnected", func() { r.down = n2 }, base.GreetingInterval, paxos.AddressesOf(3, 4)},
		{"reconnected", func() { r.down = 0 }, base.GreetingInterval / 2, n2},
	} {
		step.event()
		require.Equal(t, step.want, r.after(step.wait), step.name)
		require.Equal(t, step.want, r.pinged, step.name)
	}

	require.Equal(t, &peermsg.Greeting{Nonce: r.sent[3].Nonce, Echo: 8, Disk: 1, Flags: peermsg.Behind, Priority: 5,
		LeaderTimeout: paxos.LeaderTimeout, Address: "self:1"}, r.sent[2])
	require.True(t, r.sent[3].Has(peermsg.Barred))
}

// If each greeting of a stranger got a response, two clusters would greet each other without end.
func TestStrangerIsGreetedOnlyNowAndThen(t *testing.T) {
	r := newRosterTest(t)
	for range 2 {
		r.GreetStranger(9)
		require.True(t, r.after(0).Has(9))
		r.GreetStranger(9)
		require.False(t, r.after(time.Minute).Has(9))
	}
}

func TestSilentNodeIsForgottenAtItsOwnPace(t *testing.T) {
	r := newRosterTest(t)
	r.HandleGreeting(2, &peermsg.Greeting{LeaderTimeout: 100 * paxos.LeaderTimeout})
	r.HandleGreeting(4, &peermsg.Greeting{Flags: peermsg.Learner})

	r.after(base.GreetingInterval)
	require.Equal(t, paxos.AddressesOf(2, 4), r.Heard())
	require.Equal(t, paxos.AddressesOf(4), r.Learners())
	r.after(20 * base.GreetingInterval)
	require.Equal(t, paxos.AddressesOf(2), r.Heard())
	require.Zero(t, r.Learners())
}

// An operator stops a member if the tolerance is positive.
func TestToleranceCountsOnlyMembersThatCanVoteNow(t *testing.T) {
	voters := paxos.Voters{{Address: 1, Disk: 1}, {Address: 2, Disk: 2}, {Address: 3, Disk: 9},
		{Address: 3, Disk: 3, From: 5}}
	r := newRosterTest(t)
	requireUncounted := func(a paxos.NodeID, reason string) {
		t.Helper()
		failures, uncounted := r.Tolerance(voters, 10)
		require.Zero(t, failures, reason)
		require.Len(t, uncounted, 1, reason)
		require.Equal(t, a, uncounted[0].Node)
		require.Contains(t, uncounted[0].Reason, reason)
	}
	r.HandleGreeting(2, &peermsg.Greeting{Disk: 2})
	requireUncounted(3, Unheard(1))
	for reason, g := range map[string]*peermsg.Greeting{
		"later data directory": {Disk: 9},
		"no vote yet":          {Disk: 8},
		"quarantined":          {Disk: 3, Flags: peermsg.Quarantined},
		"reduce the load":      {Disk: 3, Flags: peermsg.Behind},
	} {
		r.HandleGreeting(3, g)
		requireUncounted(3, reason)
	}

	r.HandleGreeting(3, &peermsg.Greeting{Disk: 3})
	failures, uncounted := r.Tolerance(voters, 10)
	require.Equal(t, 1, failures)
	require.Empty(t, uncounted)

	r.down = paxos.AddressesOf(2)
	requireUncounted(2, Unheard(1))
	r.down, voters = 0, append(voters, paxos.Voter{Address: 4, Disk: 4, From: 70})
	requireUncounted(4, Unheard(1))
}

func TestNodeThatHearsNobodyIsNotSaidToCatchUp(t *testing.T) {
	voters := paxos.Voters{{Address: 1, Disk: 1}, {Address: 2, Disk: 2}, {Address: 3, Disk: 3}}
	r := newRosterTest(t)
	r.flags = peermsg.Behind
	r.after(base.GreetingInterval)
	failures, uncounted := r.Tolerance(voters, 10)
	require.Equal(t, -1, failures, "one more node is enough")
	require.Equal(t, []Uncounted{{2, Unheard(1)}, {3, Unheard(1)}}, uncounted)

	_, uncounted = r.Tolerance(voters[:1], 10)
	require.Len(t, uncounted, 1, "the only member can lag behind its own log")

	r.HandleGreeting(2, &peermsg.Greeting{Disk: 2})
	_, uncounted = r.Tolerance(voters, 10)
	require.Contains(t, uncounted[0].Reason, CatchingUp)
}

func TestMemberThatTheLeaderHearsIsNotDown(t *testing.T) {
	const leader, other, member = 2, 4, 3
	r, hearsMember := newRosterTest(t), &peermsg.Greeting{Hears: paxos.AddressesOf(member)}
	r.HandleGreeting(leader, &peermsg.Greeting{})
	r.HandleGreeting(other, hearsMember)
	require.True(t, r.IsDown(member, leader), "the member cannot vote without a link to the leader")
	require.False(t, r.IsDown(other, leader), "this node hears it")

	r.HandleGreeting(leader, hearsMember)
	require.False(t, r.IsDown(member, leader))
	require.True(t, r.IsDown(member, 0), "there is no leader")
	r.after(2 * greetingTimeout)
	require.True(t, r.IsDown(member, leader), "the leader's greeting is old")
}

func TestLearnerIsToldAtOnceWhichMembersAreHeard(t *testing.T) {
	const learner = 4
	r := newRosterTest(t)
	r.HandleGreeting(2, &peermsg.Greeting{})
	r.HandleGreeting(3, &peermsg.Greeting{})
	r.HandleGreeting(learner, &peermsg.Greeting{Flags: peermsg.Learner})
	r.after(0)
	require.Equal(t, bothPeers, r.sent[learner].Hears)
	require.Zero(t, r.sent[2].Hears)
	require.Zero(t, r.after(paxos.FollowInterval))

	r.down = paxos.AddressesOf(3)
	require.Equal(t, paxos.AddressesOf(learner), r.after(paxos.FollowInterval))
	require.Equal(t, paxos.AddressesOf(2), r.sent[learner].Hears)
}
