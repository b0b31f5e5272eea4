package identity_test

import (
	"log/slog"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"multipaxos/impl/batch"
	"multipaxos/impl/internal/member/base"
	"multipaxos/impl/internal/member/identity"
	"multipaxos/impl/internal/member/membertest"
	"multipaxos/impl/internal/member/peermsg"
	"multipaxos/impl/paxos"
)

// A node is a Guard with what its peers and its operator see of it.
type node struct {
	*identity.Guard
	env     *base.Env
	log     strings.Builder
	stamp   peermsg.Stamp
	replica *paxos.Replica
}

func emptyNode(config paxos.ConfigID) *node {
	n := &node{env: membertest.Env()}
	n.env.Log = slog.New(slog.NewTextHandler(&n.log, nil))
	n.Guard = identity.NewGuard(n.env, config, func(s peermsg.Stamp) { n.stamp = s })
	n.ObserveState(&base.Node{}, nil)
	return n
}

// stateOf returns the state of the cluster with a seed. For 0, the cluster has no ID yet.
func stateOf(t *testing.T, seed uint64) *batch.Machine {
	machine := batch.New(membertest.NewLedger())
	if seed != 0 {
		require.NoError(t, machine.Bootstrap(seed, 0, nil))
	}
	return machine
}

// voter returns a node that has a vote on a disk. In the receivers' history, N2 has disk 2.
func voter(t *testing.T, seed uint64, disk paxos.DiskID) *node {
	n, roles := emptyNode(1), membertest.Node()
	roles.Disk, n.replica = disk, roles.Replica
	n.ObserveState(roles, stateOf(t, seed))
	return n
}

func (n *node) admits(from paxos.NodeID, peer *node) bool {
	in := &peermsg.Part{From: from, Stamp: peer.stamp, Paxos: paxos.Stalled{}}
	n.ObservePart(in, n.replica)
	if n.Withholds(in, n.replica) {
		n.Reject(in, n.replica)
		return false
	}
	return true
}

func (n *node) foreign() (nodes []paxos.NodeID) {
	for _, p := range n.Stats().Foreign {
		nodes = append(nodes, p.Node)
	}
	return nodes
}

// A stranger that is admitted mixes two histories, and a peer that is rejected is cut off.
func TestExactlyTheKnownStrangersAreRejected(t *testing.T) {
	learner, roles := emptyNode(1), membertest.Node()
	roles.Acceptor, roles.Disk = nil, 9
	learner.ObserveState(roles, nil)
	require.True(t, learner.Belongs())

	senders := map[string]*node{
		"empty": emptyNode(1), "other settings": emptyNode(2),
		"cluster A": voter(t, 100, 2), "cluster B": voter(t, 200, 2),
		"known voter without ID": voter(t, 0, 2), "unknown voter without ID": voter(t, 0, 9),
		"learner without ID": learner,
	}
	for receiver, rejected := range map[string][]string{
		"empty":                  {"other settings"},
		"known voter without ID": {"other settings"}, // it may be behind any of the others
		"cluster A":              {"other settings", "cluster B", "unknown voter without ID"},
	} {
		for name, sender := range senders {
			require.Equal(t, !slices.Contains(rejected, name), senders[receiver].admits(2, sender),
				"from %s to %s", name, receiver)
		}
	}
}

func TestOnlyALaterSnapshotMustContinueTheHistory(t *testing.T) {
	n := voter(t, 100, 1)
	earlier := slices.Clone(n.replica.Voters)
	n.replica.Slot = 10
	n.replica.Voters = append(n.replica.Voters, paxos.Voter{Address: 4, Disk: 4, From: 8}, paxos.Voter{Address: 5})
	admits := func(slot paxos.Slot, voters paxos.Voters) bool {
		welcome := paxos.Welcome{Slot: slot, State: paxos.State{Voters: voters}}
		return !n.Withholds(&peermsg.Part{From: 2, Stamp: n.stamp, Paxos: welcome}, n.replica)
	}
	require.True(t, admits(5, earlier), "a delayed snapshot")
	require.False(t, admits(11, earlier))
	require.True(t, admits(11, n.replica.Voters), "N5 has never joined, and so has no disk")
}

func TestFirstStateDecidesTheCluster(t *testing.T) {
	a, b := voter(t, 100, 2), voter(t, 200, 2)
	for _, state := range []paxos.Message{paxos.Decision{Slot: 1}, paxos.Welcome{Slot: 1}} {
		n := emptyNode(1)
		n.CommitTo(&peermsg.Part{Stamp: b.stamp, Paxos: paxos.Stalled{}})
		require.False(t, n.Belongs(), "that message has no state")
		n.CommitTo(&peermsg.Part{Stamp: a.stamp, Paxos: state})
		n.CommitTo(&peermsg.Part{Stamp: b.stamp, Paxos: state})
		n.ObserveState(membertest.Node(), stateOf(t, 0)) // a snapshot from before the cluster had its ID
		require.True(t, n.admits(2, a))
		require.False(t, n.admits(2, b))
		require.False(t, b.admits(1, n))

		n = emptyNode(1)
		n.CommitTo(&peermsg.Part{Stamp: voter(t, 0, 2).stamp, Paxos: state})
		require.True(t, n.Belongs(), "it must not bootstrap beside a cluster without an ID")
		require.Empty(t, n.Stats().ClusterID)
	}
}

func TestStatusNamesTheClusterAndItsGeneration(t *testing.T) {
	require.Empty(t, identity.ClusterIDIn(stateOf(t, 0)))
	require.Empty(t, voter(t, 0, 2).Stats().ClusterID)

	drawn := identity.DrawSeed(7, 1)
	for generation, seed := range []uint64{drawn, identity.RestoredSeed(drawn, 0), identity.RestoredSeed(drawn, 1)} {
		n := voter(t, seed, 1)
		n.ObserveState(membertest.Node(), stateOf(t, seed))
		id := identity.ClusterIDIn(stateOf(t, seed))
		require.Equal(t, identity.Stats{ClusterID: id, Generation: uint64(generation)}, n.Stats())
		require.Equal(t, 1, strings.Count(n.log.String(), id), "the log names the ID once")
	}
}

func TestOperatorLearnsOfEachStrangerOnce(t *testing.T) {
	n, stranger := voter(t, 100, 1), voter(t, 200, 2)
	reports := func() int { return strings.Count(n.log.String(), "level=ERROR") }
	for range 10 {
		n.admits(2, stranger)
		n.admits(3, stranger)
		n.env.Now = n.env.Now.Add(base.GreetingInterval)
	}
	require.ElementsMatch(t, []paxos.NodeID{2, 3}, n.foreign())
	require.Equal(t, 2, reports())
	n.admits(2, emptyNode(2))
	require.Equal(t, 3, reports(), "the reason has changed")

	n.env.Now = n.env.Now.Add(time.Hour)
	require.Empty(t, n.foreign(), "both have stopped")
	n.admits(3, stranger)
	require.Equal(t, 4, reports(), "one is back")

	for _, repaired := range []*node{emptyNode(1), voter(t, 100, 2)} {
		n.admits(2, stranger)
		n.admits(2, voter(t, 0, 2))
		require.Len(t, n.foreign(), 2, "a stamp without an ID shows no repair")
		n.admits(2, repaired)
		require.Equal(t, []paxos.NodeID{3}, n.foreign())
	}
}
