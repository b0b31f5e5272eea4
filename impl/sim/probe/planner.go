package probe

import (
	"cmp"
	"math/rand/v2"
	"slices"
	"time"

	"multipaxos/impl/paxos"
)

// A Planner draws the random Plan of a probe: some stages with faults, and then a call that must
// end. It draws one stage at a time while the probe runs, because a good fault depends on who leads
// and votes by then.
//
// A probe begins in a state that a scheduler has reached, by picking the events of a simulated run.
// A scheduler ignores the clock, so such a state seldom has a leader that all trust, or a timeout
// that is half over. The opening, a few stages at the start, lets such things develop. Then the
// last faults begin, which stay to the end. The call comes at once, or up to two stages later.
type Planner struct {
	Plan // the stages so far

	random        *rand.Rand
	opening       []func(Cluster, *Stage) // each function fills in one stage
	waitingStages int                     // stages between the opening and the one that calls
	delay         time.Duration           // the usual longest delay of a message
	hasWriters    bool                    // some clients write steadily in all stages
	reads         bool                    // the cluster serves quorum reads
	spared        paxos.Addresses         // the nodes that the current faults leave connected
	focus         paxos.NodeID            // the target of many calls and faults, so that they interact

	lastFaults   func(Cluster, *Stage) // draws the last faults
	wantsLearner bool                  // a learner should make the last call, if there is one
	learner      paxos.NodeID          // it makes the last call, unless it is 0
}

// NewPlanner returns the Planner of a seed. reads says whether the cluster serves quorum reads.
func NewPlanner(seed uint64, reads bool) *Planner {
	p := &Planner{random: rand.New(rand.NewPCG(seed, 0)), reads: reads}
	p.Seed, p.lastFaults = uint16(p.random.Uint32()), p.drawLastFaults
	p.delay, p.hasWriters, p.waitingStages = p.drawDelay(), p.oneIn(4), oneOf(p, 0, 0, 1, 1, 2)
	p.opening = oneOf(p, [][]func(Cluster, *Stage){
		{}, {}, {p.calm}, {p.calm}, {p.calm},
		{p.disturb}, {p.calm, p.disturb}, {p.disturb, p.disturb, p.disturb},
		{p.calm, p.isolate}, {p.calm, p.isolate, p.crash, p.restart},
	}...)
	return p
}

// Next adds a stage to the plan, and returns it.
func (p *Planner) Next(c Cluster) (s Stage, isLast bool) {
	i := len(p.Stages)
	s.Delay = p.delay
	if i == 0 {
		p.focus = p.anyNode(c)
		if p.wantsLearner {
			p.learner = p.drawLearner(c)
		}
	} else {
		s.Writer = p.previous().Writer
	}
	s.Learner = p.learner
	if p.hasWriters {
		if i == 0 || p.oneIn(8) {
			s.Writer = p.anyNode(c)
		}
	}

	switch {
	case i < len(p.opening):
		p.opening[i](c, &s)
	case i == len(p.opening):
		p.lastFaults(c, &s)
	default:
		s.Down, s.Cut, s.Flaps = p.previous().Down, p.previous().Cut, p.previous().Flaps
	}
	if isLast = i == len(p.opening)+p.waitingStages; isLast {
		p.drawCall(c, &s)
	} else if i >= len(p.opening) {
		p.drawEvents(c, &s)
	}
	p.Stages = append(p.Stages, s)
	return s, isLast
}

// Complete returns the plan so far. If the probe has failed before its last stage, it adds one.
func (p *Planner) Complete() Plan {
	plan := p.Plan
	if len(plan.Stages) <= len(p.opening)+p.waitingStages {
		plan.Stages = append(plan.Stages, Stage{Delay: p.delay, Write: 1})
	}
	return plan
}

func (p *Planner) previous() *Stage { return &p.Stages[len(p.Stages)-1] }

func (p *Planner) oneIn(n int) bool { return p.random.IntN(n) == 0 }

// oneOf draws an element of the list. Callers repeat an element to make it more likely.
func oneOf[T any](p *Planner, list ...T) T { return list[p.random.IntN(len(list))] }

// upTo returns a whole number of milliseconds below d.
func (p *Planner) upTo(d time.Duration) time.Duration {
	return time.Duration(p.random.Int64N(int64(d))).Truncate(time.Millisecond)
}

