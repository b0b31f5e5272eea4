package plan

import (
	"slices"

	"multipaxos/fuzz/episode/steer"
	"multipaxos/impl/paxos"
	"multipaxos/impl/sim"
)

// This file plays a plan: it turns the seed of each episode into acts for the simulator.
//
// An ordinary episode picks a node, p.leader, and a group of nodes that can receive messages. It
// may inject a fault, and then lets p.leader campaign, serve clients or read. The messages that
// cannot arrive stay in flight, and may arrive late, in another episode. Start reading at play and
// playEpisode.

// A player is the sim.Scheduler that plays a plan. Its methods are the script of its Pilot, so an
// episode is a sequence of calls, and each call sees the effects of those before it.
type player struct {
	steer.Pilot
	steer.Dice // reseeded for each episode

	plan      Plan
	style     style
	leader    paxos.Address // the node that the episode is about; it need not lead
	network                 // which messages arrive; it has group, blocked, stepsLeft and untilFault
	adversary *adversary    // nil unless the plan is adversarial

	ends []End // the state after each episode so far
}

// play is the script of the whole run.
func (p *player) play() {
	for _, a := range p.plan.Cluster.Acts {
		p.Do(a)
	}
	// The second number of a seed gives the style, the episodes and the challenge a stream each.
	p.Reseed(uint64(p.plan.Style), 0)
	p.chooseStyle()
	p.leader = p.Nodes[0]
	if len(p.plan.Cluster.Acts) == 0 && !p.OneIn(8) {
		p.bootstrap()
	}
	playEpisode := p.playEpisode
	if p.plan.Split {
		playEpisode = p.playSplit // each episode is a partition
	}
	if p.plan.Challenge != 0 {
		p.chooseAdversary() // the episodes try to get a slot decided twice
		playEpisode = p.playAdversary
		if p.plan.Sequel {
			playEpisode = p.chooseSequel() // the same, with fewer assumptions about the protocol
		} else if p.plan.Turnover {
			playEpisode = p.playTurnover // the same, while the members change
		}
	}
	for i, seed := range p.plan.Episodes {
		if p.adversary != nil && p.adversary.decidedTwice {
			break
		}
		p.Reseed(uint64(seed), 1)
		// The first episode may go on with the messages that the cluster's acts left in flight.
		if i > 0 || p.OneIn(2) {
			p.markPendingLate()
		}
		playEpisode()
		if !p.plan.SkipEnds {
			p.ends = append(p.ends, p.end())
		}
	}
	if p.adversary != nil {
		p.Reseed(uint64(p.plan.Challenge), 2)
		p.markPendingLate()
		p.challenge() // the adversary's last episode
	}
	if p.plan.Brief {
		p.View.Stop() // skips the recovery, in which the cluster runs without faults
	}
}

func oneOf[T any](p *player, list ...T) T { return steer.OneOf(p.Dice, list...) }

func (p *player) shuffled(nodes []paxos.Address) []paxos.Address {
	nodes = slices.Clone(nodes)
	p.Random.Shuffle(len(nodes), func(i, j int) { nodes[i], nodes[j] = nodes[j], nodes[i] })
	return nodes
}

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
		election: oneOf(p, 30, 50, 75), fault: oneOf(p, 15, 50, 80), partial: oneOf(p, 0, 20, 40, 65),
		blocked: oneOf(p, 0, 15, 40), late: oneOf(p, 0, 30, 50, 80), informed: oneOf(p, 5, 25, 70),
		noCatchUp: oneOf(p, 0, 30, 70), faults: p.chooseFaults(),
	}
}

// end returns the state of the run after an episode.
func (p *player) end() End {
	return End{Event: p.View.Events(), Acts: p.Acts, Slots: p.slotStates(), Unpromised: p.leadsUnpromised()}
}

// EndOf returns the state of a run that another Scheduler steers. Its Acts are 0.
func EndOf(v sim.View) End {
	observer := player{View: v, Nodes: v.Members()}
	return observer.end()
}

