package driver

import (
	"cmp"
	"errors"
	"slices"
	"time"

	"multipaxos/impl/internal/fullsim/env"
	"multipaxos/impl/internal/fullsim/plan"
	"multipaxos/impl/member"
	"multipaxos/impl/paxos"
)

// addNode has a node with a new ID join. With Learn, it has clients of its own, and stays a learner
// until a Promote fault.
func (o *operator) addNode(kind plan.Kind) {
	if len(o.world.Nodes) == plan.MaxNodes {
		return
	}
	o.world.Stats.Did[kind]++
	n := o.world.AddNode()
	n.Learner = kind == plan.Learn
	n.AddedAt = o.world.Slot
	n.WasLearner = n.Learner
	n.StartsAsLearner = n.Learner
	n.InMaintenance = true
	n.MayBeOutdated = true
	o.listContacts(n)
	n.Start()

	if n.Learner {
		o.load.addClient(n, true, max(10*o.world.Pause, time.Second))
		o.load.AddReader(n)
	}
	o.world.WaitFor(func() bool { return n.WasLearner || n.Votes() })
}

// rotate adds a member and removes another while a third is down. That one then returns with its
// old configuration, and the largest minority of the members that it knows fails.
func (o *operator) rotate(absent *env.Node) {
	if !o.canLoseNode() || len(o.world.Nodes) == plan.MaxNodes {
		return
	}
	o.world.Stats.Did[plan.Rotate]++
	known := o.world.Voters(absent)

	absent.Held++
	absent.Crash(false)
	absent.InMaintenance = true // so that it is no contact
	o.addNode(plan.Grow)
	// Beside a quarantined member, the removal needs the absent one, which returns only afterwards.
	if !slices.ContainsFunc(known[1:], func(n *env.Node) bool { return n.Disk.StoresQuarantine() }) {
		o.remove(known[0], nil)
	}

	added := o.world.Nodes[len(o.world.Nodes)-1]
	added.PowerCycle() // or it might lead, and no election would be needed
	added.InMaintenance = false
	absent.InMaintenance = false
	absent.Release()
	o.world.InParallel(1+len(known)/2, func(i int) { o.takeDown(known[i], false, 25*o.world.Timeout()) })
	o.rejoinInTurn(known)
}

// decommission removes a node and bars its ID, but leaves its service enabled. The supervisor
// restarts it, first on its data directory and then on an empty one. In the end it may return.
func (o *operator) decommission(n *env.Node, d time.Duration) {
	if !o.remove(n, nil) {
		return
	}
	o.world.Stats.Did[plan.Decommission]++
	o.bar(n.ID)
	o.world.Hold(d + 8*o.world.Timeout())

	// No snapshot that was meant for an earlier process may reach the empty node.
	n.StartsAsLearner = false
	n.ReplaceDisk(env.Join)
	n.Echoes = nil
	down := max(o.world.Timeout(), o.world.EchoesUntil-o.world.Now)
	n.HoldDown(down)
	o.world.Hold(down + d + 8*o.world.Timeout())
	o.check.Membership.Barred(n)

	// It keeps that directory, which may have asked for a vote.
	n.Listed = env.AddressesOf(o.world.Nodes)
	n.Removed = false
	n.AddedAt = o.world.Slot
	o.bar()
}

// bar restarts all nodes with a new Options.Removed.
func (o *operator) bar(ids ...paxos.Address) {
	o.world.Barred = ids
	for _, n := range o.world.Nodes {
		o.takeDown(n, false, o.world.Timeout())
	}
}

// promote makes a learner a voter. It keeps its options.
func (o *operator) promote(d time.Duration) {
	if len(o.world.Learners()) == 0 {
		o.addNode(plan.Learn)
		o.world.Hold(d)
	}
	if len(o.world.Learners()) == 0 {
		return
	}

	n := pick(o.world, o.world.Learners()...)
	n.Learner = false
	n.AddedAt = o.world.Slot
	n.InMaintenance = true
	promote := func(c *env.Call) error {
		c.Target = n.ID
		return promoting(c)
	}
	for n.Call("Promote", o.timeoutOrNone(), promote) != nil {
		o.world.Wait(o.world.Patience / 8)
	}
	o.world.Stats.Did[plan.Promote]++

	// It needs a vote again after the loss of its directory, although its options say Learner.
	if !o.world.Hasty && len(o.settledVoters()) >= 2 {
		o.world.WaitFor(o.world.Stable)
		joinEmpty(n)
	}
}

// removeMember removes a node, whatever state the others are in. The node joins again after d.
func (o *operator) removeMember(n *env.Node, d time.Duration) {
	if len(o.world.Voters()) >= 4 && len(o.procedures) == 1 && o.world.OneIn(2) {
		o.removeTwo(n, d)
		return
	}
	if !o.remove(n, nil) {
		return
	}

	o.world.Stats.Did[plan.Leave]++
	if n.Up() && n.Server.Status.Removed {
		o.load.callUnavailable(n, member.ErrRemoved)
	}
	o.world.Hold(d)
	o.rejoin(n)
}

