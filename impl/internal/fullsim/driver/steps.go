package driver

import (
	"math"
	"slices"
	"time"

	"multipaxos/impl/internal/fullsim/env"
	"multipaxos/impl/internal/fullsim/plan"
	"multipaxos/impl/paxos"
)

const (
	// writeInterval is short enough for a command to arrive between any two ticks of a Replica.
	writeInterval = 30 * time.Millisecond
	writeTimeout  = 500 * time.Millisecond

	// A node that joins has cold caches, so it falls behind for longer than an outage may last.
	restoreTime   = 100 * time.Millisecond
	coldFor       = 1400 * time.Millisecond
	coldApplyTime = 4 * writeInterval

	// With Steps.LongLag, the node is over a hundred slots behind when it begins to vote. It then stays
	// cold until a load of 4 MB/s has exceeded its limit of votes.
	longRestoreTime = time.Second
	longColdFor     = 10 * time.Second
)

// A stepRunner takes the cluster through Options.Steps.
type stepRunner struct {
	*operator
	held      []*env.Node // they stay down until the steps are over
	firstOver bool
	writes    int // that have succeeded
	backsOff  bool
	isOver    bool
}

func (r *stepRunner) run() {
	w, steps := r.world, r.world.Steps
	w.WaitFor(func() bool { return !w.Maintenance })
	w.Maintenance = true
	r.check.Outages.Begin()
	r.beside(r.write)
	w.Hold(w.Timeout() + w.UpTo(w.Timeout()))

	first, ballot := r.choose(steps.First.Role, nil), w.Ballot
	w.Go(func() {
		r.take(steps.First.Action, first, func() bool { return true })
		w.Hold(3 * w.Timeout())
		r.firstOver = true
	})
	w.Hold(1 + w.UpTo(r.usualCall()))
	for steps.Timing != plan.Early && !r.firstOver {
		if steps.Timing == plan.Late && r.takesEffect(steps.First.Action, first, ballot) {
			break
		}
		w.Wait(time.Millisecond)
	}
	second := r.choose(steps.Second.Role, first)
	r.take(steps.Second.Action, second, func() bool { return r.firstOver })
	if steps.NeedSecondNode(w.Options.Nodes) && slices.Contains(r.held, second) {
		r.bringBack(second)
	}

	w.WaitFor(func() bool { return r.firstOver })
	w.Hold(3 * w.Timeout())
	before := r.writes
	w.WaitFor(func() bool { return r.writes > before })
	r.isOver = true
	r.check.Outages.End()
	r.restoreCluster()
}

// bringBack restarts a node that the majority needs. The clients back off until then. A member whose
// commands fail just after the leader has would ask for another leader, and so hide a stuck election.
func (r *stepRunner) bringBack(n *env.Node) {
	r.check.Outages.End()
	r.backsOff = true
	r.world.Disturb(3 * r.world.Timeout())
	r.backsOff = false
	r.release(n)
	n.Start()
	r.check.Outages.Begin()
}

// write starts commands at a steady rate.
func (r *stepRunner) write() {
	for w := r.world; !r.isOver; w.Wait(writeInterval/2 + w.UpTo(writeInterval)) {
		r.beside(func() {
			if !r.backsOff && r.load.readOrInvoke(r.endpoint(), false, "c", w.Steps.Size, writeTimeout) == nil {
				r.writes++
			}
		})
	}
}

// endpoint returns the node that gets the calls. Like a load balancer, it avoids those that cannot serve.
func (r *stepRunner) endpoint() *env.Node {
	w := r.world
	rank := func(n *env.Node) int {
		switch leads := n.ID == w.Ballot.Leader; {
		case !n.Up() || !n.Votes():
			return 0
		case n.InMaintenance:
			return 1
		case leads != (w.Steps.WritesAt == plan.Leader):
			return 2
		}
		return 3
	}
	return slices.MaxFunc(w.Nodes, func(a, b *env.Node) int { return rank(a) - rank(b) })
}

// choose returns the node that has a role now. first is the node of the first step, or nil.
func (r *stepRunner) choose(role plan.Role, first *env.Node) *env.Node {
	leader := pick(r.world, r.world.Voters(first)...)
	if n := r.world.Node(r.world.Ballot.Leader); n != first {
		leader = n
	}

	switch role {
	case plan.New:
		return r.world.AddNode()
	case plan.Same:
		return first
	case plan.Leader:
		return leader
	}
	return pick(r.world, r.world.Voters(first, leader)...)
}