// playEpisode plays one episode of an ordinary plan.
func (p *player) playEpisode() {
	p.RestartAll()
	read := p.plan.Cluster.Reads && p.OneIn(3)
	election := !read && p.Chance(p.style.election)
	switch {
	case read:
		p.leader = p.chooseReader()
	case p.OneIn(6):
		p.leader = oneOf(p, p.Nodes...)
	case election:
		p.leader = p.chooseCandidate()
	default:
		p.leader = p.chooseLeader()
	}
	p.untilFault = 0
	if p.Chance(p.style.fault) {
		p.injectFault()
	}
	if p.Chance(p.style.fault / 2) {
		p.untilFault = 1 + p.Random.IntN(16) // a fault strikes after this many deliveries
	}
	if !read && !election && p.OneIn(6) {
		p.catchUp()
		return
	}
	p.connect(p.chooseGroup())
	if read {
		p.read()
		return
	}
	if election {
		p.elect()
		if p.OneIn(4) {
			p.connect(p.chooseGroup())
		}
	} else if p.OneIn(2) {
		p.retransmit()
	}
	if !p.OneIn(8) && !(election && p.OneIn(4)) {
		p.serve()
	}
	p.deliverAll()
	if p.OneIn(8) {
		p.idle()
	}
}

// bootstrap forms the cluster without faults. The joiners, which are the nodes that are not members
// from the start, may have to wait for a later episode.
func (p *player) bootstrap() {
	members := p.Nodes
	if p.OneIn(2) {
		members = members[:len(members)-p.plan.Cluster.Joiners]
	}
	p.settle(paxos.AddressesOf(members...))
}

// elect lets p.leader campaign.
func (p *player) elect() {
	if p.OneIn(4) {
		p.call(p.leader, false) // this write competes with the votes that the election reports
	}
	p.campaign()
}

// campaign runs phase 1 at p.leader. It tries again if it learns of a higher ballot.
func (p *player) campaign() {
	if l := p.LeaderRole(p.leader); l != nil && l.Scout != nil {
		p.retransmit()
	}
	for range 3 {
		if l := p.LeaderRole(p.leader); l == nil || l.Leads() || l.Scout != nil || p.stepsLeft <= 0 {
			return
		}
		p.Do(sim.Act{Kind: sim.Campaign, Which: uint8(p.leader - 1)})
		p.deliverAll()
	}
}

// retransmit lets the Scout or the Commanders of p.leader send again.
func (p *player) retransmit() {
	l := p.LeaderRole(p.leader)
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
		p.fireTimer(func(t sim.Pending) bool { return t.Node == p.leader && t.Timer.Role == role })
	}
	p.deliverAll()
}

// serve lets clients call, most of them at p.leader.
func (p *player) serve() {
	for range oneOf(p, 1, 1, 1, 1, 2, 2, 3) {
		at := p.leader
		if p.OneIn(5) {
			at = oneOf(p, p.Nodes...)
			p.group = p.group.With(at)
			p.blocked[steer.Decision] = p.blocked[steer.Decision] & steer.AllBut(at)
		}
		p.call(at, p.OneIn(8))
		if p.OneIn(2) {
			p.deliverAll()
		}
	}
}

// read lets a client read at p.leader. The responses may be left for a later read.
func (p *player) read() {
	if p.OneIn(4) {
		// Told is the response of another node to a read.
		p.blocked[steer.Told] = steer.Everyone
	}
	p.call(p.leader, true)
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
		p.lateFirst = 1
	}
	for timers := 0; timers < 24 && p.stepsLeft > 0; timers++ {
		if l := p.LeaderRole(p.leader); l != nil && !l.Leads() && l.Scout == nil && timers%4 == 0 {
			p.Do(sim.Act{Kind: sim.Campaign, Which: uint8(p.leader - 1)})
		}
		p.deliverAll()
		lagging := p.Lagging(p.leader) & group
		if p.adversary != nil {
			lagging &^= p.adversary.ignorant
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

// call makes a client of the node call. If the node has both a client that reads and one that
// writes (see episode.Calls), read selects between them. If all suitable clients are waiting for a
// response, one of them retries, or gives up and calls again.
func (p *player) call(node paxos.Address, read bool) {
	s, waiting := &p.plan.Cluster, p.View.Waiting()
	hasReader := s.Reads && s.Clients >= s.Nodes+int(node)
	isWanted := func(e sim.Pending) bool {
		return e.Kind == sim.ClientTurn && e.Node == node && (!hasReader || read == (e.Client >= s.Nodes))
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
