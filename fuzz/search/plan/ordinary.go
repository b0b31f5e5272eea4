package plan

import (
	"multipaxos/fuzz/episode/steer"
	"multipaxos/impl/paxos"
)

// This file has the episodes of an ordinary plan, which aims at variety.
//
// An episode picks a node, the actor, and may inject a fault. It then begins an exchange, a period
// in which only a group of nodes receives messages, and lets the actor campaign, serve clients or
// read. The messages that cannot arrive stay in flight, and may arrive late, in another episode.

// A style says how often things happen in a run, in percent. A rare bug needs much of one thing and
// none of another, so each run draws its own (Groce et al., Swarm Testing, ISSTA 2012).
type style struct {
	election  int // an episode begins with an election
	fault     int // an episode begins with a fault
	partial   int // phase 2 does not complete
	blocked   int // one random kind of message does not arrive
	late      int // messages of earlier episodes arrive
	informed  int // followers learn what is decided
	noCatchUp int // a node that lags is not brought up to date

	faults []func() // the faults that the run may inject
}

func (p *player) chooseStyle() {
	p.style = style{
		election: p.oneOf(30, 50, 75), fault: p.oneOf(15, 50, 80), partial: p.oneOf(0, 20, 40, 65),
		blocked: p.oneOf(0, 15, 40), late: p.oneOf(0, 30, 50, 80), informed: p.oneOf(5, 25, 70),
		noCatchUp: p.oneOf(0, 30, 70), faults: p.chooseFaults(),
	}
}

// playOrdinary plays one episode of an ordinary plan.
func (p *player) playOrdinary() {
	p.RestartAll()
	read := p.plan.Cluster.Reads && p.OneIn(3)
	election := !read && p.Chance(p.style.election)
	var actor paxos.Address
	switch {
	case read:
		actor = p.chooseReader()
	case p.OneIn(6):
		actor = p.oneOf(p.Nodes...)
	case election:
		actor = p.chooseCandidate()
	default:
		actor = p.chooseLeader()
	}
	p.last.actor = actor // a fault may come before the new exchange
	p.deliveriesToFault = never
	if p.Chance(p.style.fault) {
		p.injectFault()
	}
	if p.Chance(p.style.fault / 2) {
		p.deliveriesToFault = 1 + p.Random.IntN(16)
	}
	if !read && !election && p.OneIn(6) {
		p.catchUp(actor)
		return
	}
	x := p.connect(actor, p.chooseGroup(actor))
	if read {
		x.read()
		return
	}
	if election {
		x.elect()
		if p.OneIn(4) {
			x = p.connect(actor, p.chooseGroup(actor))
		}
	} else if p.OneIn(2) {
		x.retransmit()
	}
	if !p.OneIn(8) && !(election && p.OneIn(4)) {
		x.serve()
	}
	x.deliverAll()
	if p.OneIn(8) {
		x.idle()
	}
}

// connect begins an exchange within a group, and draws which of its messages arrive.
func (p *player) connect(actor paxos.Address, group paxos.Addresses) *exchange {
	x := p.begin(exchange{
		actor: actor, group: group, lossy: p.OneIn(4), reorder: p.OneIn(3), duplicate: p.OneIn(8), stepsLeft: 100,
	})
	if p.OneIn(10) {
		x.stepsLeft = 1 + p.Random.IntN(12)
	}
	// Unless followers are informed, the next leader has only the votes to tell what was decided.
	if !p.Chance(p.style.informed) {
		x.block(steer.Decision, steer.AllBut(actor))
	}
	if p.Chance(p.style.noCatchUp) {
		x.block(steer.Decision, x.blocked[steer.Decision].With(actor))
		x.block(steer.Welcome, steer.Everyone)
	}
	if p.Chance(p.style.partial) {
		// This leaves votes that nobody has counted, and late messages for later episodes.
		self, others := paxos.AddressesOf(actor), steer.AllBut(actor)
		x.block(steer.Accept, p.oneOf(others, others, self, steer.Everyone, steer.Nobody))
		if x.blocked[steer.Accept] == steer.Nobody || p.OneIn(2) {
			x.block(steer.Accepted, steer.Everyone)
		}
	}
	if p.Chance(p.style.blocked) {
		k := p.oneOf(steer.Prepare, steer.Promise, steer.Promise, steer.Promise, steer.Accept,
			steer.Preempted, steer.Propose, steer.Active, steer.Ask, steer.Told, steer.Told)
		x.block(k, p.oneOf(steer.Everyone, paxos.Addresses(p.Random.Uint32())))
	}
	if p.Chance(p.style.late) {
		x.lateKinds = steer.Kinds(p.Random.Uint32())
		x.lateFirstChance = p.oneOf(0, 0.1, 0.3, 1)
		if !p.OneIn(4) {
			// A late Decision tends to end the disagreement that episodes have built up.
			x.lateKinds &^= steer.KindsOf(steer.Decision)
		}
	}
	return x
}

// elect lets the actor campaign.
func (x *exchange) elect() {
	if x.OneIn(4) {
		x.callWrite(x.actor) // it competes with the votes that the election reports
	}
	x.campaign()
}

// serve lets clients call, most of them at the actor.
func (x *exchange) serve() {
	for range x.oneOf(1, 1, 1, 1, 2, 2, 3) {
		at := x.actor
		if x.OneIn(5) {
			at = x.oneOf(x.Nodes...)
			x.group = x.group.With(at)
			x.block(steer.Decision, x.blocked[steer.Decision]&steer.AllBut(at))
		}
		x.call(at, x.OneIn(8))
		if x.OneIn(2) {
			x.deliverAll()
		}
	}
}