// takesEffect reports whether a step that began in a ballot has reached the moment of plan.Late.
func (r *stepRunner) takesEffect(action plan.Action, n *env.Node, ballot paxos.Ballot) bool {
	return slices.ContainsFunc(r.world.Select((*env.Node).Joined), func(peer *env.Node) bool {
		switch {
		case action == plan.Joins || action == plan.Replaces:
			return peer.KnowsDisk(n.Disk)
		case action == plan.Removes:
			return !peer.Replica().Voters.Members(math.MaxUint64).Has(n.ID)
		case action == plan.Transfers || n.ID == ballot.Leader:
			return peer.Server.Stages.Has(plan.Campaigning) || r.world.Ballot != ballot
		}
		return n.DownAt > 0 && r.world.Now > n.DownAt+r.world.Timeout()/2 // a follower's end causes no election
	})
}

// take runs a step until it is over. A refused removal is repeated until isLastTry.
func (r *stepRunner) take(action plan.Action, n *env.Node, isLastTry func() bool) {
	w := r.world
	w.Logf("step: %s %v", action, n)
	w.Disruptions++
	r.check.Progress.Milestone()

	switch action {
	case plan.Stops:
		s := n.Server
		r.holdDown(n)
		if r.transfer(n, 0, 3*w.Timeout()); s != nil && !s.Dead {
			s.Stop()
			w.WaitFor(func() bool { return s.Dead })
		}
	case plan.Crashes:
		r.holdDown(n)
		n.Crash(true)
	case plan.Restarts:
		r.release(n)
		r.takeDown(n, false, w.Timeout()/2)
	case plan.Joins:
		n.AddedAt = w.Slot
		r.joinSlowly(n)
	case plan.Replaces:
		r.release(n)
		n.ReplaceDisk(env.Join)
		r.joinSlowly(n)
	case plan.Removes:
		for isLast := false; !isLast && !n.Removed; w.Wait(w.Timeout() / 10) {
			isLast = isLastTry()
			if r.remove(n, r.endpoint()) {
				w.Stats.Did[plan.Leave]++
			}
		}
	case plan.Transfers:
		if n.ID == w.Ballot.Leader {
			r.transfer(n, 0, w.Patience)
		} else {
			r.transfer(pick(w, w.Select((*env.Node).Up)...), n.ID, w.Patience)
		}
	}
	w.DisturbedAt, n.FaultEndedAt = w.Now, w.Now
}

// joinSlowly starts a node on its empty data directory, and waits until it has caught up and votes,
// or the other step has prevented that.
func (r *stepRunner) joinSlowly(n *env.Node) {
	if n.Removed {
		n.Removed, n.AddedAt = false, r.world.Slot
	}
	n.InMaintenance = true
	n.RestoreTime, n.SlowRestores = restoreTime, 1
	if r.world.Steps.LongLag {
		n.RestoreTime = longRestoreTime
	}
	n.StallStep, n.StalledUntil = coldApplyTime, r.world.Now+coldFor
	n.Start()
	disk, isReplacement := n.Disk, n.AddedAt == 0
	admits := func(peer *env.Node) bool { return peer.Joined() && peer.KnowsDisk(disk) }
	r.world.WaitFor(func() bool {
		if isReplacement && n.Disk == disk && !r.world.AnyNode(admits) { // it must still lag afterwards
			n.StalledUntil = r.world.Now + coldFor
		}
		if r.world.Steps.LongLag && !n.Votes() {
			n.StalledUntil = r.world.Now + longColdFor
		}
		return n.Removed || slices.Contains(r.held, n) || n.Votes() && r.world.Now > n.StalledUntil+coldApplyTime
	})
}

func (r *stepRunner) holdDown(n *env.Node) {
	n.Held++
	r.held = append(r.held, n)
}

// release undoes holdDown, but does not start the node.
func (r *stepRunner) release(n *env.Node) {
	if i := slices.Index(r.held, n); i >= 0 {
		n.Held--
		r.held = slices.Delete(r.held, i, i+1)
	}
}

// restoreCluster brings all nodes back, so that the run ends with the usual checks.
func (r *stepRunner) restoreCluster() {
	r.check.Progress.Milestone()
	for _, n := range r.world.Nodes {
		n.Disarm()
	}
	for _, n := range r.held {
		n.Release()
	}
	r.rejoinInTurn(r.world.Nodes)
	r.finishMaintenance()
}
