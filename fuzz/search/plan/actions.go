package plan

import (
	"slices"

	"multipaxos/fuzz/episode/steer"
	"multipaxos/impl/paxos"
	"multipaxos/impl/sim"
)

// This file has the actions of which the episodes of a plan consist: an election, clients' calls,
// and time passing. Most are methods of an exchange, a period in which one node acts (x.actor), and
// only a group of nodes receives messages. Each action delivers the messages that follow from it,
// as far as the exchange admits them and has steps left.

// campaign runs phase 1 at the actor. It tries again if it learns of a higher ballot.
func (x *exchange) campaign() {
	if l := x.LeaderRole(x.actor); l != nil && l.Scout != nil {
		x.retransmit()
	}
	for range 3 {
		if l := x.LeaderRole(x.actor); l == nil || l.Leads() || l.Scout != nil || x.stepsLeft <= 0 {
			return
		}
		x.Do(sim.Act{Kind: sim.Campaign, Which: uint8(x.actor - 1)})
		x.deliverAll()
	}
}

// retransmit lets the Scout or the Commanders of the actor send again.
func (x *exchange) retransmit() {
	l := x.LeaderRole(x.actor)
	if l == nil {
		return
	}
	var roles []paxos.RoleID
	if l.Scout != nil {
		roles = append(roles, l.Scout.ID())
	}
	for _, c := range l.Commanders.All() {
		roles = append(roles, c.ID())
	}
	for _, role := range roles {
		x.fireTimer(func(t sim.Pending) bool { return t.Node == x.actor && t.Timer.Role == role })
	}
	x.deliverAll()
}

// read lets a client read at the actor. The responses may be left for a later read.
func (x *exchange) read() {
	if x.OneIn(4) {
		// Told is the response of another node to a read.
		x.block(steer.Told, steer.Everyone)
	}
	x.callRead(x.actor)
	x.deliverAll()
	if x.OneIn(4) {
		x.idle()
	}
}

// idle lets a few timers of the group fire: retransmissions, heartbeats and failure detection.
func (x *exchange) idle() {
	for range x.oneOf(1, 2, 4, 12) {
		x.fireTimer(func(t sim.Pending) bool { return x.group.Has(t.Node) && !x.OneIn(4) })
		x.deliverAll()
	}
}

// fire fires a timer of a node, and delivers the messages that follow.
func (x *exchange) fire(node paxos.Address, timer paxos.TimerKind) {
	x.fireTimer(func(t sim.Pending) bool { return t.Node == node && t.Timer.Kind == timer })
	x.deliverAll()
}

// catchUp gives a group the time to bring its nodes up to date, and to admit new disks.
func (p *player) catchUp(leader paxos.Address) {
	group := steer.Everyone
	if p.OneIn(3) {
		group = p.chooseGroup(leader)
	}
	p.settle(leader, group)
}

// settle elects a leader, delivers all new messages within a group, and fires timers, until none of
// the group's nodes lags or it seems stuck.
func (p *player) settle(leader paxos.Address, group paxos.Addresses) {
	x := p.begin(exchange{actor: leader, group: group, stepsLeft: p.oneOf(250, 250, 250, 40)})
	if p.View.Slots() == 0 { // the cluster has yet to form, so late messages arrive too
		x.stepsLeft = 250
		x.lateKinds = steer.AllKinds
		x.lateFirstChance = 1
	}
	for timers := 0; timers < 24 && x.stepsLeft > 0; timers++ {
		if l := p.LeaderRole(leader); l != nil && !l.Leads() && l.Scout == nil && timers%4 == 0 {
			p.Do(sim.Act{Kind: sim.Campaign, Which: uint8(leader - 1)})
		}
		x.deliverAll()
		lagging := p.Lagging(leader) & group
		if p.adversary != nil {
			lagging &^= p.adversary.hiddenFrom
		}
		if lagging == 0 {
			return
		}
		if timers%3 == 2 {
			lagging = group // the leader may have to retransmit, or to tell others that they lag
		}
		x.fireTimer(func(t sim.Pending) bool {
			return lagging.Has(t.Node) && t.Timer.Kind != paxos.CheckpointTimeout && t.Timer.Kind != paxos.FollowTimeout
		})
	}
}

func (p *player) callWrite(node paxos.Address) { p.call(node, false) }
func (p *player) callRead(node paxos.Address)  { p.call(node, true) }

// call makes a client of the node call. If the node has both a client that reads and one that
// writes (see episode.Calls), read selects between them. If all suitable clients are waiting for a
// response, one of them retries, or gives up and calls again.
func (p *player) call(node paxos.Address, read bool) {
	cluster, waiting := &p.plan.Cluster, p.View.Waiting()
	hasReader := cluster.Reads && cluster.Clients >= cluster.Nodes+int(node)
	isWanted := func(e sim.Pending) bool {
		return e.Kind == sim.ClientTurn && e.Node == node && (!hasReader || read == (e.Client >= cluster.Nodes))
	}
	isIdle := func(e sim.Pending) bool { return isWanted(e) && !slices.Contains(waiting, e.Client) }
	if p.Trigger(isIdle) {
		return
	}
	rank, found := p.Find(isWanted)
	if !found {
		return
	}
	which := uint8(slices.Index(waiting, p.View.Pending(rank).Client))
	retries := p.OneIn(3)
	if a := p.adversary; a != nil {
		// Only readers give up. A retried read still counts from its first call, so a stale
		// response to it would be no violation.
		retries = !read || a.abandoned == maxAbandoned
		if !retries {
			a.abandoned++
		}
	}
	if retries {
		p.Do(sim.Act{Kind: sim.Retry, Which: which, How: uint8(node - 1)})
		return
	}
	p.Do(sim.Act{Kind: sim.Abandon, Which: which})
	waiting = p.View.Waiting()
	p.Trigger(isIdle)
}
