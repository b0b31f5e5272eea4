package steer

import (
	"multipaxos/impl/paxos"
	"multipaxos/impl/sim"
)

// This file has what a Pilot's script can ask about the nodes, and do to them.

// Everyone is the set of all nodes.
const Everyone = ^paxos.Addresses(0)

// AllBut returns the set of all nodes except one.
func AllBut(a paxos.Address) paxos.Addresses { return ^paxos.AddressesOf(a) }

// LeaderRole returns the Leader of a node, or nil if the node is down or not yet a voter.
func (p *Pilot) LeaderRole(a paxos.Address) *paxos.Leader {
	if n := p.View.Node(a); n != nil {
		return n.Leader
	}
	return nil
}

// MembersAt returns the members as far as a node knows, or all nodes if it knows none.
func (p *Pilot) MembersAt(a paxos.Address) paxos.Addresses {
	if n := p.View.Node(a); n != nil && n.Replica != nil {
		return n.Replica.Voters.Members(n.Replica.Slot)
	}
	return paxos.AddressesOf(p.Nodes...)
}

// Lagging returns the nodes that are not yet voters, and those of leader's members that have not
// executed a slot that another node has.
func (p *Pilot) Lagging(leader paxos.Address) (lagging paxos.Addresses) {
	for _, a := range p.Nodes {
		n := p.View.Node(a)
		if n == nil {
			continue
		}
		if n.Acceptor == nil || int(n.Replica.Slot) <= p.View.Slots() && p.MembersAt(leader).Has(a) {
			lagging = lagging.With(a)
		}
	}
	return lagging
}

// HasLostDisk reports whether a node runs on another disk than its first. The first disks have the
// lowest IDs, one for each node.
func (p *Pilot) HasLostDisk() bool {
	for _, a := range p.Nodes {
		if n := p.View.Node(a); n != nil && int(n.Disk) > len(p.Nodes) {
			return true
		}
	}
	return false
}

// RestartAll starts the nodes that are down. Afterwards all nodes run, so the Which of sim.Kill is
// a node's address minus 1.
func (p *Pilot) RestartAll() {
	for p.Trigger(func(e sim.Pending) bool { return e.Kind == sim.Restarting }) {
	}
}

// EraseDisk restarts a node on an empty disk, if the cluster survives the loss of the node's disk.
// It reports whether that is so.
func (p *Pilot) EraseDisk(node paxos.Address) bool {
	if !p.View.Spared(node) {
		return false
	}
	wipe := sim.Act{Kind: sim.Wipe} // it counts only the nodes whose disks can be spared
	for _, earlier := range p.Nodes[:node-1] {
		if p.View.Spared(earlier) {
			wipe.Which++
		}
	}
	p.Do(wipe)
	p.RestartAll()
	return true
}
