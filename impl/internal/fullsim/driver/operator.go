package driver

import (
	"errors"
	"slices"
	"time"

	"multipaxos/impl/internal/fullsim/env"
	"multipaxos/impl/internal/fullsim/plan"
	"multipaxos/impl/member"
	"multipaxos/impl/paxos"
)

// An operator follows the procedures of the manual, and sometimes makes a mistake.
//
// A new method of Member is called from here. The simulator schedules an operator's calls as it
// does faults, so add it as plan/faults.go describes, and list the causes of its errors in
// oracle/refusals.go. What it promises needs a property: see oracle/properties.go.
type operator struct {
	actor
	load *Load

	procedures      []plan.Kind     // those that have begun since the membership was last stable
	running         int             // how many of them have not returned
	beganAt         time.Duration   // when the last one began
	lastVia         *env.Node       // see adminNode
	removalRepeated bool            // see oracle.Membership.Removing
	fewContacts     paxos.Addresses // see listOnly
	moves           [paxos.MaxAddress + 1]int

	founders  paxos.Addresses // the nodes that have created a cluster, perhaps not durably
	oldCopies []*env.Disk     // data directories copied for an earlier salvage
}

// perform runs a procedure until it ends.
func (o *operator) perform(n *env.Node, f plan.Fault) {
	switch f.Kind {
	case plan.Stop:
		o.shutDown(n, f.For)
	case plan.Transfer:
		o.transferLeadership(n, f.For)
	case plan.Upgrade:
		o.upgrade(n, f.For)
	case plan.Rollback:
		if f.When == plan.Upgrading {
			o.abortUpgrade(n)
		} else {
			o.rollBack(n)
		}
	case plan.Retire:
		o.retireVersions(n, f.For)
	case plan.Backup:
		o.backUp(n, o.timeout())
	case plan.Salvage:
		o.rehearseSalvage(f.For)
	case plan.Inspect:
		o.inspectCopies(n, f.For)
	case plan.StoreCrash, plan.StoreError, plan.StoreFull:
		o.strikePhase(n, f)
	case plan.MoveToStore:
		o.moveToStore(n, f.For)
	default:
		o.maintain(n, f)
	}
}

// maintain runs a procedure that may change the membership or cost a data directory. The manual
// allows one at a time: the next starts when all members vote, and each has stored that.
func (o *operator) maintain(n *env.Node, f plan.Fault) {
	o.world.WaitFor(func() bool { return o.mayBegin(n, f.Kind) })
	if isReplacedHost := o.world.Node(n.ID) != n; isReplacedHost || n.Learner {
		return // the fault has followed a stage there
	}
	o.world.Maintenance = true
	o.procedures = append(o.procedures, f.Kind)
	o.running++
	o.beganAt = o.world.Now
	o.world.Logf("operator begins: %v", f)

	switch f.Kind {
	case plan.Leave:
		o.removeMember(n, f.For)
	case plan.StaleRemove:
		o.removeAtLaggard(n, f.For)
	case plan.Grow, plan.Learn:
		o.addNode(f.Kind)
	case plan.Rotate:
		o.rotate(n)
	case plan.Decommission:
		o.decommission(n, f.For)
	case plan.Promote:
		o.promote(f.For)
	case plan.Move:
		o.move(n, f.For)
	case plan.Misconfigure:
		o.misconfigure(n)
	case plan.Foreign:
		o.meetForeignCluster(n, f.For)
	case plan.Restore:
		o.restore(n, f.For)
	case plan.Rebuild:
		o.rebuild()
	case plan.OldCopy:
		o.startOldCopy(n, f.For, f.Then)
	case plan.Isolate:
		o.restartFollowers(n, f.For, f.Then)
	case plan.Rot:
		o.joinBesideDamage(n, f.For)
	case plan.SetBack, plan.EmptyStore, plan.SwapStore:
		o.damageStore(n, f)
	default:
		if o.canLoseNode() {
			o.breakDisk(n, f)
		}
	}

	o.running--
	if o.running == 0 {
		o.procedures = nil
		o.finishMaintenance()
	}
}

// mayBegin reports whether maintain would begin a procedure now.
func (o *operator) mayBegin(n *env.Node, kind plan.Kind) bool {
	return !o.world.Maintenance || o.mayOverlap(n, kind)
}

