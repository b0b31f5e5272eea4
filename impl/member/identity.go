package member

import (
	"fmt"
	"slices"
	"time"

	"multipaxos/impl/batch"
	"multipaxos/impl/paxos"
)

// This file keeps clusters apart that have the same name and members, but different bootstraps.
//
// Invariants:
//   - A node's cluster ID derives from the session seed in its replicated state. It is therefore in
//     every checkpoint, under that checksum, and no crash can separate it from the data.
//   - Every frame carries the sender's stamp, and nothing in it is handled before admit has seen
//     it. A check of connections would not do: a node joins a cluster while it is connected.
//   - An empty node commits itself to the first cluster that sends it state, until it restarts. It
//     never holds decisions of one cluster and a snapshot of another.

// A clusterID identifies one bootstrap. Zero means unknown.
type clusterID uint64

func clusterIDOf(seed uint64) clusterID { return clusterID(max(hash64("cluster %d", seed), 1)) }

func (id clusterID) String() string {
	if id == 0 {
		return ""
	}
	return fmt.Sprintf("%016x", uint64(id))
}

// A stamp says to which cluster the sender of a frame belongs.
type stamp struct {
	kind   stampKind
	config paxos.ConfigID
	value  uint64
}

type stampKind byte

const (
	unstamped      stampKind = iota // the sender runs an earlier release
	stampEmpty                      // it belongs to no cluster yet
	stampWithID                     // value is its clusterID
	stampWithoutID                  // it has session protocol 1; value is its disk if that had a vote, or 0
)

// belongs reports whether the sender is known to belong to some cluster.
func (s stamp) belongs() bool { return s.kind == stampWithID || s.kind == stampWithoutID }

// ForeignPeer is a node that this member rejects, because it belongs to another cluster.
type ForeignPeer struct {
	Node   paxos.Address `json:"node"`
	Reason string        `json:"reason"`
}

// identityGuard knows to which cluster this node belongs, and rejects the frames of all others.
type identityGuard struct {
	*nodeContext
	outbox *outbox

	own        stamp
	id         string // own.value as text, if that is a clusterID
	inState    bool   // the ID is that of the local state, and not only of a peer that sends state
	generation uint64 // see seed.go
	rejected   []rejectedPeer
}

type rejectedPeer struct {
	ForeignPeer
	at time.Time
}

// foreignTimeout is how long the status lists a foreign node after its last frame.
const foreignTimeout = 3 * greetingInterval

func newIdentityGuard(ctx *nodeContext, o *outbox, config paxos.ConfigID) *identityGuard {
	g := &identityGuard{nodeContext: ctx, outbox: o, own: stamp{config: config}}
	g.setStamp(stampEmpty, 0)
	return g
}

func (g *identityGuard) setStamp(kind stampKind, value uint64) {
	g.own.kind, g.own.value = kind, value
	g.outbox.stamp = appendStamp(nil, g.own)
	if kind == stampWithID {
		g.id = clusterID(value).String()
	}
}

// storedClusterID returns the ID in the state of a machine, which may be nil.
func storedClusterID(machine *batch.Machine) clusterID {
	if machine != nil {
		if seed, ok := machine.SessionSeed(); ok {
			return clusterIDOf(seed)
		}
	}
	return 0
}

// observeState is called whenever the node's state may have changed. machine may be nil.
func (g *identityGuard) observeState(node *paxos.Node, machine *batch.Machine) {
	if g.inState || node.Replica == nil {
		return
	}
	if id := storedClusterID(machine); id != 0 {
		g.inState = true
		g.generation = generationOf(machine)
		g.setStamp(stampWithID, uint64(id))
		g.log.Info("the node belongs to a cluster", "cluster_id", g.id)
	} else if g.own.kind == stampEmpty && node.Acceptor != nil {
		g.setStamp(stampWithoutID, uint64(node.Disk))
	} else if g.own.kind == stampEmpty {
		g.setStamp(stampWithoutID, 0)
	}
}

// belongs reports whether this node has, or is receiving, the state of a cluster.
func (g *identityGuard) belongs() bool { return g.own.belongs() }

// admit reports whether a peer's input may be handled. r is nil until the node has joined.
func (g *identityGuard) admit(in *input, r *paxos.Replica) bool {
	if reason := g.mismatch(in, r); reason != "" {
		g.reject(in.from, reason)
		return false
	}
	sameCluster := in.stamp.kind == stampWithID && in.stamp == g.own
	if len(g.rejected) > 0 && (in.stamp.kind == stampEmpty || sameCluster) {
		g.rejected = slices.DeleteFunc(g.rejected, func(p rejectedPeer) bool { return p.Node == in.from })
	}
	return true
}

