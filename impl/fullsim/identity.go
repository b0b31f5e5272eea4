package fullsim

import (
	"context"

	"slices"
	"strings"
	"time"

	"multipaxos/impl/disk"
	"multipaxos/impl/member"
	"multipaxos/impl/paxos"
)

// This file has the bootstrap, and the mistakes that lead to a second cluster of the same name.

// initCluster calls Member.Bootstrap until the cluster exists. Sometimes two operators do, at any
// nodes.
func (w *world) initCluster() {
	exists := func(n *node) bool { return n.disk.synced.Slot != 0 }
	for !slices.ContainsFunc(w.nodes, exists) {
		succeeded := 0
		w.inParallel(1+w.random.IntN(2), func(int) {
			w.wait(w.upTo(4 * w.Delay))
			n := w.randomNode()
			if w.bootstrap(n) != nil {
				return
			}
			if succeeded++; succeeded > 1 || !exists(n) {
				w.violate(propertyIdentity, "Bootstrap succeeds at %v for the second time, or before the fsync", n.id)
			}
		})
		w.wait(w.leaderTimeout() / 10)
	}
}

func (w *world) bootstrap(n *node) error {
	timeout, _ := w.timeout()
	w.bootstrapCalls++
	var absent, down paxos.Addresses
	for _, peer := range w.nodes {
		if peer.server == nil {
			down = down.With(peer.id)
		}
	}
	if w.cluster == 1 && w.ballot == paxos.NullBallot && (down.Len() > 1 || w.random.IntN(2) == 0) {
		for _, id := range down.List() {
			if w.node(id).disk.synced.Slot == 0 {
				absent = absent.With(id)
			}
		}
	}
	called := w.now
	err := n.call("Bootstrap", 2*timeout, func(ctx context.Context, m *member.Member) error {
		w.running.call.absent = absent
		err := m.Bootstrap(ctx, absent.List()...)
		if err == nil {
			w.checkReflected(ctx, m, "Joined", func(s member.Status) bool { return s.Joined })
		}
		return err
	})
	for _, id := range (down &^ absent).List() {
		if peer := w.node(id); err == nil && peer.server == nil && peer.downAt <= called {
			w.violate(propertyIdentity, "Bootstrap succeeds at %v, although %v cannot have responded", n.id, id)
		}
	}
	return err
}

// bootstrapAgain tries to bootstrap the cluster at a node that has lost its data directory, in
// either way. Options.Bootstrap would succeed if no other node responded for long enough.
func (w *world) bootstrapAgain(n *node) {
	n.listed = w.addressesOf(w.nodes) // a sole initial member that lists nobody else cannot know
	if w.random.IntN(2) == 0 {
		n.replaceDisk(joinCluster)
		if w.tryStart(n, never) && w.bootstrap(n) == nil {
			w.violate(propertyIdentity, "Bootstrap succeeds at %v, although the cluster exists", n.id)
		}
		return // the node is joining with this directory
	}
	n.replaceDisk(bootstrapCluster)
	if w.tryStart(n, time.Second); n.disk.synced.Slot != 0 {
		w.violate(propertyIdentity, "%v has bootstrapped a second cluster", n.id)
	}
}

// checkIdentity checks that all nodes belong to one cluster, and accuse no member of being foreign.
func (w *world) checkIdentity(n *node, status *member.Status) {
	if w.clusterID == "" {
		w.clusterID = status.ClusterID
	}
	if status.ClusterID != w.clusterID && (status.ClusterID != "" || status.SessionProtocol >= 2) {
		w.violate(propertyIdentity, "%v belongs to cluster %q, and another node to %s", n.id, status.ClusterID,
			w.clusterID)
	}
	if len(status.Foreign) > 0 && w.strangers == nil {
		w.violate(propertyIdentity, "%v rejects %v, although there is only one cluster", n.id, status.Foreign)
	}
}

// A stranger is a node with the options and the address of a member, but the data directory of a
// second cluster. It runs only while that member is down. Its own clients are not checked.
func (w *world) newStranger(of *node) *node {
	s := &node{w: w, id: of.id, foreign: true}
	s.disk = w.newStore(s)
	return s
}

// host returns what runs under a node ID: the stranger in its place, or the node.
func (w *world) host(id paxos.Address) *node {
	if id != 0 && int(id) <= len(w.strangers) && w.strangers[id-1].server != nil {
		return w.strangers[id-1]
	}
	return w.node(id)
}

