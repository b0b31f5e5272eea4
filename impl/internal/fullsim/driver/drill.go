package driver

import (
	"multipaxos/impl/internal/fullsim/env"
	"multipaxos/impl/internal/fullsim/plan"
)

// drill waits until the cluster is quiet, and then uses it. Whatever the faults have left behind
// must do no harm now. It ends with one operation or failure.
func (w *Workload) drill() {
	w.check.Progress.Milestone()
	w.awaitPreferred()
	w.world.Logf("the cluster is quiet: the final calls begin")

	w.world.InParallel(2*len(w.world.Nodes), func(i int) {
		n := w.world.Nodes[i/2]
		for range 3 {
			w.world.Wait(w.world.UpTo(w.world.Delay + w.world.SyncTime))
			if w.world.OneIn(2) {
				w.Load.invoke(n, "c", 1+w.world.Random.IntN(min(w.world.Largest, 40_000)), w.world.Patience)
			} else {
				_ = w.Load.read(n, 0, w.world.Patience)
			}
		}
	})
	w.check.Progress.Milestone()

	n, leader := w.randomNode(), w.world.Node(w.world.Ballot.Leader)
	switch w.world.Random.IntN(8) {
	case 0:
		w.operator.transferLeadership(n, w.world.Patience)
	case 1:
		w.operator.activateVersion(w.operator.adminNode())
	case 2:
		w.operator.maintain(leader, plan.Fault{Kind: plan.Leave, Node: leader.ID})
	case 3:
		w.backUp(n, w.timeout())
	case 4:
		w.failOver(n)
	case 5:
		w.failOver(leader)
	case 6: // the calls above have replaced any large output, which Quiescence is to look for
		if w.world.Workload == nil && !w.world.LowLimits {
			w.Load.invoke(n, env.Verbose, 10, w.world.Patience)
		}
	case 7:
		w.Load.forgeKeys(n)
		w.Load.reuseKey(n)
		w.operator.salvageCopies()
	}
}

// failOver kills a node and calls the others, and then restarts it and calls it too.
func (w *Workload) failOver(victim *env.Node) {
	if !w.canLoseNode() || !w.check.Health.IsQuiet() {
		return
	}
	use := func(n *env.Node) {
		w.Load.invoke(n, "c", 10, w.world.Patience)
		_ = n.Call("Read", w.world.Patience, reading("q"))
	}

	victim.Held++
	victim.Crash(w.world.OneIn(2))
	w.world.InParallel(len(w.world.Nodes), func(i int) {
		if n := w.world.Nodes[i]; n != victim {
			use(n)
		}
	})

	victim.Release()
	w.world.WaitFor(victim.Up)
	if victim.Server.Member.Err() == nil && w.world.State <= 1000 {
		use(victim)
	}
}
