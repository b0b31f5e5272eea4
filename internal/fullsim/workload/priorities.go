package workload

import (
	"multipaxos/internal/fullsim/oracle"
)

// exercisePriorities waits until the preferred member leads, whatever the faults have left behind.
// In some runs it then takes the leadership away from that member, and waits for its return.
func (w *Workload) exercisePriorities() {
	if len(w.Priorities) == 0 {
		return
	}
	w.awaitPreferred()

	leader := w.Node(w.Ballot.Leader)
	switch w.Random.IntN(8) {
	case 0:
		w.operator.transfer(w.operator.adminNode(), pick(w.World, w.Voters()...).ID, w.Patience)
	case 1:
		w.operator.transfer(leader, 0, w.Patience)
	case 2, 3:
		w.Disruptions++
		w.operator.shutDown(leader, w.UpTo(10*w.Timeout()))
		w.DisturbedAt = w.Now
	default:
		return
	}
	w.WaitFor(w.converged)
	w.awaitPreferred()
}

// awaitPreferred waits until the cluster is quiet. A resignation and a probation in a row may take
// longer than Progress allows, so that limit applies only once theirs has passed.
func (w *Workload) awaitPreferred() {
	until := w.Now + 2*oracle.PreferredTimeouts*w.Timeout()
	w.WaitFor(func() bool {
		if w.check.Priorities.ExpectsTransfer() && w.Now < until { // an echoed request can cause that at any time
			w.check.Progress.Milestone()
		}
		return w.check.Health.IsQuiet()
	})
}
