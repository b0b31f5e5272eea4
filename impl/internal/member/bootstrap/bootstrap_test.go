package bootstrap_test

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"multipaxos/impl/internal/member/base"
	"multipaxos/impl/internal/member/bootstrap"
	"multipaxos/impl/internal/member/membertest"
	"multipaxos/impl/internal/member/outbox"
	"multipaxos/impl/internal/member/peermsg"
	"multipaxos/impl/internal/member/roster"
	"multipaxos/impl/paxos"
)

// A node is the empty N2. The disk of each of its peers has the peer's number.
type node struct {
	*bootstrap.Bootstrapper
	env     *base.Env
	network links
	out     *outbox.Outbox
	peers   *roster.Roster
	results []error // of all requests
}

type links struct {
	membertest.Network
	down bool
}

func (l *links) Connected(paxos.NodeID) bool  { return !l.down }
func (l *links) Received(paxos.NodeID) uint64 { return 0 }

var (
	three      = paxos.AddressesOf(1, 2, 3)
	emptyStamp = peermsg.Stamp{State: peermsg.StampEmpty}
)

func newNode(initial, configured paxos.Addresses) *node {
	n := &node{env: membertest.Env()}
	n.env.Self = 2
	n.out = outbox.New(n.env, outbox.Config{Network: &n.network, MaxFrame: 1 << 20, PingNumber: membertest.PingNumber})
	n.peers = roster.New(n.env, roster.Config{Outbox: n.out, Nonce: 1, Ping: func(paxos.NodeID) {}})
	n.Bootstrapper = bootstrap.New(n.env, n.peers, initial, configured)
	return n
}

func (n *node) done(err error) { n.results = append(n.results, err) }

func (n *node) begin(r bootstrap.Request) *bootstrap.Request {
	r.Done = n.done
	n.Begin(&r, false)
	return &r
}

func (n *node) join(from paxos.NodeID) {
	n.Observe(&peermsg.Part{From: from, Stamp: emptyStamp, Paxos: paxos.Join{Disk: paxos.DiskID(from)}})
}

func (n *node) greet(from paxos.NodeID, flags peermsg.Flags, fresh bool) {
	n.HandleGreeting(from, &peermsg.Greeting{Disk: paxos.DiskID(from), Flags: flags}, fresh)
}

// respond plays a healthy, empty peer.
func (n *node) respond(from paxos.NodeID) {
	n.join(from)
	n.greet(from, 0, true)
}

func (n *node) bootstrapsAfter(d time.Duration) bool {
	n.env.Now = n.env.Now.Add(d)
	r, _ := n.Tick()
	return r != nil
}

func (n *node) requireResult(t *testing.T, want error) {
	t.Helper()
	require.Len(t, n.results, 1)
	require.ErrorIs(t, n.results[0], want)
	n.results = nil
}

// A behavior is what a peer does during an attempt, and what that shows.
type behavior struct {
	name           string
	isEmpty, joins bool
	play           func(*node, paxos.NodeID)
}

var behaviors = []behavior{
	{"silent", false, false, func(*node, paxos.NodeID) {}},
	{"healthy", true, true, (*node).respond},
	{"delayed", false, false, func(n *node, a paxos.NodeID) {
		n.join(a)
		n.greet(a, 0, false)
	}},
	{"replaced", true, false, func(n *node, a paxos.NodeID) {
		n.join(a)
		n.HandleGreeting(a, &peermsg.Greeting{Disk: 99}, true)
	}},
}

// A bootstrap beside a node that may have data would make a second cluster. This test tries the
// package's guarantee on each combination of three peers.
func TestBootstrapNeedsAMajorityAndEveryResponse(t *testing.T) {
	for _, initial := range []paxos.Addresses{three, three.With(4)} {
		for _, r := range []bootstrap.Request{{}, {Absent: paxos.AddressesOf(3)}, {AtStart: true}} {
			for i, n := 0, len(behaviors); i < n*n*n; i++ {
				a, b, c := behaviors[i%n], behaviors[i/n%n], behaviors[i/n/n]
				name := fmt.Sprint(initial, r.Absent, r.AtStart, []string{a.name, b.name, c.name})
				peers := map[paxos.NodeID]behavior{1: a, 3: b, 4: c}
				t.Run(name, func(t *testing.T) { checkAttempt(t, initial, r, peers) })
			}
		}
	}
}

