package probe

import (
	"cmp"
	"math/rand/v2"
	"time"

	"multipaxos/impl/paxos"
)

// A Planner draws a plan stage by stage, because each depends on who leads and votes by then.
//
// A scheduler ignores the clock, so its states seldom have a leader that all trust, or a timeout
// that is half over. The first stages let such things develop, each under other faults. The
// remaining ones have the faults of the last, so the call may come at any time after these began.
type Planner struct {
	Plan // the stages so far

	random   *rand.Rand
	changing int // stages before the last faults begin
	lasting  int // stages with the last faults, before the one that calls
	delay    time.Duration
	busy     bool
	reads    bool
	majority paxos.Addresses // stays connected under the current faults
	focus    paxos.NodeID    // most things happen here, so that they meet
}

// NewPlanner returns the Planner of a seed. reads says whether the cluster serves quorum reads.
func NewPlanner(seed uint64, reads bool) *Planner {
	p := &Planner{random: rand.New(rand.NewPCG(seed, 0)), reads: reads}
	p.Seed = uint16(p.random.Uint32())
	p.changing, p.lasting = oneOf(p, 0, 1, 1, 1, 2, 3), oneOf(p, 0, 1, 1, 2)
	p.delay, p.busy = p.drawDelay(), p.oneIn(4)
	return p
}

// Next adds a stage to the plan, and returns it.
func (p *Planner) Next(c Cluster) (s Stage, isLast bool) {
	i := len(p.Stages)
	if i == 0 {
		p.focus = p.anyNode(c)
	}
	if i <= p.changing {
		s = p.drawFaults(c, i == p.changing)
	} else {
		prev := p.Stages[i-1]
		s = Stage{Delay: prev.Delay, Down: prev.Down, Cut: prev.Cut, Writer: prev.Writer}
	}
	if isLast = i == p.changing+p.lasting; isLast {
		p.drawCall(c, &s)
	} else {
		p.drawEvents(c, &s)
	}
	p.Stages = append(p.Stages, s)
	return s, isLast
}

// Complete returns the plan so far. If the probe has failed before its last stage, it adds one.
func (p *Planner) Complete() Plan {
	plan := p.Plan
	if len(plan.Stages) <= p.changing+p.lasting {
		plan.Stages = append(plan.Stages, Stage{Delay: p.delay, Write: 1})
	}
	return plan
}

func (p *Planner) oneIn(n int) bool { return p.random.IntN(n) == 0 }

func oneOf[T any](p *Planner, list ...T) T { return list[p.random.IntN(len(list))] }

// upTo returns a whole number of milliseconds below d.
func (p *Planner) upTo(d time.Duration) time.Duration {
	return time.Duration(p.random.Int64N(int64(d))).Truncate(time.Millisecond)
}

func (p *Planner) drawDelay() time.Duration {
	d := oneOf(p, BoundedDelay/10, BoundedDelay, BoundedDelay, BoundedDelay, MaxDelay/2, MaxDelay)
	return d - oneOf(p, 0, p.upTo(d*4/5))
}

func (p *Planner) anyNode(c Cluster) paxos.NodeID { return paxos.NodeID(1 + p.random.IntN(len(c)-1)) }

// drawNode returns the focus, the leader, or any node.
func (p *Planner) drawNode(c Cluster) paxos.NodeID {
	return cmp.Or(oneOf(p, p.focus, c.leader(), 0), p.anyNode(c))
}

// drawMajority returns a majority that can spare no node, or all that run if they are none.
func (p *Planner) drawMajority(c Cluster) paxos.Addresses {
	set := c.running()
	for _, a := range append([]int{int(oneOf(p, 0, c.leader(), c.leader()))}, p.random.Perm(len(c))...) {
		if rest := set &^ paxos.AddressesOf(paxos.NodeID(a)); rest != set && c.Voters(rest) != 0 {
			set = rest
		}
	}
	return set
}

// drawFaults returns a stage in which nothing happens yet. Only the last faults must spare a
// majority.
func (p *Planner) drawFaults(c Cluster, areLast bool) Stage {
	s := Stage{Delay: p.delay}
	if !areLast && p.oneIn(8) {
		s.Delay = p.drawDelay()
	}
	if i := len(p.Stages); p.busy && i > 0 && !p.oneIn(4) {
		s.Writer = p.Stages[i-1].Writer
	} else if p.busy {
		s.Writer = p.anyNode(c)
	}

	switch {
	case p.oneIn(6), !areLast && len(p.Stages) == 0 && p.oneIn(2):
		p.majority = c.all()
		return s
	case !areLast && p.oneIn(4):
		p.majority = paxos.Addresses(p.random.Uint32()) & c.all()
	default:
		p.majority = p.drawMajority(c)
	}
	if voters := c.Voters(p.majority); areLast && voters != 0 && !voters.Has(p.focus) {
		p.focus = oneOf(p, voters.List()...)
	}
	deadPercent := oneOf(p, 0, 0, 0, 50, 100)
	for _, a := range (c.all() &^ p.majority).List() {
		if p.random.IntN(100) < deadPercent {
			s.Down = s.Down.With(a)
		}
	}
	s.Cut = p.drawCuts((c.all() &^ s.Down).List())
	return s
}

// drawCuts returns some links between the nodes, but none within the majority.
func (p *Planner) drawCuts(nodes []paxos.NodeID) (cut []Link) {
	percent, bothWays, onlyFocus := oneOf(p, 30, 50, 100), p.oneIn(2), p.oneIn(3)
	if onlyFocus {
		percent = 85 // the others keep their leader, and the focus needs a relay
	}
	for i, a := range nodes {
		for _, b := range nodes[i+1:] {
			if p.majority.Has(a) && p.majority.Has(b) || onlyFocus && a != p.focus && b != p.focus {
				continue
			}
			isCut := p.random.IntN(100) < percent
			if isCut {
				cut = append(cut, Link{a, b})
			}
			if bothWays && isCut || !bothWays && p.random.IntN(100) < percent {
				cut = append(cut, Link{b, a})
			}
		}
	}
	return cut
}

// drawEvents completes a stage other than the last.
func (p *Planner) drawEvents(c Cluster, s *Stage) {
	if p.oneIn(2) {
		s.Write = p.drawNode(c)
		if len(s.Cut) > 0 && p.delay <= BoundedDelay && p.oneIn(10) {
			s.Burst = p.random.IntN(maxBurst / 2) // proposals that are lost leave a gap
		}
	}
	if p.reads && p.oneIn(6) {
		s.Read = p.drawNode(c)
	}
	if p.oneIn(4) {
		s.Campaign = p.drawNode(c)
	}

	// The stage ends within an exchange of messages or within a failover, or else outlasts both.
	const failover = 4 * paxos.LeaderTimeout
	s.For = p.upTo(oneOf(p, 6*s.Delay, failover, failover))
	if p.oneIn(32) {
		s.For = p.upTo(maxLength / 2)
	}
}

// drawCall completes the last stage.
func (p *Planner) drawCall(c Cluster, s *Stage) {
	s.Write = p.focus
	if voters := c.Voters(p.majority); voters != 0 && (!voters.Has(p.focus) || p.oneIn(4)) {
		s.Write = oneOf(p, voters.List()...)
	}
	if p.reads && p.oneIn(2) {
		s.Write, s.Read = 0, s.Write
	}
	if s.Delay <= BoundedDelay && s.cutsBothWays() && p.oneIn(16) {
		s.For = time.Duration(len(c)) * routeTimeout // every node can try every route
	}
}
