package plan

import (
	"time"

	"multipaxos/impl/sim"
)

// CrashLoop draws a run in which the leader crashes and restarts in a fixed rhythm, for longer than
// Progress lets a call wait. It often lives just long enough to begin an election, and not to finish
// one. In half of the runs it has the highest priority, so that its successor wants to hand back.
func CrashLoop(c sim.Chooser, seed uint64) Options {
	d := dice{c}
	o := Options{
		Seed: seed, Nodes: oneOf(d, 3, 3, 3, 5), Delay: oneOf(d, 5*ms, 20*ms, 40*ms, 70*ms, 70*ms),
		Clients: 3, Commands: 30, Pause: 50 * ms, Sustain: 200 * ms, Patient: true,
	}
	f := Fault{
		At: 2*time.Second + d.tenths(10), Kind: oneOf(d, Kill, Kill, Power), Node: 1, When: Leading, Follow: true,
		For: oneOf(d, 100*ms, 20*ms, d.tenths(5)), Repeat: 15 * time.Second,
		Between: oneOf(d, 2*o.Delay, 3*o.Delay, 4*o.Delay, d.tenths(10)) + time.Duration(d.Choose(50))*ms,
	}
	if d.oneIn(2) {
		o.Priorities, f.Follow = []int{1}, false
		if d.oneIn(4) { // it outlives its probation, and crashes around the transfer
			f.Between, f.Repeat = oneOf(d, 5*time.Second, 10*time.Second)+d.tenths(10), 30*time.Second
		}
	}
	o.schedule(f)
	o.drawCallers()
	return o
}