// removeTwo asks one member to remove two at the same time. It must check the second against the
// members that the first leaves.
func (o *operator) removeTwo(n *env.Node, d time.Duration) {
	targets := []*env.Node{n, pick(o.world, o.world.Voters(n)...)}
	via := o.adminNode()
	o.world.InParallel(2, func(i int) {
		if o.remove(targets[i], via) {
			o.world.Stats.Did[plan.Leave]++
		}
	})
	o.world.Hold(d)
	o.rejoinInTurn(targets)
}

// removeAtLaggard removes a node, has it join again while another member is cut off, and then asks
// that member to remove it once more.
func (o *operator) removeAtLaggard(n *env.Node, d time.Duration) {
	voters := o.world.Voters()
	laggard := voters[(slices.Index(voters, n)+1)%len(voters)]
	if len(voters) < 4 || !o.remove(n, nil) {
		return
	}
	o.world.WaitFor(func() bool {
		r := laggard.Replica()
		return r != nil && !r.Voters.MembersFrom(r.Slot).Has(n.ID)
	})

	laggard.Cut++
	o.rejoin(n)
	for until := o.world.Now + 5*time.Second; !n.Votes() && o.world.Now < until; {
		o.world.Disturb(50 * time.Millisecond)
	}
	laggard.Cut--

	if n.Votes() && o.remove(n, laggard) {
		o.world.Stats.Did[plan.StaleRemove]++
		o.world.Hold(d)
		o.rejoin(n)
	}
}

// removeBesideQuarantined tries to remove both healthy members of three, which must fail at the
// second. It then repairs the quarantined one as its log advises, and has the others join again.
func (o *operator) removeBesideQuarantined(quarantined *env.Node) {
	targets := append(o.world.Voters(quarantined), quarantined)
	for _, n := range targets {
		o.remove(n, nil)
	}
	o.rejoinInTurn(targets)
}

// removeBesideJoining tries to remove a member while another responds, but has yet to get its vote.
func (o *operator) removeBesideJoining(joining *env.Node) {
	n := pick(o.world, o.world.Voters(joining)...)
	first := pick(o.world, joining, nil)
	o.world.Wait(o.world.Timeout() / 10) // for its process to start
	if o.remove(n, first) {
		o.world.WaitFor(joining.Votes)
		o.rejoin(n)
	}
}

// remove calls Remove at random nodes, or first at the given one, until the outcome is certain.
func (o *operator) remove(n, first *env.Node) (removed bool) {
	wasInMaintenance := n.InMaintenance
	n.InMaintenance = true
	o.removalRepeated = false
	n.Removals++
	defer func() { n.Removals-- }()

	for uncertain := false; ; o.world.Wait(o.world.Patience / 8) {
		err := o.callRemove(cmp.Or(first, o.adminNode()), n, uncertain)
		first = nil
		if err == nil {
			n.Removed = true
			n.MayBeOutdated = true
			return true
		}

		unknown := errors.Is(err, member.ErrUnknown)
		if unknown || !errors.Is(err, member.ErrFewVotes) {
			o.removalRepeated = true
		}
		// The operator need not find out if the removal is bound to be refused.
		uncertain = (uncertain || unknown) && !o.check.Membership.MustRefuse(n)
		wrongNode := err == env.ErrUnreachable || errors.Is(err, member.ErrRemoved)
		if !uncertain && !wrongNode {
			n.InMaintenance = wasInMaintenance // it has to stay a member now
			return false
		}
	}
}

// callRemove calls Remove once. If an earlier call is uncertain, a removal may be the effect of
// that.
func (o *operator) callRemove(via, n *env.Node, uncertain bool) error {
	calledAt := o.world.Now
	observe := func() {
		if !uncertain {
			o.check.Membership.Removing(via, n, calledAt, o.removalRepeated)
		}
	}

	// An unsafe removal stops the cluster, so the call may return only when the others are back.
	early := o.world.At(calledAt+3*o.world.Timeout(), observe)
	err := via.Call("Remove", o.timeoutOrNone(), func(c *env.Call) error {
		c.Target = n.ID
		return c.Member.Remove(c.Context, n.ID)
	})
	o.world.Unschedule(early)
	observe()
	return err
}

// rejoin has a removed or replaced node join with an empty data directory.
func (o *operator) rejoin(n *env.Node) {
	o.listContacts(n)
	if n.Removed {
		n.AddedAt = o.world.Slot
	}
	n.Removed = false
	n.StartsAsLearner = false
	joinEmpty(n)
}

func (o *operator) rejoinInTurn(nodes []*env.Node) {
	for _, n := range nodes {
		if n.Removed {
			o.rejoin(n)
			o.world.WaitFor(n.Votes)
		}
	}
}
