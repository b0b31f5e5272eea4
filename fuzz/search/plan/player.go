package plan

import (
	"slices"

	"multipaxos/fuzz/episode/steer"
	"multipaxos/impl/paxos"
)

// This file plays a plan: it turns the seed of each episode into acts for the simulator. Start
// reading at play.

// A player is the sim.Scheduler that plays a plan. Its methods are the script of its Pilot, so an
// episode is a sequence of calls, and each call sees the effects of those before it.
type player struct {
	steer.Pilot
	steer.Dice // reseeded for each episode

	plan      Plan
	style     style      // how often things happen in this run
	adversary *adversary // nil unless the plan is adversarial
	ends      []End      // the state after each episode so far

	// last is the latest period in which messages were delivered. Faults and the next episode
	// choose their nodes by those that were active in it.
	last *exchange

	lastLateID        uint64          // pending events up to this ID are late: from an earlier exchange
	copies            map[uint64]bool // the messages that were duplicated; their copies are late, too
	deliveriesToFault int             // counts down with each delivery; a fault strikes when it reaches 0
}

// never is the deliveriesToFault of an episode in which no fault strikes between deliveries.
const never = 0

// The parts of a plan draw from different streams of the dice, in case their seeds are equal.
const styleStream, episodeStream, challengeStream = 0, 1, 2

// play is the script of the whole run.
func (p *player) play() {
	for _, a := range p.plan.Cluster.Acts {
		p.Do(a)
	}
	p.Reseed(uint64(p.plan.Style), styleStream)
	p.chooseStyle()
	p.begin(exchange{actor: p.Nodes[0]})
	if len(p.plan.Cluster.Acts) == 0 && !p.OneIn(8) {
		p.bootstrap()
	}
	playEpisode := p.chooseEpisodes()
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
			end := inspector{p.View, p.decision}.end()
			end.Acts = p.Acts
			p.ends = append(p.ends, end)
		}
	}
	if p.adversary != nil {
		p.Reseed(uint64(p.plan.Challenge), challengeStream)
		p.markPendingLate()
		p.adversary.challenge() // the adversary's last episode
	}
	if p.plan.SkipRecovery {
		p.View.Stop() // skips the recovery, in which the cluster runs without faults
	}
}

// chooseEpisodes returns the function that plays each episode of the plan.
func (p *player) chooseEpisodes() func() {
	if p.plan.IsAdversarial() {
		p.adversary = p.newAdversary()
	}
	switch {
	case p.adversary == nil && p.plan.Split:
		return p.playSplit // each episode is a partition
	case p.adversary == nil:
		return p.playOrdinary
	case p.plan.Sequel:
		return p.adversary.chooseSequel() // with few assumptions about the protocol
	case p.plan.Turnover:
		return p.adversary.playTurnover // while the members change
	}
	return p.adversary.playEpisode
}

// oneOf returns a random element of a list. Repeat an element to make it more likely.
func (p *player) oneOf[T any](list ...T) T { return steer.OneOf(p.Dice, list...) }

func (p *player) shuffled(nodes []paxos.Address) []paxos.Address {
	nodes = slices.Clone(nodes)
	p.Random.Shuffle(len(nodes), func(i, j int) { nodes[i], nodes[j] = nodes[j], nodes[i] })
	return nodes
}

// bootstrap forms the cluster without faults. The joiners, which are the nodes that are not members
// from the start, may have to wait for a later episode.
func (p *player) bootstrap() {
	members := p.Nodes
	if p.OneIn(2) {
		members = members[:len(members)-p.plan.Cluster.Joiners]
	}
	p.settle(p.Nodes[0], paxos.AddressesOf(members...))
}
