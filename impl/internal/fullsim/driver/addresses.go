package driver

import (
	"fmt"
	"slices"
	"time"

	"multipaxos/impl/internal/fullsim/env"
	"multipaxos/impl/internal/fullsim/plan"
)

// listOnly gives a node a configuration with only itself and some contacts, until the end of the
// maintenance.
func (o *operator) listOnly(n *env.Node, contacts ...*env.Node) {
	n.Listed = env.AddressesOf(append(contacts, n))
	o.fewContacts = o.fewContacts.With(n.ID)
}

// listContacts configures a node that is about to join: with all nodes, or with one other member.
func (o *operator) listContacts(n *env.Node) {
	n.Listed = env.AddressesOf(o.world.Nodes)
	others := o.settledVoters()
	mayLoseContact := o.world.Hasty // an overlapping procedure may remove a sole contact
	if len(others) > 0 && !mayLoseContact && o.world.OneIn(2) {
		o.listOnly(n, pick(o.world, others...))
	}
}

func (o *operator) changeAddress(n *env.Node) {
	o.moves[n.ID]++
	n.Address = fmt.Sprint(n, ".", o.moves[n.ID])
}

// move restarts a node at another address. No other node's configuration changes. Its own has the
// current addresses of the others only if it cannot be expected to remember them.
func (o *operator) move(n *env.Node, d time.Duration) {
	if learners := o.world.Learners(); len(learners) > 0 && o.world.OneIn(3) {
		n = pick(o.world, learners...)
	}
	o.world.Stats.Did[plan.Move]++
	// Nobody else could tell the learners where a sole voter went, so it must list them.
	if !o.remembersVoters(n) || len(o.world.Voters(n)) == 0 {
		n.Listed = env.AddressesOf(o.world.Nodes)
	}

	n.Crash(true)
	o.changeAddress(n)
	n.Listed[n.ID] = n.Address
	n.InMaintenance = true
	o.check.Addresses.Restarting(n)
	o.takeDown(n, false, d)

	// It must receive frames at its new address.
	o.world.WaitFor(func() bool { return n.Up() && o.load.read(n, 0, o.world.Patience) == nil })
	// A learner that no voter lists must hear the news from the others before they move too.
	isUnaware := func(learner *env.Node) bool { return !learner.Up() || !learner.Server.CanDial(n) }
	o.world.WaitFor(func() bool { return n.Learner || !slices.ContainsFunc(o.world.Learners(), isUnaware) })
}

// remembersVoters reports whether a node would know where all voters are after a power failure.
func (o *operator) remembersVoters(n *env.Node) bool {
	s := n.Server
	hasSavedAll := n.Up() && s.BetweenTurns && !s.MayStop && !n.Disk.Damaged
	return hasSavedAll && !slices.ContainsFunc(o.world.Voters(n), func(peer *env.Node) bool {
		// The echo of an old greeting would replace the peer's new address, and it could not
		// correct that.
		if o.world.Echo && o.moves[peer.ID] > 0 {
			return true
		}
		if learned := s.Learned[peer.ID]; learned != "" {
			return learned != peer.Address
		}
		return n.Listed[peer.ID] != peer.Address || s.Configured[peer.ID] != peer.Address
	})
}