// commitTo makes an empty node belong to the cluster of a peer, if the peer's input carries state.
func (g *identityGuard) commitTo(in *input) {
	if g.belongs() {
		return
	}
	if _, isDecision := in.message.(paxos.Decision); !isDecision && welcomeIn(in) == nil {
		return
	}
	if in.stamp.kind == stampWithID {
		g.setStamp(stampWithID, in.stamp.value)
	} else {
		g.setStamp(stampWithoutID, 0)
	}
}

// mismatch returns why an input is known to come from another cluster, or "".
func (g *identityGuard) mismatch(in *input, r *paxos.Replica) string {
	switch s := in.stamp; {
	case s.kind != unstamped && s.config != g.own.config:
		return "it has another cluster name, other initial members or other protocol settings"
	case s.kind == stampWithID && g.own.kind == stampWithID && s.value != g.own.value:
		return otherCluster(clusterID(s.value).String(), g.id)
	case s.kind == stampWithoutID && g.inState && s.value != 0 &&
		r.Voters.Stage(in.from, paxos.DiskID(s.value), r.Slot) == paxos.StageLearner:
		// A member that has no ID yet is behind this one, which therefore knows of its vote.
		return "its data directory has a vote that this cluster never gave"
	}

	// This check needs no stamp, so it also covers the binaries and directories of earlier
	// releases.
	if w := welcomeIn(in); w != nil && r != nil && r.Slot < w.Slot && !descendsFrom(w.State.Voters, r.Voters) {
		return "its snapshot has another history of members"
	}
	return ""
}

func otherCluster(theirs, ours string) string {
	return fmt.Sprintf("it belongs to cluster %s, and this node to cluster %s", theirs, ours)
}

// welcomeIn returns the snapshot that an input holds or offers, or nil.
func welcomeIn(in *input) *paxos.Welcome {
	if _, ok := in.message.(paxos.Welcome); ok {
		w := in.message.(paxos.Welcome) // only now, because w is allocated
		return &w
	}
	if _, ok := in.event.(snapshotOffer); ok {
		w := in.event.(snapshotOffer).offer.Welcome
		return &w
	}
	return nil
}

// descendsFrom reports whether later can be a later membership history of the same cluster as
// earlier. A history only grows, and it starts with the random ID of the bootstrapping node's disk.
func descendsFrom(later, earlier paxos.Voters) bool {
	return !slices.ContainsFunc(earlier, func(v paxos.Voter) bool {
		return v.Disk != 0 && later.Stage(v.Address, v.Disk, v.From) == paxos.StageLearner
	})
}

func (g *identityGuard) reject(from paxos.Address, reason string) {
	peer := ForeignPeer{from, reason}
	i := slices.IndexFunc(g.rejected, func(p rejectedPeer) bool { return p.Node == from })
	if i < 0 {
		i = len(g.rejected)
		g.rejected = append(g.rejected, rejectedPeer{})
	}
	if last := g.rejected[i]; last.ForeignPeer != peer || !g.isRecent(last) {
		g.log.Error("rejecting a node of another cluster: check which of the two has the wrong data directory",
			"peer", from.String(), "reason", reason)
	}
	g.rejected[i] = rejectedPeer{peer, g.now}
}

func (g *identityGuard) isRecent(p rejectedPeer) bool {
	return g.now.Sub(p.at) < g.scaled(foreignTimeout)
}

func (g *identityGuard) fillStatus(s *Status) {
	s.ClusterID, s.Generation = g.id, g.generation
	for _, p := range g.rejected {
		if g.isRecent(p) {
			s.Foreign = append(s.Foreign, p.ForeignPeer)
		}
	}
}

// addRejections adds what only the transport knows, because no frame follows a rejected handshake.
func addRejections(s *Status) {
	for _, p := range s.Peers {
		listed := slices.ContainsFunc(s.Foreign, func(f ForeignPeer) bool { return f.Node == p.Address })
		if p.ForeignCluster != "" && !listed {
			reason := otherCluster(p.ForeignCluster, s.ClusterID)
			s.Foreign = append(slices.Clip(s.Foreign), ForeignPeer{p.Address, reason})
		}
	}
}
