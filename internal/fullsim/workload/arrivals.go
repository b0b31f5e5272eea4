package workload

import (
	"errors"
	"strconv"
	"time"

	"multipaxos/impl/member"
	"multipaxos/internal/fullsim/env"
	"multipaxos/internal/fullsim/plan"
)

// arrivals makes the calls of Options.Load. Unlike the other clients, they do not slow down when the
// cluster does.
type arrivals struct {
	*Load
	load          *plan.Load
	made, waiting int
}

func (a *arrivals) run() {
	a.Hold(a.load.At)
	a.WaitFor(a.check.Load.MayBegin)

	a.Logf("the load begins")
	a.check.Load.Begin()
	a.offer(a.load.PerSecond, a.load.For)

	a.Logf("the peak of the load ends")
	a.offer(a.load.Tail, a.check.Load.EndPeak())
	a.WaitFor(func() bool { return a.waiting == 0 })
	a.check.Load.End()
}

// offer starts callers as a Poisson process.
func (a *arrivals) offer(perSecond float64, d time.Duration) {
	nodes := plan.LoadedNodes(&a.Options)
	for until := a.Now + d; a.Now < until; {
		gap := a.Random.ExpFloat64() / perSecond * 1e9
		if gap >= float64(until-a.Now) {
			a.Hold(until - a.Now)
			return
		}
		a.Hold(time.Duration(gap))

		n := a.Node(nodes[a.made%len(nodes)])
		a.made++
		a.waiting++
		a.Go(func() {
			a.call(n)
			a.waiting--
		})
	}
}

// call makes one call. A patient caller repeats it for as long as the member is busy.
func (a *arrivals) call(n *env.Node) {
	isRead := a.Random.IntN(100) < a.load.Reads
	isPatient := a.load.Deadline == 0 || a.Random.IntN(100) < a.load.Patient
	timeout := a.load.Deadline
	if isPatient {
		timeout = env.Never
	}

	returned := a.check.Load.Arrived(n, isRead, isPatient)
	err := a.try(n, isRead, timeout)
	for isPatient && errors.Is(err, member.ErrBusy) {
		a.Wait(a.Timeout())
		err = a.try(n, isRead, timeout)
	}
	returned(err)
	a.check.Progress.Milestone()
}

func (a *arrivals) try(n *env.Node, isRead bool, timeout time.Duration) error {
	if isRead {
		a.queries++
		name := env.Loaded + "q" + strconv.Itoa(a.queries)
		return a.query(n, name, name, 0, timeout)
	}
	c := invoker(n)
	return a.attempt(c, a.newCommand(c, env.Loaded, a.load.Size), timeout)
}