// meetForeignCluster starts all nodes on empty directories, as if no volume were mounted. They
// bootstrap a second cluster, and then return to their own directories one by one. From then on, a
// node starts on its directory of that cluster for a while, as on a leftover volume.
func (w *world) meetForeignCluster(n *node, f Fault) {
	if w.OldFormat && w.cluster == 1 {
		return // until session protocol 2, the cluster has no ID
	}
	w.stats.Did[Foreign]++
	w.activeFaults++
	if w.strangers == nil {
		w.bootstrapStrangers()
		for _, i := range w.random.Perm(len(w.nodes)) {
			w.restoreNode(w.nodes[i])
			w.wait(w.upTo(f.For))
		}
	} else if int(n.id) <= len(w.strangers) {
		w.replaceNode(n)
		w.wait(f.For)
		w.restoreNode(n)
	}
	w.wait(1500 * time.Millisecond) // for their last frames, which an empty node would believe
	w.activeFaults--

	mixed := []disk.Files{n.disk.copy(), w.strangers[0].disk.copy()}
	_, err := salvageDisks(mixed, func() paxos.Machine { return w.newMachine(nil, w.newestBinary) }, w.LowLimits)
	if !n.disk.damaged && (err == nil || !strings.Contains(err.Error(), "different clusters")) {
		w.violate(propertyIdentity, "a salvage of two clusters does not tell them apart: %v", err)
	}
}

// bootstrapStrangers stops all nodes, and runs a second cluster, often until it is ahead of the
// first.
func (w *world) bootstrapStrangers() {
	goal := paxos.Slot(5)
	for _, n := range w.nodes[:w.initialMembers] {
		w.strangers = append(w.strangers, w.newStranger(n))
		if r := n.replica(); r != nil && r.Slot < 500 && w.random.IntN(2) == 0 {
			goal = max(goal, r.Slot+50)
		}
	}
	first := w.strangers[0]
	first.mode = bootstrapCluster
	for _, n := range w.nodes {
		w.replaceNode(n)
	}
	w.waitFor(func() bool { return !slices.ContainsFunc(w.strangers, func(s *node) bool { return !s.votes() }) })
	for first.disk.synced.Slot < goal {
		err := first.call("", w.Patience, func(ctx context.Context, m *member.Member) error {
			_, err := m.Invoke(ctx, "foreign")
			return err
		})
		if err != nil || first.replica().Slot > goal {
			w.wait(w.leaderTimeout()) // for the checkpoint
		}
	}
}

// replaceNode stops a node, and starts its stranger if it has one.
func (w *world) replaceNode(n *node) {
	n.held++
	n.crash(false)
	if int(n.id) <= len(w.strangers) {
		s := w.strangers[n.id-1]
		s.address, s.listed = n.address, w.addressesOf(w.nodes[:len(w.strangers)])
		s.start()
	}
}

// restoreNode undoes replaceNode, and checks that the stranger has kept its own data.
func (w *world) restoreNode(n *node) {
	if int(n.id) <= len(w.strangers) {
		s := w.strangers[n.id-1]
		s.crash(false)
		for _, v := range s.disk.synced.State.Voters {
			if v.Disk != 0 && (int(v.Address) > len(w.strangers) || v.Disk != w.strangers[v.Address-1].disk.id) {
				w.violate(propertyIdentity, "the data directory of a second cluster at %v was overwritten", n.id)
			}
		}
	}
	n.held--
	n.start()
}

// checkStranger checks a stranger after an iteration of its event loop: it follows no real node.
func (w *world) checkStranger(s *server) {
	if a := s.probe.Node().Acceptor; a != nil && a.BallotNum != paxos.NullBallot && !w.foreignBallots[a.BallotNum] &&
		a.BallotNum.Leader != s.node.id {
		w.violate(propertyIdentity, "%v of a second cluster has promised ballot %v of the first",
			s.node.id, a.BallotNum)
	}
}

// noteForeignFrame records the ballots with which strangers campaign.
func (w *world) noteForeignFrame(n *node, frame []byte) {
	inputs, _ := member.ReadFrame(n.id, frame)
	for i := range inputs {
		if p, ok := member.MessageOf(&inputs[i]).(paxos.Prepare); ok {
			w.foreignBallots[p.BallotNum] = true
		}
	}
}