// mayOverlap reports whether a hasty operator begins a procedure beside the running ones. Adding
// nodes is harmless. Two that each cost a vote would stop a cluster for good, unless it is large.
func (o *operator) mayOverlap(n *env.Node, kind plan.Kind) bool {
	mayBeUnmarked := o.world.Now == o.beganAt // the last one may have yet to put its nodes in maintenance
	if !o.world.Hasty || o.running == 0 || n.InMaintenance || mayBeUnmarked {
		return false
	}
	others := slices.DeleteFunc(append([]plan.Kind{kind}, o.procedures...), plan.Adds.Of)
	if kind == plan.Lose && len(others) == 2 && slices.Contains([]plan.Kind{kind, plan.Unmount, plan.Leave}, others[1]) {
		return 2*(len(o.settledVoters())-1) > len(o.world.Voters())
	}
	return len(others) == 0 || len(others) == 1 && plan.Shared.Of(others[0])
}

// canLoseNode reports whether the other nodes are a majority.
func (a actor) canLoseNode() bool { return len(a.settledVoters()) >= 3 }

// settledVoters returns the voters that no procedure is about.
func (a actor) settledVoters() []*env.Node {
	return a.world.Select(func(n *env.Node) bool { return !n.Learner && !n.InMaintenance })
}

// finishMaintenance waits until the membership is stable.
func (o *operator) finishMaintenance() {
	o.world.WaitFor(func() bool {
		for _, n := range o.world.Nodes {
			if n.InMaintenance && isSuperseded(n) {
				joinEmpty(n)
			}
		}
		return o.world.Stable()
	})

	for _, n := range o.world.Nodes {
		n.InMaintenance = false
		if n.Server.Binary == o.world.NewestBinary && n.Binary == o.world.NewestBinary {
			n.MayBeOutdated = n.Learner
		}
		n.Backup = nil
		if o.fewContacts.Has(n.ID) {
			n.Listed = env.AddressesOf(o.world.Nodes)
		}
	}
	o.fewContacts = 0
	o.world.Maintenance = false
}

// isSuperseded reports whether a node knows that its data directory has lost its vote for good.
func isSuperseded(n *env.Node) bool {
	return n.Replica() != nil && n.Server.Probe.Node().Stage() == paxos.StageSuperseded
}

// joinEmpty restarts a node on an empty data directory.
func joinEmpty(n *env.Node) {
	n.ReplaceDisk(env.Join)
	n.Start()
}

// tryStart starts a node that may refuse to, and reports whether it runs.
func (a actor) tryStart(n *env.Node) bool { return a.tryRun(n, -1) }

// tryRun is like tryStart, but waits until the member has run for more than d.
func (a actor) tryRun(n *env.Node, d time.Duration) bool {
	n.MayRefuse = true
	n.Start()
	a.world.WaitFor(func() bool {
		if n.Server == nil {
			return n.Refused
		}
		return n.Up() && a.world.Now > n.Server.StartedAt+d
	})
	n.MayRefuse = false
	return !n.Refused
}

// repair removes the cause for which a member has exited, before the supervisor restarts it.
func (o *operator) repair(s *env.Server) {
	switch n := s.Node; {
	case n.MayRefuse:
		n.Refused = true
	case s.MayStop: // the fault ends by itself
	case n.MayMissUpgrade() && s.Binary < o.world.NewestBinary:
		n.Binary = o.world.NewestBinary
		n.MayBeOutdated = n.Learner || n.InMaintenance
	default:
		n.Oldest = 0
	}
}

// adminNode returns the node for an administrative call. It is often that of the last one, so that
// whatever a call leaves behind meets the next, or one that lags or needs a relay.
func (o *operator) adminNode() *env.Node {
	if indirect := o.world.Select(o.needsRelay); len(indirect) > 0 && o.world.OneIn(2) {
		return pick(o.world, indirect...)
	}
	lagging := o.world.Select(func(n *env.Node) bool { return n.Joined() && n.Replica().Slot+1 < o.world.Slot })
	if len(lagging) > 0 && o.world.OneIn(2) {
		return pick(o.world, lagging...)
	}

	if o.lastVia == nil || o.world.OneIn(2) {
		o.lastVia = o.randomNode()
	}
	return o.lastVia
}

