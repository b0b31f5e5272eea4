// Package oldrules makes today's roles follow the rules of an earlier release. Scenarios and links
// name slots and messages, so they need the rules under which they were written.
//
// An old rule wraps today's handlers, and hides from them what the new rule looks at. A bug that is
// injected into a handler therefore stays in effect.
package oldrules

import (
	"multipaxos/impl/paxos"
	"multipaxos/impl/trace"
)

// Current is the latest release that has changed a rule.
const Current = 15

// A Release has the rules that the next one has changed. The earlier ones had them too.
type Release struct {
	Number int
	Trace  int    // the version of its traces
	Change string // what the next release has changed, for messages

	replica []deliveryRule
	leader  func(n *paxos.Node) (restore func()) // runs before the Leader may send a heartbeat
}

// A deliveryRule passes a message to the node's Replica by calling deliver.
type deliveryRule func(n *paxos.Node, from paxos.Address, m paxos.Message, deliver func(paxos.Message))

// Releases lists the last release of each set of rules before Current, oldest first. An entry also
// stands for the releases between it and the previous entry, and the first for all earlier ones.
var Releases = []Release{
	{Number: 7, Trace: 9, Change: "the choice of slots", replica: []deliveryRule{ignoreLeaderSlots}},
	{Number: 8, Trace: 10, Change: "the handling of retries and heartbeats",
		replica: []deliveryRule{replaceTold, proposeBehindGap}, leader: hideSilence},
	{Number: 9, Trace: 11, Change: "the handling of elections and gaps",
		replica: []deliveryRule{skipTrial, trustCandidate, followEveryLeader, ignoreDecided}},
	{Number: 10, Trace: 12, Change: "the handling of a leader's restart"},
	{Number: 11, Trace: 13, Change: "the handling of a leader's own heartbeat",
		replica: []deliveryRule{followOwnHeartbeat}},
	{Number: 14, Trace: 14, Change: "the handling of a candidate that keeps restarting",
		replica: []deliveryRule{restartEveryTrial}},
}

// Find returns the entry with the rules of a release before Current.
func Find(number int) (r Release, ok bool) {
	for _, r := range Releases {
		if Releases[0].Number <= number && number <= r.Number {
			return r, true
		}
	}
	return r, false
}

// OfTrace returns the release whose rules a trace needs.
func OfTrace(h trace.Header) int {
	for _, r := range Releases {
		if h.Before(r.Trace + 1) {
			return r.Number
		}
	}
	return Current
}

// Roles returns the roles of the release.
func (r Release) Roles() paxos.Constructors {
	roles := paxos.DefaultRoles()
	newReplica := paxos.NewReplica
	switch {
	case r.Number <= lastWithoutResign:
		newReplica = newUnresignedReplica
	case r.Number <= lastWithoutHoldBack:
		newReplica = newPunctualReplica
	}
	roles.Replica = func(n *paxos.Node, d *paxos.Durable) paxos.Role {
		return replica{newReplica(n, d), n, r.Number}
	}
	roles.Leader = func(n *paxos.Node, d *paxos.Durable) paxos.Role {
		return leader{paxos.NewLeader(n, d), n, r.Number}
	}
	return roles
}

// Remove is Node.Remove in a release. That step bypasses the roles' wrappers.
func Remove(release int, n *paxos.Node, a paxos.Address, out *paxos.Out) {
	deliverAs(release, n, n.Self, nil, func(paxos.Message) { n.Remove(a, out) })
}

// Unwrap returns the role of package paxos that r is or contains.
func Unwrap(r paxos.Role) paxos.Role {
	switch r := r.(type) {
	case replica:
		return r.Replica
	case leader:
		return r.Leader
	}
	return r
}

// deliverAs calls deliver within the rules of a release and of all later ones, the oldest innermost.
func deliverAs(release int, n *paxos.Node, from paxos.Address, m paxos.Message, deliver func(paxos.Message)) {
	for r, ok := Find(release); ok; r, ok = Find(r.Number + 1) {
		for _, rule := range r.replica {
			inner := deliver
			deliver = func(m paxos.Message) { rule(n, from, m, inner) }
		}
	}
	deliver(m)
}

type replica struct {
	*paxos.Replica
	node    *paxos.Node
	release int
}

func (r replica) Deliver(out *paxos.Out, from paxos.Address, m paxos.Message) {
	deliverAs(r.release, r.node, from, m, func(m paxos.Message) { r.Replica.Deliver(out, from, m) })
	r.dropGapTimeout(out)
}

// Fire needs no deliveryRule: in a timer, only a learner proposes anew, and never a command.
func (r replica) Fire(out *paxos.Out, kind paxos.TimerKind) {
	r.Replica.Fire(out, kind)
	r.dropGapTimeout(out)
}

type leader struct {
	*paxos.Leader
	node    *paxos.Node
	release int
}

func (l leader) Deliver(out *paxos.Out, from paxos.Address, m paxos.Message) {
	defer l.onlyForward(from, m)()
	deliver := func() { l.Leader.Deliver(out, from, m) }
	if _, sendsHeartbeat := m.(paxos.Adopted); sendsHeartbeat {
		l.run(deliver)
	} else {
		deliver()
	}
}

func (l leader) Fire(out *paxos.Out, kind paxos.TimerKind) {
	l.run(func() { l.Leader.Fire(out, kind) })
}

func (l leader) run(handler func()) {
	for r, ok := Find(l.release); ok; r, ok = Find(r.Number + 1) {
		if r.leader != nil {
			defer r.leader(l.node)()
		}
	}
	handler()
}
