package plan

import (
	"slices"

	"multipaxos/fuzz/episode/steer"
	"multipaxos/impl/paxos"
	"multipaxos/impl/sim"
)

// This file has the actions of which the episodes of a plan consist: an election, clients' calls,
// and time passing. Most happen at the node p.actor. deliverAll then delivers the messages that the
// episode lets through, until the episode has used up p.stepsLeft.

// elect lets p.actor campaign.
func (p *player) elect() {
	if p.OneIn(4) {
		p.callWrite(p.actor) // it competes with the votes that the election reports
	}
	p.campaign()
}

// campaign runs phase 1 at p.actor. It tries again if it learns of a higher ballot.
func (p *player) campaign() {
	if l := p.LeaderRole(p.actor); l != nil && l.Scout != nil {
		p.retransmit()
	}
	for range 3 {
		if l := p.LeaderRole(p.actor); l == nil || l.Leads() || l.Scout != nil || p.stepsLeft <= 0 {
			return
		}
		p.Do(sim.Act{Kind: sim.Campaign, Which: uint8(p.actor - 1)})
		p.deliverAll()
	}
}

// retransmit lets the Scout or the Commanders of p.actor send again.
func (p *player) retransmit() {
	l := p.LeaderRole(p.actor)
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
		p.fireTimer(func(t sim.Pending) bool { return t.Node == p.actor && t.Timer.Role == role })
	}
	p.deliverAll()
}

// serve lets clients call, most of them at p.actor.
func (p *player) serve() {
	for range oneOf(p, 1, 1, 1, 1, 2, 2, 3) {
		at := p.actor
		if p.OneIn(5) {
			at = oneOf(p, p.Nodes...)
			p.group = p.group.With(at)
			p.block(steer.Decision, p.blocked[steer.Decision]&steer.AllBut(at))
		}
		p.call(at, p.OneIn(8))
		if p.OneIn(2) {
			p.deliverAll()
		}
	}
}

// read lets a client read at p.actor. The responses may be left for a later read.
func (p *player) read() {
	if p.OneIn(4) {
		// Told is the response of another node to a read.
		p.block(steer.Told, steer.Everyone)
	}
	p.callRead(p.actor)
	p.deliverAll()
	if p.OneIn(4) {
		p.idle()
	}
}

// idle lets a few timers of the group fire: retransmissions, heartbeats and failure detection.
func (p *player) idle() {
	for range oneOf(p, 1, 2, 4, 12) {
		p.fireTimer(func(t sim.Pending) bool { return p.group.Has(t.Node) && !p.OneIn(4) })
		p.deliverAll()
	}
}

// catchUp gives a group the time to bring its nodes up to date, and to admit new disks.
func (p *player) catchUp() {
	group := steer.Everyone
	if p.OneIn(3) {
		group = p.chooseGroup()
	}
	p.settle(group)
}

// settle delivers all new messages within a group, and fires timers, until none of its nodes lags
// or it seems stuck.
func (p *player) settle(group paxos.Addresses) {
	p.links = links{group: group, stepsLeft: oneOf(p, 250, 250, 250, 40)}
	if p.View.Slots() == 0 { // the cluster has yet to form, so late messages arrive too
		p.stepsLeft = 250
		p.lateKinds = steer.AllKinds
		p.lateFirstChance = 1
	}
	for timers := 0; timers < 24 && p.stepsLeft > 0; timers++ {
		if l := p.LeaderRole(p.actor); l != nil && !l.Leads() && l.Scout == nil && timers%4 == 0 {
			p.Do(sim.Act{Kind: sim.Campaign, Which: uint8(p.actor - 1)})
		}
		p.deliverAll()
		lagging := p.Lagging(p.actor) & group
		if p.adversary != nil {
			lagging &^= p.adversary.hiddenFrom
		}
		if lagging == 0 {
			return
		}
		if timers%3 == 2 {
			lagging = group // the leader may have to retransmit, or to tell others that they lag
		}
		p.fireTimer(func(t sim.Pending) bool {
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
