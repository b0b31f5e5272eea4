package plan

import (
	"slices"

	"multipaxos/fuzz/episode/steer"
	"multipaxos/impl/paxos"
	"multipaxos/impl/sim"
)

// This file plays a plan: it turns the seed of each episode into acts for the simulator.
//
// An ordinary episode picks a node, p.actor, and a group of nodes that can receive messages. It
// may inject a fault, and then lets p.actor campaign, serve clients or read. The messages that
// cannot arrive stay in flight, and may arrive late, in another episode. Start reading at play and
// playEpisode.

// A player is the sim.Scheduler that plays a plan. Its methods are the script of its Pilot, so an
// episode is a sequence of calls, and each call sees the effects of those before it.
type player struct {
	steer.Pilot
	steer.Dice // reseeded for each episode

	plan      Plan
	style     style
	actor     paxos.Address // the node that campaigns, proposes or reads in this episode
	network                 // says which messages arrive
	adversary *adversary    // nil unless the plan is adversarial

	ends []End // the state after each episode so far
}

// The parts of a plan draw from different streams of the dice, in case their seeds are equal.
const styleStream, episodeStream, challengeStream = 0, 1, 2

// play is the script of the whole run.
func (p *player) play() {
	for _, a := range p.plan.Cluster.Acts {
		p.Do(a)
	}
	p.Reseed(uint64(p.plan.Style), styleStream)
	p.chooseStyle()
	p.actor = p.Nodes[0]
	if len(p.plan.Cluster.Acts) == 0 && !p.OneIn(8) {
		p.bootstrap()
	}
	playEpisode := p.playEpisode
	if p.plan.Split {
		playEpisode = p.playSplit // each episode is a partition
	}
	if p.plan.IsAdversarial() {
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
		p.Reseed(uint64(seed), episodeStream)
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
		p.Reseed(uint64(p.plan.Challenge), challengeStream)
		p.markPendingLate()
		p.challenge() // the adversary's last episode
	}
	if p.plan.SkipRecovery {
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
		p.actor = p.chooseReader()
	case p.OneIn(6):
		p.actor = oneOf(p, p.Nodes...)
	case election:
		p.actor = p.chooseCandidate()
	default:
		p.actor = p.chooseLeader()
	}
	p.deliveriesToFault = never
	if p.Chance(p.style.fault) {
		p.injectFault()
	}
	if p.Chance(p.style.fault / 2) {
		p.deliveriesToFault = 1 + p.Random.IntN(16)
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