// drawDelay draws the longest delay of a message. It is usually at most BoundedDelay, up to which
// the time of a call has a bound.
func (p *Planner) drawDelay() time.Duration {
	d := oneOf(p, BoundedDelay/10, BoundedDelay, BoundedDelay, BoundedDelay, BoundedDelay, maxDelay/2, maxDelay)
	return d - oneOf(p, 0, p.upTo(d*4/5))
}

func (p *Planner) anyNode(c Cluster) paxos.NodeID { return paxos.NodeID(1 + p.random.IntN(len(c)-1)) }

// drawNode returns the focus, the leader, or any node.
func (p *Planner) drawNode(c Cluster) paxos.NodeID {
	return cmp.Or(oneOf(p, p.focus, c.leader(), 0), p.anyNode(c))
}

// calm lets the nodes agree on a leader, over links that may be faster than in later stages.
func (p *Planner) calm(c Cluster, s *Stage) {
	s.Delay = min(s.Delay, BoundedDelay)
	s.Write, s.For = p.drawNode(c), timeout+p.upTo(timeout)
}

// disturb draws any faults and events.
func (p *Planner) disturb(c Cluster, s *Stage) {
	if p.oneIn(8) {
		s.Delay = p.drawDelay()
	}
	p.drawFaults(c, s, false) // not the last faults, so no majority need remain
	p.drawEvents(c, s)
}

// isolate cuts off the leader, the focus or both, for about as long as a failover takes. What they
// propose meanwhile leaves votes and undecided slots that the others do not know.
func (p *Planner) isolate(c Cluster, s *Stage) {
	leader := cmp.Or(c.leader(), p.focus)
	nodes := oneOf(p, []paxos.NodeID{leader}, []paxos.NodeID{p.focus})
	if c.Voters(c.running()&^paxos.AddressesOf(leader, p.focus)) != 0 && !p.oneIn(3) {
		nodes = []paxos.NodeID{leader, p.focus}
	}
	for _, a := range nodes {
		s.cut(a, c.all(), c.all())
	}
	s.For = timeout + p.upTo(2*timeout)
	if !slices.Contains(nodes, p.focus) && p.oneIn(2) {
		p.focus = leader
	}
	if p.oneIn(3) {
		return
	}
	s.Write, s.Burst = oneOf(p, nodes...), p.random.IntN(8)
	if s.Delay == BoundedDelay && p.oneIn(4) { // many calls, where round trips cost most of the allowed time
		s.Burst = p.random.IntN(maxBurst)
	}
}

// crash stops the node of the previous write. It keeps its votes, and forgets what it has proposed.
func (p *Planner) crash(c Cluster, s *Stage) {
	s.Down, s.Cut = paxos.AddressesOf(cmp.Or(p.previous().Write, p.focus)), p.previous().Cut
	s.For = p.upTo(timeout)
}

// restart sets no faults, so all nodes start. The last faults can then spare any of them.
func (p *Planner) restart(_ Cluster, s *Stage) { s.For = p.upTo(timeout) }

// drawEvents draws the calls, the campaign and the length of a stage other than the last.
func (p *Planner) drawEvents(c Cluster, s *Stage) {
	if p.oneIn(3) {
		s.Write = p.drawNode(c)
	}
	if p.reads && p.oneIn(6) {
		s.Read = p.drawNode(c)
	}
	if p.oneIn(4) {
		s.Campaign = p.drawNode(c)
	}

	// The stage ends within an exchange of messages or within a failover, or else outlasts both.
	s.For = p.upTo(oneOf(p, 6*s.Delay, 2*routeTimeout))
	if p.oneIn(64) {
		s.For = p.upTo(maxLength / 2)
	}
}

// drawCall draws the call of the last stage.
func (p *Planner) drawCall(c Cluster, s *Stage) {
	s.Write = p.focus
	if voters := c.Voters(p.spared); voters != 0 {
		if !voters.Has(p.focus) || p.oneIn(4) {
			s.Write = oneOf(p, voters.List()...)
		}
	}
	if c.isLearner(p.learner) {
		s.Write = p.learner
	}
	if p.hasWriters && p.oneIn(3) {
		s.Campaign = s.Write // the caller is asked to lead, although it may be behind
	}
	if p.reads && p.oneIn(2) {
		s.Write, s.Read = 0, s.Write
	}
	if s.Delay <= BoundedDelay && s.canFallQuiet() && p.oneIn(16) {
		s.For = times(len(c), routeTimeout) // the cluster must then stay quiet for this long
	}
}