// needsRelay reports whether a node reaches the leader only through another.
func (o *operator) needsRelay(n *env.Node) bool {
	leader := o.world.Node(o.world.Ballot.Leader)
	if leader == nil || n == leader || n.IsLinkedTo(leader) {
		return false
	}
	return o.world.AnyNode(func(via *env.Node) bool { return n.IsLinkedTo(via) && via.IsLinkedTo(leader) })
}

// transferLeadership asks a random node to make n the leader, or n to pass the leadership on.
func (o *operator) transferLeadership(n *env.Node, timeout time.Duration) {
	if leads := n.ID == o.world.Ballot.Leader; o.world.OneIn(4) || leads && o.world.OneIn(2) {
		o.transfer(n, 0, timeout)
	} else {
		o.transfer(o.adminNode(), n.ID, timeout)
	}
}

func (o *operator) transfer(via *env.Node, to paxos.Address, timeout time.Duration) {
	_ = via.Call("TransferLeadership", min(timeout, o.world.Patience), func(c *env.Call) error {
		c.Target = to
		return c.Member.TransferLeadership(c.Context, to)
	})
	o.world.DisturbedAt = o.world.Now
}

// restart stops a node for d, by a power failure or a shutdown.
func (o *operator) restart(n *env.Node, d time.Duration) {
	if o.world.OneIn(2) {
		o.takeDown(n, true, d)
	} else {
		o.shutDown(n, d)
	}
}

// shutDown stops a node for d, as the server does on SIGTERM, or without a leadership transfer.
func (o *operator) shutDown(n *env.Node, d time.Duration) {
	if o.world.OneIn(2) {
		o.transfer(n, 0, 3*o.world.Timeout())
	}
	o.closeMember(n, d)
}

// closeMember closes a node's member, and keeps the node down for d.
func (o *operator) closeMember(n *env.Node, d time.Duration) {
	s := n.Server
	if s == nil {
		return
	}

	n.Held++
	s.Stop()
	o.world.WaitFor(func() bool { return s.Dead })
	o.world.Hold(d)
	n.Release()
}

// misconfigure restarts a node with each kind of wrong options. It must refuse to start, and leave
// the data directory intact for the next start.
func (o *operator) misconfigure(n *env.Node) {
	try := func(name string, mistake func(*member.Options)) {
		n.Mistake = mistake
		o.tryStart(n)
		o.check.Rejects.InvalidStart(n, name)
		n.Refused = false
	}

	o.world.Stats.Did[plan.Misconfigure]++
	n.Crash(false)
	for _, mistake := range wrongOptions {
		try(mistake.name, mistake.apply)
	}
	if n.Disk.RefersToStore() {
		try("Options.Machine, although its state is in a store",
			func(options *member.Options) { options.Store, options.Machine = nil, env.DetachedMachine })
	}

	n.Mistake = nil
	n.Start()
}

var wrongOptions = []struct {
	name  string
	apply func(*member.Options)
}{
	{"the name of another cluster", func(o *member.Options) { o.Cluster = "another" }},
	{"the ID of another node", func(o *member.Options) {
		o.Self = paxos.MaxAddress
		o.Members[o.Self] = "another"
	}},
	{"a new member among the initial ones", func(o *member.Options) {
		o.InitialMembers = nil
		o.Members[paxos.MaxAddress] = "new"
	}},
	{"an ID that is not among the members", func(o *member.Options) { delete(o.Members, o.Self) }},
	{"both Bootstrap and Join", func(o *member.Options) { o.Bootstrap, o.Join = true, true }},
	{"a leader timeout of 200 ns", func(o *member.Options) { o.LeaderTimeout = 200 }},
	{"no state machine", func(o *member.Options) { o.Machine, o.Store = nil, nil }},
	{"a single instance of the state machine", func(o *member.Options) {
		shared := env.DetachedMachine()
		o.Machine = func() paxos.Machine { return shared }
	}},
	{"no data directory", func(o *member.Options) { o.Dir = "" }},
	{"a negative checkpoint size", func(o *member.Options) { o.CheckpointBytes = -1 }},
	{"both Bootstrap and Learner", func(o *member.Options) { o.Bootstrap, o.Join, o.Learner = true, false, true }},
	{"a port that is in use", func(o *member.Options) {
		o.Connect = func(func(paxos.Address, []byte)) (member.Network, error) {
			return nil, errors.New("address already in use")
		}
	}},
}
