package plan

import (
	"math"
	"slices"
	"time"

	"multipaxos/impl/paxos"
	"multipaxos/impl/sim"
)

// This file draws the runs that have Users: groups of callers, which load the cluster while one
// fault strikes. [Users] says what such a run must achieve.
//
// The lists of oneOf are samples of plausible values, in which a repeated value is more likely.

// The users stay for so many of their longest deadlines: one before the fault, at most one during
// it, three to recover, and two that are judged.
const usersDeadlines = 1 + 1 + recoveryDeadlines + 2

// costRatio is how many times cheaper than the others the calls of some groups are.
const costRatio = 1000

// WithUsers returns the options of a run with Users. Most such users can be served in order, and most
// meet one pause or failure.
func WithUsers(seed uint64) Options { return dice{sim.Seeded(seed)}.drawUsers(seed) }

func (d dice) drawUsers(seed uint64) Options {
	o := WithDefaults(d.environment(seed))
	o.useDefaults()
	o.limitState()
	o.limitStateTime()
	o.Echo = false                                    // it would repeat a fault for seconds
	o.KnownDeadlines = oneOf(d, 100, 100, 100, 50, 0) // percent
	o.Nodes = oneOf(d, 3, 3, 3, 5, 5, 1)
	o.LeaderTimeout = oneOf(d, 0, 0, 0, time.Second)
	o.Delay = oneOf(d, ms/20, ms/2, 5*ms, 20*ms, 40*ms)
	if o.Nodes > 1 && o.Delay > ms && !d.oneIn(3) {
		d.drawPlaces(&o)
	}

	// The usual clients go on beside the users, but take next to nothing of the capacity.
	o.steadyLoad(2, 20, 20, o.timeout())
	o.Sustain = 10 * o.timeout()
	const gigabit = 125e6 // bytes per second
	o.Rate = oneOf(d, gigabit, gigabit, gigabit/10, PromisedRate)

	o.Users = &Users{At: 10*o.timeout() + 40*o.Delay}
	d.addGroups(&o)
	deadline := o.Users.longestDeadline()
	o.Patience = 15*o.timeout() + 2*deadline
	o.Silence = 50*o.timeout() + 2*deadline
	if !d.oneIn(10) {
		percentOfDeadline := time.Duration(50 + d.Choose(50))
		d.addOutage(&o, o.Users.At+deadline*percentOfDeadline/100, deadline)
	}

	patience := oneOf(d, 1, 2, 2, 10) // one group in so many has no deadline
	for i := range o.Users.Groups {
		if d.oneIn(patience) {
			o.Users.Groups[i].Deadline = 0
		}
	}
	o.drawCallers()
	o.NoLoadControl = false // the run is made both ways
	return o
}

// addGroups draws one to three groups. It starts from their latency, and gives them the work that
// causes it, so that deadlines can be tight without being hopeless.
func (d dice) addGroups(o *Options) {
	idle := 5*o.Delay + 4*o.SyncTime + ms // a call at a follower, with jitter and a busy disk
	queue := oneOf(d, 20*ms, 100*ms, 200*ms, 400*ms, 800*ms)
	groups := make([]UserGroup, oneOf(d, 1, 2, 2, 3))
	for i := range groups {
		slack := oneOf(d, 1.25, 1.5, 1.8, 2.5, 4)
		groups[i].Deadline = max(PromisedDeadline, seconds(slack*(idle+queue).Seconds()).Truncate(ms))
	}
	o.Users.Groups = groups
	o.Users.For = usersDeadlines*o.Users.longestDeadline() + failoverTimeouts*o.timeout()

	// Pools use whatever the others leave, unless their workers pause.
	utilization := oneOf(d, 0.05, 0.2, 0.4, 0.4, 0.7)
	share := utilization / float64(len(groups))
	work := seconds(queue.Seconds() * (1 - utilization + share) / float64(len(groups)))
	for i := range groups {
		g := &groups[i]
		g.Reads = d.oneIn(4)
		if d.oneIn(2) {
			g.Nodes = slices.Compact([]paxos.Address{d.node(o), d.node(o)})
		}
		callsOfAllGroups := oneOf(d, 1000, 1000, 1000, 3000)
		d.addCallers(o, g, share, work, callsOfAllGroups/len(groups))
	}

	if len(groups) > 1 && d.oneIn(2) { // a background job at one member, and cheap calls at one
		const cheapCalls = 1500
		job, cheap, workers := &groups[0], &groups[1], oneOf(d, 1, 4)
		*job = UserGroup{Workers: workers, Nodes: []paxos.Address{d.node(o)}, Reads: job.Reads,
			Cost: min(work/time.Duration(workers), o.timeout()/2), Deadline: job.Deadline}
		*cheap = UserGroup{PerSecond: math.Ceil(cheapCalls / o.Users.For.Seconds()), Nodes: []paxos.Address{d.node(o)},
			Reads: cheap.Reads, Cost: job.Cost / costRatio, Deadline: cheap.Deadline}
	}
}

// addCallers gives a group callers that use a share of the capacity, and queue up to so much work.
// Each call takes so long that they make about the given number, which bounds the cost of the run.
func (d dice) addCallers(o *Options, g *UserGroup, share float64, work time.Duration, calls int) {
	perCall := seconds(share * o.Users.For.Seconds() / float64(calls))
	count := func() int { return max(1, int(work/perCall)) }

	switch oneOf(d, "pool", "pool", "pausing pool", "stream", "stream", "bursts", "bursts") {
	case "pool":
		perCall = o.Users.For / time.Duration(calls*len(o.Users.Groups))
		g.Workers = count()
	case "pausing pool":
		g.Workers = min(count(), calls/10)
		g.Every = seconds(float64(g.Workers) * perCall.Seconds() / share).Truncate(ms)
	case "stream":
		g.PerSecond = math.Ceil(share / perCall.Seconds())
		perCall = min(perCall, work/4) // chance queues a few
	case "bursts":
		g.Burst = min(count(), calls/4)
		g.Every = max(ms, seconds(float64(g.Burst)*perCall.Seconds()/share).Truncate(ms))
	}

	// The time goes to the state machine, with at most a tenth of it on a link, or to a slow link.
	const largest = 4000
	bytes := int(perCall.Seconds() * o.Rate)
	g.Cost = perCall.Truncate(time.Microsecond)
	if g.Reads {
		return
	}
	g.Size = min(oneOf(d, 10, 100, 1000), bytes/10)
	if bytes <= largest && d.oneIn(2) {
		g.Size, g.Cost = max(0, bytes-CommandOverhead), 0
	}
}

// addOutage adds one pause or failure, which lasts for up to a deadline, or for good.
func (d dice) addOutage(o *Options, at, deadline time.Duration) {
	f := Fault{At: at, Node: oneOf(d, 1, d.node(o)), For: deadline / oneOf[time.Duration](d, 1, 1, 2, 10)}
	f.Kind = oneOf(d, Pause, Pause, Cut, Cut, Stall, Hang, Kill, Kill, Stop)
	switch {
	case f.Kind == Kill && o.Nodes > 2 && !d.oneIn(3):
		f.For = o.Users.For
	case f.Kind != Kill && f.Kind != Stop && d.oneIn(2):
		f.Node = 0
	}
	o.schedule(f)
}
