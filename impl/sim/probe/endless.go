package probe

import (
	"slices"
	"time"

	"multipaxos/impl/paxos"
)

// This file draws the plans of probes that aim at elections. A probe checks that a call ends while
// faults stay. Its plan has some opening stages, then the last faults, and then the call, after
// p.waitingStages more stages. In an ordinary plan, the faults no longer change once the call is
// made. These plans add what makes an election hard: a minority that flaps, which means that it
// fails and returns without end, an outage that outlasts every timeout, and a caller that stays a
// learner. They also test a plain failover, in which nodes of an idle cluster just stop. The
// methods that take a Stage fill in one stage; see Planner.

// NewEndlessPlanner returns a Planner that draws the plans that aim at elections. It is separate
// from NewPlanner, whose seeds must keep their plans for the saved inputs of the fuzzer. reads says
// whether the cluster serves quorum reads. Most plans keep the opening of NewPlanner, and end with
// flaps.
func NewEndlessPlanner(seed uint64, reads bool) *Planner {
	p := NewPlanner(seed, reads)
	p.wantsLearner, p.lastFaults = p.oneIn(3), p.drawFlaps
	switch p.random.IntN(12) {
	case 0: // a long outage
		p.opening = oneOf(p, [][]func(Cluster, *Stage){{p.calm, p.outage}, {p.calm, p.outage, p.outage}}...)
		p.hasWriters, p.lastFaults = false, oneOf(p, p.stopMinority, p.stopMinority, p.drawFlaps, p.drawLastFaults)
	case 1, 2: // a plain failover
		p.opening = []func(Cluster, *Stage){p.calm, p.rest}
		p.hasWriters, p.waitingStages, p.lastFaults = false, 0, p.stopMinority
		p.delay = oneOf(p, BoundedDelay/10, p.delay)
	case 3: // nodes stop after any opening
		p.lastFaults = p.stopMinority
	case 4: // a call at a learner, under the ordinary faults
		p.wantsLearner, p.lastFaults = true, p.drawLastFaults
	}
	return p
}

// drawLearner returns a running node that has no vote, or 0.
func (p *Planner) drawLearner(c Cluster) paxos.NodeID {
	learners := slices.DeleteFunc(c.running().List(), func(a paxos.NodeID) bool { return c[a].Acceptor != nil })
	if len(learners) == 0 {
		return 0
	}
	return oneOf(p, learners...)
}

// rest lets the cluster become idle.
func (p *Planner) rest(_ Cluster, s *Stage) {
	s.Delay, s.For = min(s.Delay, BoundedDelay), 2*timeout+p.upTo(timeout)
}

// outage cuts all links for long, so that counters and timeouts grow as far as they can.
func (p *Planner) outage(c Cluster, s *Stage) {
	for _, a := range c.all().List() {
		s.cut(a, c.all(), 0) // all links from a
	}
	p.drawEvents(c, s)
	s.For = maxLength - p.upTo(maxLength/2)
}

// stopMinority stops all nodes but a bare majority. The order of candidates and of ballots goes by
// the nodes' IDs, so it often stops the nodes with the lowest IDs, or those with the highest.
func (p *Planner) stopMinority(c Cluster, s *Stage) {
	p.spared = p.drawMajority(c)
	if order := c.running().List(); p.oneIn(2) {
		if p.oneIn(2) {
			slices.Reverse(order)
		}
		p.spared = p.majorityWithout(c, order)
	}
	s.Down = c.all() &^ p.spared
}

// drawFlaps spares a bare majority, which stays connected. Most other nodes flap, and some also
// lose links for good.
func (p *Planner) drawFlaps(c Cluster, s *Stage) {
	p.spared = p.drawMajority(c)
	for _, a := range (c.all() &^ p.spared).List() {
		if p.oneIn(6) {
			p.breakNode(p.drawBreakage(), c, s, a)
		}
		if !s.Down.Has(a) {
			kind := oneOf(p, Down, oneOf(p, flapKinds...), oneOf(p, flapKinds...))
			s.Flaps = append(s.Flaps, Flap{Node: a, Kind: kind, Off: p.drawFlapTime(s), On: p.drawFlapTime(s)})
		}
	}
	if len(s.Flaps) > 0 && p.oneIn(4) { // its clients make it act as soon as it returns
		s.Writer = oneOf(p, s.Flaps...).Node
	}
}

// drawFlapTime returns how long a flapping node is broken, or works: about as long as a few
// messages take, or as one of the protocol's timers.
func (p *Planner) drawFlapTime(s *Stage) time.Duration {
	d := oneOf(p, 2*s.Delay, 4*s.Delay, rankDelay, tick, tick, timeout/2, timeout, routeTimeout, longestTrial)
	return max(minFlapTime, (d/2 + p.upTo(d)).Truncate(time.Millisecond))
}
