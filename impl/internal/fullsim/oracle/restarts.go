package oracle

import (
	"slices"
	"time"

	"multipaxos/impl/internal/fullsim/env"
	"multipaxos/impl/paxos"
)

// Restarts checks that a restarted majority serves soon after its recovery, however slow the uplink
// of the remaining node is. The deadlines of calls are suspended while frames queue on that link.
//
// While the slow node has the highest ballot, its large commands must cross the link again: a node
// sends no Accepted for a vote that it has recovered, so it needs the leader's own Accept.
type Restarts struct {
	checker
	highest paxos.Ballot // of any Prepare

	nodes       []*env.Node   // nil unless a write is due
	crossing    time.Duration // how long the large commands take to reach all those nodes once
	disruptions int           // World.Disruptions when they started
	since       time.Duration // when they last recovered, or outbid the slow node
}

// maxCrossings covers the Accepts for the old processes and for the new ones, the report, and the
// repetitions that may be queued behind them.
const maxCrossings = 5

func newRestarts(c checker) *Restarts {
	o := &Restarts{checker: c}
	c.world.On.Tick.Do(o.check)
	c.onMessage(func(_ *env.Node, message paxos.Message) {
		if m, ok := message.(paxos.Prepare); ok && o.highest.Less(m.BallotNum) {
			if o.slowNodeLeads() {
				o.since = c.world.Now
			}
			o.highest = m.BallotNum
		}
	})
	c.world.On.CallEnded.Do(func(call *env.Call) {
		if call.IsCommand() && call.Err == nil && slices.Contains(o.nodes, call.Node) {
			o.check()
			o.nodes = nil
		}
	})
	return o
}

// Begin is called when the nodes start. The slow node has so many bytes of undecided commands.
func (o *Restarts) Begin(nodes []*env.Node, undecided int) {
	o.nodes, o.disruptions, o.since = nodes, o.world.Disruptions, o.world.Now
	o.crossing = o.world.TimeOnLink(undecided * len(nodes) * max(1, o.world.Uplink.Slowness))
}

// AwaitsWrite reports whether no write has succeeded at those nodes yet, and no other fault has
// begun.
func (o *Restarts) AwaitsWrite() bool { return o.nodes != nil }

func (o *Restarts) slowNodeLeads() bool { return o.highest.Leader == o.world.Uplink.Node }

func (o *Restarts) check() {
	if o.world.Disruptions != o.disruptions || o.world.ActiveFaults > 1 {
		o.nodes = nil
	}
	if o.nodes == nil {
		return
	}
	if slices.ContainsFunc(o.nodes, func(n *env.Node) bool { return !n.Joined() || n.Server.Status.Recovering }) {
		o.since = o.world.Now
	}

	waited, allowed := o.world.Now-o.since, faultTimeouts*o.world.Timeout()
	if o.slowNodeLeads() {
		allowed += maxCrossings * o.crossing
	}
	o.world.Stats.Outage = max(o.world.Stats.Outage, waited)
	if waited > allowed {
		o.violate(clauseRestart, "no write has succeeded at %v for %v, although they have recovered. %s", o.nodes,
			waited, o.world.Describe())
	}
}
