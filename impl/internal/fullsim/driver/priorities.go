package driver

import (
	"multipaxos/impl/internal/fullsim/oracle"
)

// exercisePriorities waits until the preferred member leads, whatever the faults have left behind.
// In some runs it then takes the leadership away from that member, and waits for its return.
func (w *Workload) exercisePriorities() {
	if len(w.world.Priorities) == 0 {
		return
	}
	w.awaitPreferred()

	leader := w.world.Node(w.world.Ballot.Leader)
	switch w.world.Random.IntN(8) {
	case 0:
		w.operator.transfer(w.operator.adminNode(), pick(w.world, w.world.Voters()...).ID, w.world.Patience)
	case 1:
		w.operator.transfer(leader, 0, w.world.Patience)
	case 2, 3:
		w.world.Disruptions++
		w.operator.shutDown(leader, w.world.UpTo(10*w.world.Timeout()))
		w.world.DisturbedAt = w.world.Now
	default:
		return
	}
	w.world.WaitFor(w.converged)
	w.awaitPreferred()
}

// awaitPreferred waits until the cluster is quiet. A resignation and a probation in a row may take
// longer than Progress allows, so that limit applies only once theirs has passed.
func (w *Workload) awaitPreferred() {
	until := w.world.Now + 2*oracle.PreferredTimeouts*w.world.Timeout()
	w.world.WaitFor(func() bool {
		if w.check.Priorities.ExpectsTransfer() && w.world.Now < until { // an echoed request can cause that at any time
			w.check.Progress.Milestone()
		}
		return w.check.Health.IsQuiet()
	})
}