func checkAttempt(t *testing.T, initial paxos.Addresses, r bootstrap.Request, peers map[paxos.NodeID]behavior) {
	n := newNode(initial, three.With(4))
	for a := range peers {
		n.respond(a) // what precedes the attempt does not count
	}
	request := n.begin(r)
	var founders paxos.Voters
	var missing paxos.Addresses
	for a, b := range peers {
		b.play(n, a)
		if b.joins && initial.Has(a) {
			founders = append(founders, paxos.Voter{Address: a, Disk: paxos.DiskID(a)})
		}
		if !b.isEmpty && !r.Absent.Has(a) {
			missing = missing.With(a)
		}
	}
	hasMajority := len(founders) >= initial.Len()/2

	if !hasMajority || missing != 0 {
		require.False(t, n.bootstrapsAfter(paxos.LeaderTimeout))
		require.Empty(t, n.results, "the peers may still respond")
		n.env.Now = n.env.Now.Add(time.Hour)
	}
	got, joins := n.Tick()
	require.Equal(t, r.AtStart && !hasMajority, n.IsTrying())
	if hasMajority && (missing == 0 || r.AtStart) {
		require.Same(t, request, got)
		require.ElementsMatch(t, founders, joins)
		require.Empty(t, n.results, "a crash could still undo the bootstrap")
		n.HandleSynced()
		n.HandleSynced()
		n.requireResult(t, nil)
		return
	}

	require.Nil(t, got)
	if !r.AtStart {
		require.Equal(t, missing != 0, strings.Contains(fmt.Sprint(n.results), "no response from "+missing.String()))
		n.requireResult(t, base.ErrNoResponse)
	}
}

// A running member seems silent if neither node has the other's address.
func TestFailedBootstrapNamesTheAddressesThatMayBeMissing(t *testing.T) {
	for advice, test := range map[string]struct{ configured, responding paxos.Addresses }{
		"add the initial members [N3] to":    {paxos.AddressesOf(1, 2), paxos.AddressesOf(1)},
		"start them, or name them as absent": {three, paxos.AddressesOf(1)},
		"have N2 in their configuration":     {three, paxos.AddressesOf(1, 3)},
	} {
		n := newNode(three, test.configured)
		n.begin(bootstrap.Request{})
		for _, a := range test.responding.List() {
			n.greet(a, 0, true)
		}
		require.False(t, n.bootstrapsAfter(time.Hour))
		require.Contains(t, fmt.Sprint(n.results), advice)
	}
}

func TestSignOfAClusterEndsTheAttempt(t *testing.T) {
	for name, test := range map[string]struct {
		in   peermsg.Part
		ends bool
	}{
		"member":     {peermsg.Part{Stamp: peermsg.Stamp{State: peermsg.StampWithID}}, true},
		"empty node": {peermsg.Part{Stamp: emptyStamp, Paxos: paxos.Stalled{}}, false},
	} {
		n := newNode(three, three)
		n.begin(bootstrap.Request{Absent: paxos.AddressesOf(3)})
		n.respond(1)
		test.in.From = 3
		n.Observe(&test.in)
		require.Equal(t, !test.ends, n.bootstrapsAfter(0), name)
		if test.ends {
			n.requireResult(t, base.ErrClusterExists)
		}
	}
}

