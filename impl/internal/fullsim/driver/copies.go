package driver

import (
	"slices"
	"time"

	"multipaxos/impl/internal/fullsim/env"
	"multipaxos/impl/internal/fullsim/plan"
)

// startOldCopy copies the data directory of a node, lets the node vote for about d, and restarts it on
// the copy. The simulated network does not recognize old copies, so the member always runs.
//
// Forgotten votes matter only in a quorum whose other members never had them. So a minority, the
// laggards, is cut off while the node votes, and afterwards often reaches only the copy. If the
// laggards include the leader, the copy also forgets the election of the next one.
//
// The witnesses may have large votes, which delay their reports. Either the last write is large, and
// they crash before they store its decision, or they keep running and get large commands afterwards.
func (o *operator) startOldCopy(n *env.Node, d time.Duration, largeCommands int) {
	if !o.canLoseNode() {
		return
	}
	n.InMaintenance = true
	var copied *env.Disk
	if o.world.OneIn(4) {
		copied = o.copyBeforeVote(n)
	}

	others := o.world.Voters(n)
	o.world.Random.Shuffle(len(others), func(i, j int) { others[i], others[j] = others[j], others[i] })
	laggards, witnesses := others[:len(others)/2], others[len(others)/2:]
	for _, laggard := range laggards {
		laggard.Cut++
	}
	o.world.ActiveFaults++
	if copied == nil {
		copied = n.Disk.Copy()
	}
	o.world.Wait(d)
	for range 1 + o.world.Random.IntN(3) {
		o.load.invoke(pick(o.world, slices.Concat(witnesses, []*env.Node{n})...), "c", 10, o.world.Patience)
	}
	crashesAll, separates := o.world.OneIn(2), !o.world.OneIn(4)
	if crashesAll && largeCommands > 0 {
		o.load.invoke(n, "c", plan.MaxPayload, o.world.Patience)
	}

	o.world.Logf("%v starts on an old copy", n)
	o.world.Stats.Did[plan.OldCopy]++
	n.SetBack(copied)
	if !crashesAll && largeCommands > 0 {
		for range largeCommands {
			o.beside(func() { o.load.invoke(witnesses[0], "c", plan.MaxPayload, o.world.Patience) })
		}
		o.world.Wait(o.world.Timeout() / 2)
	}
	downtime := pick(o.world, 0, o.world.Timeout()/2)
	if o.world.OneIn(8) { // the witnesses may miss the wait
		downtime = 8 * o.world.Timeout()
	}
	for _, witness := range witnesses {
		if crashesAll { // the last votes are then not known to be decided
			witness.Crash(true)
			witness.HoldDown(o.world.UpTo(downtime))
		}
		for _, laggard := range laggards {
			if separates {
				o.beside(func() { o.sever(laggard, witness, 10*o.world.Timeout()) })
			}
		}
	}
	for _, laggard := range laggards {
		laggard.Cut--
		o.beside(func() { _ = o.load.read(laggard, 0, o.world.Patience) })
		o.beside(func() { o.load.invoke(laggard, "c", 10, o.world.Patience) })
	}
	o.world.ActiveFaults--
	n.Start()
	o.world.Disturb(10 * o.world.Timeout())
	if largeCommands > 0 {
		o.awaitIdleLinks()
	}
}

// restartFollowers makes a node the leader, and restarts all others after d. Their directories are
// intact, but they cannot know that. They have only voted for the last write that the leader has
// executed, and they lack the large commands that it has got since. A client keeps writing at one.
func (o *operator) restartFollowers(n *env.Node, d time.Duration, largeCommands int) {
	followers := o.world.Voters(n)
	o.transfer(n, n.ID, o.world.Patience)
	if len(followers) < 2 || o.world.Ballot.Leader != n.ID {
		return
	}
	o.world.Stats.Did[plan.Isolate]++
	o.load.invoke(n, "c", 10, o.world.Patience)
	for _, follower := range followers {
		follower.Crash(true)
		follower.HoldDown(d)
	}
	for range largeCommands {
		o.beside(func() { o.load.invoke(n, "c", plan.MaxPayload, o.world.Patience) })
	}
	o.world.Disturb(d)

	o.check.Restarts.Begin(followers, largeCommands*plan.MaxPayload)
	o.beside(func() {
		for at := pick(o.world, followers...); o.check.Restarts.AwaitsWrite(); o.world.Wait(env.TickEvery) {
			o.load.invoke(at, "c", 10, o.world.Patience)
		}
	})
	for o.check.Restarts.AwaitsWrite() {
		o.world.Disturb(env.TickEvery)
	}
	o.awaitIdleLinks()
}

// awaitIdleLinks prolongs a fault while frames queue on the links, but for at most a minute. Each
// election sends the undecided commands again, and no deadline covers that on a slow link.
func (o *operator) awaitIdleLinks() {
	for end := o.world.Now + time.Minute; o.world.Now < min(end, o.world.SlowUntil+o.world.Timeout()); {
		o.world.Disturb(env.TickEvery)
	}
}

// copyBeforeVote gives a node an empty data directory, and returns a copy of that from before the node
// has its vote. By then the node votes. The result is nil if the node was too slow to start.
func (o *operator) copyBeforeVote(n *env.Node) (copied *env.Disk) {
	joinEmpty(n)
	wantsState := o.world.OneIn(2)
	if o.awaitTurn(func(s *env.Server) bool { return s.Node == n && (n.Initialized() || !wantsState) }) != nil {
		copied = n.Disk.Copy()
	}
	o.world.WaitFor(o.world.Stable)
	return copied
}
