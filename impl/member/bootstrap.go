package member

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"multipaxos/impl/paxos"
)

// ErrNoResponse means that Bootstrap has done nothing, because some nodes did not respond.
var ErrNoResponse = errors.New("cannot bootstrap before all configured nodes have responded")

// Bootstrap creates the cluster. Start all nodes with Options.Join, and call it once, at one of the
// initial members. It returns when the cluster is durable at this member.
//
// Bootstrap first asks every node in Options.Members, and any other from which it has heard. It
// fails with ErrClusterExists if one of them belongs to a cluster or has begun to restore a backup,
// and with ErrNoResponse if one is silent for four seconds, or for ten leader timeouts if that is
// longer. List the nodes that are known not to run yet as absent. A majority of the initial members
// must run. After an error the member keeps running, and joins a cluster if there is one.
func (m *Member) Bootstrap(ctx context.Context, absent ...paxos.Address) error {
	r := &bootstrapRequest{}
	for _, a := range absent {
		if a == 0 || a > paxos.MaxAddress {
			return fmt.Errorf("%w: %v is not a valid node ID", ErrNoMember, a)
		}
		r.absent = r.absent.With(a)
	}
	return request(ctx, m, r, &r.done, m.core.requestBootstrap, m.core.bootstrapper.cancel, ErrUnknown)
}

// bootstrapper decides when an empty node may bootstrap the cluster.
//
// Invariants:
//   - The node has the role of a joining node until the moment at which it bootstraps. The core
//     then starts the Seed and gives it a majority of Joins in one turn, so no Seed is ever left
//     waiting.
//   - A node counts as empty only if it has said so after the attempt began. A delayed Join of a
//     data directory that has since joined a cluster is never used, unless an earlier release sent
//     it.
//   - Of two nodes that try at the same time and hear each other, the higher one gives up.
type bootstrapper struct {
	*nodeContext
	roster     *roster
	initial    paxos.Addresses
	configured paxos.Addresses

	joins   [paxos.MaxAddress + 1]paxos.DiskID // the latest Join of each node
	attempt *bootstrapRequest                  // nil if there is none
	awaited *bootstrapRequest                  // has succeeded, and waits for the fsync
}

// A bootstrapRequest is an attempt to bootstrap the cluster.
type bootstrapRequest struct {
	absent paxos.Addresses
	done   func(err error)
	// atStart is set for Options.Bootstrap, which waits for a majority without a limit, but goes on
	// without the other nodes after the timeout.
	atStart   bool
	hasBackup bool

	since time.Time // when the wait began that the timeout limits
	empty [paxos.MaxAddress + 1]paxos.DiskID
}

// timeout is how long the attempt waits for silent nodes. The leader timeout says how slowly a node
// may respond, but not how slowly it connects.
func (b *bootstrapper) timeout(silent paxos.Addresses) time.Duration {
	const connectTimeout = 4 * time.Second
	mayRespond := func(a paxos.Address) bool { return !b.roster.isDisconnected(a) }
	if b.attempt.atStart && !slices.ContainsFunc(silent.List(), mayRespond) {
		return connectTimeout
	}
	return max(b.scaled(10*paxos.LeaderTimeout), connectTimeout)
}

// begin starts an attempt. belongs says that this node has, or is receiving, a cluster's state.
func (b *bootstrapper) begin(r *bootstrapRequest, belongs bool) {
	switch {
	case belongs:
		r.done(alreadyBelongs(b.self))
	case !b.initial.Has(b.self):
		r.done(fmt.Errorf("%w: %v is not one of the initial members %v", ErrNoMember, b.self, b.initial))
	case b.attempt != nil:
		r.done(fmt.Errorf("%w: %v is already trying to bootstrap it", ErrClusterExists, b.self))
	default:
		b.attempt, r.since = r, b.now
		b.roster.renewNonce()
	}
}

func alreadyBelongs(a paxos.Address) error {
	return fmt.Errorf("%w: %v already belongs to this cluster; a node that lost its data must join it",
		ErrClusterExists, a)
}

func restoreInTheWay(a paxos.Address) error {
	return fmt.Errorf("%w: %w", ErrClusterExists, unfinishedRestore(a))
}

func (b *bootstrapper) cancel(r *bootstrapRequest) {
	if b.attempt == r {
		b.attempt = nil
	}
}

func (b *bootstrapper) isTrying() bool { return b.attempt != nil }

func (b *bootstrapper) giveUp(err error) {
	b.attempt.done(err)
	b.attempt = nil
}

// observe is called with each input from a peer while the node is empty.
func (b *bootstrapper) observe(in *input) {
	join, isJoin := in.message.(paxos.Join)
	if isJoin {
		b.joins[in.from] = join.Disk
	}

	r := b.attempt
	hasState := !isJoin && (in.message != nil || welcomeIn(in) != nil)
	switch {
	case r == nil:
	case in.stamp.belongs(), in.stamp.kind == unstamped && hasState:
		b.giveUp(alreadyBelongs(in.from))
	case isJoin && in.stamp.kind == unstamped: // an earlier release gives no other response
		r.empty[in.from] = join.Disk
	case isJoin && r.empty[in.from] != join.Disk:
		b.roster.greetNow(in.from)
	}
}

// handleGreeting takes the greeting of an empty node. fresh says that it responds to this attempt.
func (b *bootstrapper) handleGreeting(from paxos.Address, g *greeting, fresh bool) {
	switch {
	case b.attempt == nil:
	case g.has(greetsBootstrapping) && from < b.self:
		b.giveUp(fmt.Errorf("%w: %v is bootstrapping it too", ErrClusterExists, from))
	case fresh && g.has(greetsRestoring) && !b.attempt.hasBackup:
		b.giveUp(restoreInTheWay(from))
	case fresh:
		b.attempt.empty[from] = g.disk
	}
}

// tick returns the attempt if the cluster is to be bootstrapped now, and the Joins for the Seed.
func (b *bootstrapper) tick() (r *bootstrapRequest, joins paxos.Voters) {
	r = b.attempt
	if r == nil {
		return nil, nil
	}

	// The options may predate a node that has joined since, and that still greets this one.
	var silent paxos.Addresses
	for _, a := range (b.configured | b.initial | b.roster.heard).List() {
		switch {
		case a == b.self:
		case r.empty[a] == 0:
			silent = silent.With(a)
		case b.initial.Has(a) && b.joins[a] == r.empty[a]:
			joins = append(joins, paxos.Voter{Address: a, Disk: b.joins[a]})
		}
	}

	hasMajority := 2*(len(joins)+1) > b.initial.Len()
	if r.atStart && !hasMajority {
		r.since = b.now
	}
	overdue := b.now.Sub(r.since) > b.timeout(silent)
	switch {
	case hasMajority && silent&^r.absent == 0:
	case !overdue:
		return nil, nil
	case r.atStart:
		b.log.Warn("bootstrapping although some configured nodes do not respond", "nodes", silent.String())
	case silent&^r.absent != 0:
		b.giveUp(fmt.Errorf("%w: no response from %v; start them, or name them as absent if they have never run",
			ErrNoResponse, silent&^r.absent))
		return nil, nil
	default:
		b.giveUp(fmt.Errorf("%w: no majority of the initial members %v has asked to join", ErrNoResponse, b.initial))
		return nil, nil
	}
	b.attempt, b.awaited = nil, r
	return r, joins
}

// handleSynced is called when the writes of a turn are durable.
func (b *bootstrapper) handleSynced() {
	if b.awaited != nil {
		b.awaited.done(nil)
		b.awaited = nil
	}
}