func TestAttemptYieldsToALowerRivalAndToARestore(t *testing.T) {
	for _, test := range []struct {
		from                     paxos.NodeID
		flags                    peermsg.Flags
		fresh, hasBackup, yields bool
	}{
		{from: 1, flags: peermsg.Bootstrapping, yields: true},
		{from: 3, flags: peermsg.Bootstrapping, fresh: true},
		{from: 3, flags: peermsg.Restoring, fresh: true, yields: true},
		{from: 3, flags: peermsg.Restoring, fresh: true, hasBackup: true},
		{from: 3, flags: peermsg.Restoring}, // its directory may have been emptied since
	} {
		n := newNode(three, three)
		n.begin(bootstrap.Request{HasBackup: test.hasBackup})
		n.greet(test.from, test.flags, test.fresh)
		n.respond(1)
		n.respond(3)
		require.Equal(t, !test.yields, n.bootstrapsAfter(0), "%+v", test)
		if test.yields {
			n.requireResult(t, base.ErrClusterExists)
		}
	}
}

func TestRefusedAndCanceledRequestsStartNothing(t *testing.T) {
	n := newNode(paxos.AddressesOf(1), three)
	n.begin(bootstrap.Request{})
	n.requireResult(t, base.ErrNoMember)

	n = newNode(paxos.AddressesOf(2), 0)
	n.Begin(&bootstrap.Request{Done: n.done}, true)
	n.requireResult(t, base.ErrClusterExists)
	require.False(t, n.bootstrapsAfter(0))

	first, second := n.begin(bootstrap.Request{}), n.begin(bootstrap.Request{})
	n.requireResult(t, base.ErrClusterExists)
	n.Cancel(second)
	require.True(t, n.IsTrying())
	n.Cancel(first)
	require.False(t, n.bootstrapsAfter(0))
}

// The majority may come up long after this node, and a node with data a moment after that.
func TestWaitForSilentNodesBeginsWithTheMajority(t *testing.T) {
	n := newNode(three, three)
	n.begin(bootstrap.Request{AtStart: true})
	require.False(t, n.bootstrapsAfter(time.Hour))
	n.respond(1)
	require.False(t, n.bootstrapsAfter(paxos.LeaderTimeout))
	require.True(t, n.bootstrapsAfter(time.Hour))
}

func TestHighLeaderTimeoutDelaysAStartOnlyForConnectedNodes(t *testing.T) {
	for _, atStart := range []bool{false, true} {
		for _, down := range []bool{false, true} {
			n := newNode(three, three)
			n.env.Scale, n.network.down = float64(time.Hour/paxos.LeaderTimeout), down
			n.begin(bootstrap.Request{AtStart: atStart})
			n.respond(1)
			require.Equal(t, atStart && down, n.bootstrapsAfter(time.Hour))
			require.Empty(t, n.results)
		}
	}
}

func TestAttemptAsksEachPeerUntilItResponds(t *testing.T) {
	n := newNode(three, three)
	question := func() *peermsg.Greeting {
		n.peers.Tick(0, paxos.AddressesOf(1), 0)
		for _, part := range n.network.Drain(t, n.out) {
			if g, ok := part.Message.(*peermsg.Greeting); ok {
				return g
			}
		}
		return nil
	}
	earlier := question()
	n.begin(bootstrap.Request{})
	require.False(t, n.peers.HandleGreeting(1, &peermsg.Greeting{Echo: earlier.Nonce}), "that response is stale")
	require.NotNil(t, question())

	n.join(1)
	require.NotNil(t, question(), "the peer may have just started")
	n.greet(1, 0, true)
	n.join(1)
	n.Observe(&peermsg.Part{From: 1, Stamp: emptyStamp, Message: peermsg.Ping{}})
	require.Nil(t, question())
}

// A node that joined would get the old cluster's state, and not that of the backup.
func TestRestoreBesideAnOldNodeAdvisesEmptyingThatNode(t *testing.T) {
	for _, hasBackup := range []bool{false, true} {
		n := newNode(three, three)
		n.begin(bootstrap.Request{AtStart: true, HasBackup: hasBackup})
		n.Observe(&peermsg.Part{From: 3, Stamp: peermsg.Stamp{State: peermsg.StampWithID}, Paxos: paxos.Active{}})
		text := fmt.Sprint(n.results)
		require.Contains(t, text, "must join it")
		require.Equal(t, hasBackup, strings.Contains(text, "stop N3 and empty its data directory"), text)
		n.requireResult(t, base.ErrClusterExists)
	}
}
