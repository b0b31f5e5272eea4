package oracle

import (
	"slices"
	"time"

	"multipaxos/impl/internal/fullsim/env"
	"multipaxos/impl/internal/fullsim/plan"
)

// Load checks what the callers of Options.Load get: most of the capacity, at every member, and normal
// service soon after the peak. It assumes nothing about the order in which calls are served.
//
// Lateness excuses nothing here. That is why it does not ask Health whether the cluster is quiet.
type Load struct {
	checker
	health *Health
	waste  *waste

	beganAt, peakEnd time.Duration
	normalAt         time.Duration // from when on calls must be quick again
	isActive         bool

	disruptions int
	faultAt     time.Duration // when a fault, an operator or a node that joins was last seen
	transferAt  time.Duration // when the priorities last called for another leader

	offered, served  plan.Demand // in the second half of the peak
	waiting, patient plan.Demand
	patientWork      time.Duration // the most that patient callers have waited for at one time
	patientCalls     []*arrival    // from the oldest that waits
	servedAt         perServer[lastServed]
}

// lastServed has the times at which a member last served a call of the load, or 0.
type lastServed struct{ command, read time.Duration }

// An arrival is a caller of the load.
type arrival struct {
	node                        *env.Node
	at                          time.Duration
	isRead, isPatient, returned bool
}

// The figures of docs/library/guarantees.md.
const (
	minGoodput        = 0.8
	recoveryTime      = 2 * time.Second
	readinessRate     = 100e6 / 8 // bytes a second on a link
	readinessTimeouts = 5         // package httpapi's limit for Status.Stalled
)

// minSample is the number of calls below which a ratio is mostly chance.
const minSample = 20

func newLoad(c checker, health *Health, ledger *ledger) *Load {
	o := &Load{checker: c, health: health, normalAt: env.Never}
	if c.world.Load != nil {
		o.waste = newWaste(c, o, ledger)
		c.world.On.Tick.Do(o.observe, o.checkPatient)
		c.world.On.Sampled.Do(o.checkReady)
	}
	return o
}

func (o *Load) observe() {
	isUnfit := func(n *env.Node) bool { return n.Unstable() || n.Faulty() || n.InMaintenance }
	if o.world.Disruptions != o.disruptions || o.world.ActiveFaults+len(o.health.admin) > 0 ||
		o.world.AnyNode(isUnfit) {
		o.faultAt = o.world.Now
	}
	o.faultAt = max(o.faultAt, o.world.DisturbedAt)
	o.disruptions = o.world.Disruptions

	// Once the load has begun, an election that it causes must not excuse itself.
	if !o.isActive && o.health.expectsTransfer() {
		o.transferAt = o.world.Now
	}
}

// MayBegin reports whether a new cluster has settled, or a fault has made it pointless to wait.
func (o *Load) MayBegin() bool {
	isDue := func(f plan.Fault) bool { return f.At <= o.world.Now }
	hasSettled := o.world.Now > max(o.faultAt, o.world.ChangedAt, o.world.EchoesUntil)+faultTimeouts*o.world.Timeout()
	return hasSettled || slices.ContainsFunc(o.world.Faults, isDue)
}

// observeFault records any fault since the last tick, and reports whether there has been one since
// shortly before the load.
func (o *Load) observeFault() bool {
	o.observe()
	return o.faultAt >= o.beganAt-faultTimeouts*o.world.Timeout()
}

func (o *Load) hasHadTransfer() bool {
	return max(o.transferAt, o.health.madeWayAt) >= o.beganAt-faultTimeouts*o.world.Timeout()
}

// enforcedWhenCalm is like enforced, for a clause that needs a cluster whose only trouble is the
// load. It too counts the check.
func (o *Load) enforcedWhenCalm(clause string, exceptions ...unless) bool {
	return o.enforced(clause, append([]unless{
		{o.observeFault(), "a fault or an operation"},
		{o.hasHadTransfer(), "priorities or places move the leadership"},
		{o.world.OldFormat || o.world.LowLimits, "release 2, or lowered limits"},
	}, exceptions...)...)
}

func (o *Load) work(d *plan.Demand) time.Duration {
	return d.Work(&o.world.Options, o.world.Ballot.Leader)
}

func (o *Load) usableCapacity() float64 {
	return plan.UsableCapacity(&o.world.Options, o.world.Ballot.Leader)
}

// Begin is called before the first call.
func (o *Load) Begin() {
	o.isActive = true
	o.beganAt = o.world.Now
	o.peakEnd = o.world.Now + o.world.Load.For
	o.waste.begin()
}

// isMeasuring leaves out the first half of the peak, in which even a queue that will collapse serves.
func (o *Load) isMeasuring() bool {
	return o.peakEnd-o.world.Load.For/2 <= o.world.Now && o.world.Now < o.peakEnd
}

// Arrived is called before a call. It returns what to call with the result.
func (o *Load) Arrived(n *env.Node, isRead, isPatient bool) (returned func(error)) {
	a := &arrival{node: n, at: o.world.Now, isRead: isRead, isPatient: isPatient}
	o.world.Stats.Load.Calls++
	o.waiting.Add(n.ID, isRead, 1)
	if o.isMeasuring() {
		o.offered.Add(n.ID, isRead, 1)
	}
	if isPatient {
		o.patient.Add(n.ID, isRead, 1)
		o.patientCalls = append(o.patientCalls, a)
	}
	return func(err error) { o.returned(a, err) }
}

func (o *Load) returned(a *arrival, err error) {
	n, stats := a.node, &o.world.Stats.Load
	a.returned = true
	o.waiting.Add(n.ID, a.isRead, -1)
	if err == nil {
		o.countServed(a)
	}

	if a.isPatient {
		o.patient.Add(n.ID, a.isRead, -1)
		stats.PatientWait = max(stats.PatientWait, o.world.Now-a.at)
		if o.enforcedWhenCalm(clausePatient) && err != nil {
			o.violate(clausePatient, "a call without a deadline fails at %v: %v", n, err)
		}
	}
	o.checkRecovered(a, err)
}

func (o *Load) countServed(a *arrival) {
	o.world.Stats.Load.Served++
	if o.isMeasuring() {
		o.served.Add(a.node.ID, a.isRead, 1)
	}
	if last := o.servedAt.of(a.node.Server); a.isRead {
		last.read = o.world.Now
	} else {
		last.command = o.world.Now
	}
}

// normalCall bounds the time of a call in the tail. It may meet a few others, a commit and a snapshot.
func (o *Load) normalCall() time.Duration {
	others := o.work(plan.MeanDemand(&o.world.Options, 10))
	return o.world.Timeout() + 2*plan.IdleCall(&o.world.Options) + others + 2*(o.world.CommitTime+o.world.StateTime)
}

func (o *Load) unlessShortDeadline() unless {
	return unless{o.world.Load.Deadline != 0 && o.world.Load.Deadline < plan.ShortestDeadline(&o.world.Options),
		"a short deadline"}
}

func (o *Load) unlessSlowHardware() unless {
	return unless{o.world.Rate < plan.PromisedRate || o.world.DiskRate < plan.PromisedDiskRate, "slow links or disks"}
}

// unlessOutputsFillLinks applies if a command takes a tenth more of the bottleneck at a follower
// than at the leader, whose outputs cross no link. The leader's own commands then crowd out the
// follower's.
func (o *Load) unlessOutputsFillLinks() unless {
	var one plan.Demand
	one.Add(1, false, 1)
	atLeader, atFollower := one.Work(&o.world.Options, 1), one.Work(&o.world.Options, 2)
	return unless{atFollower > atLeader*11/10 && len(o.world.Nodes) > 1, "outputs fill the links"}
}

func (o *Load) checkRecovered(a *arrival, err error) {
	isSlow := err != nil || o.world.Now-a.at > o.normalCall()
	if isSlow {
		o.world.Stats.Load.Recovery = max(o.world.Stats.Load.Recovery, a.at-o.peakEnd)
	}
	if a.at >= o.normalAt && o.enforcedWhenCalm(clauseRecovery, o.unlessShortDeadline()) && isSlow {
		o.violate(clauseRecovery, "%v after the peak, a call at %v still takes %v (error: %v); up to %v is normal",
			a.at-o.peakEnd, a.node, o.world.Now-a.at, err, o.normalCall())
	}
}

// checkPatient checks that later calls do not starve a caller without a deadline. It may have to
// outlast the impatient ones, and to wait for all patient ones while those get half the goodput.
func (o *Load) checkPatient() {
	o.patientWork = max(o.patientWork, o.work(&o.patient))
	for len(o.patientCalls) > 0 && o.patientCalls[0].returned {
		o.patientCalls = o.patientCalls[1:]
	}
	if len(o.patientCalls) == 0 {
		return
	}

	oldest := o.patientCalls[0]
	queue := time.Duration(float64(2*o.patientWork) / minGoodput)
	allowed := callTimeouts*o.world.Timeout() + o.normalCall() + 2*o.world.Load.Deadline + queue
	waited := o.world.Now - oldest.at
	if waited > allowed && o.enforcedWhenCalm(clausePatient, o.unlessOutputsFillLinks()) {
		o.violate(clausePatient, "a call without a deadline has waited at %v for %v, although such calls never "+
			"had over %v of work", oldest.node, waited, o.patientWork)
	}
}

// checkReady checks that a member which has just served a call would pass a readiness probe.
func (o *Load) checkReady(s *env.Server) {
	last := o.servedAt.of(s)
	servedAt := max(last.command, last.read)
	if servedAt == 0 || o.world.Now-servedAt > o.world.Timeout() {
		return
	}

	status := s.Member.Status()
	wasDelayed := s.Node.HasHostFault() || o.world.Now-s.Node.FaultEndedAt <= 2*o.world.Timeout()
	isStalled := status.Stalled > readinessTimeouts*status.LeaderTimeout
	servesCommands := o.world.Now-last.command <= o.world.Timeout()
	enforced := o.enforced(clauseReady, o.unlessSlowHardware(), o.unlessOutputsFillLinks(),
		unless{o.world.Rate < readinessRate, "the first windows may fill the links for too long"},
		unless{wasDelayed, "a fault may have delayed the response"},
		unless{!servesCommands && (o.observeFault() || o.hasHadTransfer()),
			"a fault or a transfer may hold up only commands"})
	if enforced && isStalled {
		o.violate(clauseReady, "%v has served a call %v ago, but reports a stall of %v", s.Node, o.world.Now-servedAt,
			status.Stalled)
	}
	if status.Leader == 0 && o.enforcedWhenCalm(clauseReady, o.unlessSlowHardware()) {
		o.violate(clauseReady, "%v has served a call %v ago, but reports no leader", s.Node, o.world.Now-servedAt)
	}
}

// EndPeak checks the peak, and returns how long the tail must last to show the recovery.
func (o *Load) EndPeak() (tail time.Duration) {
	o.checkNoStarvation()
	o.checkGoodput()
	if o.world.Load.Tail == 0 {
		return 0
	}

	observed := 10 * o.world.Timeout()
	spare := minGoodput*o.usableCapacity() - o.work(plan.MeanDemand(&o.world.Options, o.world.Load.Tail)).Seconds()
	if !o.enforcedWhenCalm(clauseRecovery, o.unlessSlowHardware(), unless{spare < minGoodput/4, "a heavy tail"}) {
		return observed
	}

	// The backlog is gone once the spare capacity can have served it. Callers give up on all of it but
	// the work of one deadline, which is served in order while the tail queues behind it.
	drain := func(d *plan.Demand) time.Duration { return time.Duration(float64(o.work(d)) / spare) }
	surplus := min(drain(&o.waiting), time.Duration(float64(o.world.Load.Deadline)/spare)+drain(&o.patient))
	o.normalAt = o.world.Now + surplus + recoveryTime
	return o.normalAt + observed - o.world.Now
}

// checkGoodput weighs calls by their time at the bottleneck, so cheap reads cannot replace commands.
func (o *Load) checkGoodput() {
	stats, measured := &o.world.Stats.Load, o.world.Load.For.Seconds()/2
	stats.Offered = o.work(&o.offered).Seconds() / measured
	stats.Goodput = o.work(&o.served).Seconds() / measured

	// Below the capacity, chance decides how many calls are in flight when the measurement ends.
	inFlight := o.normalCall().Seconds() / measured
	possible := min(o.usableCapacity(), stats.Offered*(1-inFlight))
	isPromised := o.enforcedWhenCalm(clauseGoodput, o.unlessSlowHardware(), o.unlessOutputsFillLinks(),
		o.unlessShortDeadline(), o.unlessShortPeak())
	if isPromised && stats.Goodput < minGoodput*possible {
		o.violate(clauseGoodput, "callers offer %.0f %% of the capacity, and get %.0f %%", 100*stats.Offered,
			100*stats.Goodput)
	}
}

func (o *Load) unlessShortPeak() unless {
	return unless{o.world.Load.For < 4*o.normalCall() || o.world.Stats.Load.Calls < 2*minSample, "a short peak"}
}

// checkNoStarvation checks that a member serves some of its calls, and of its commands, if another
// one serves many. Whether any member does is a matter of goodput.
func (o *Load) checkNoStarvation() {
	nodes := plan.LoadedNodes(&o.world.Options)
	var calls, commands []int
	for _, id := range nodes {
		calls = append(calls, int(o.served[id].Commands+o.served[id].Reads))
		commands = append(commands, int(o.served[id].Commands))
	}
	o.world.Stats.Load.Shares = calls
	if len(nodes) < 2 {
		return
	}

	starves := func(shares []int) bool { return slices.Min(shares) == 0 && slices.Max(shares) >= minSample }
	enforced := o.enforcedWhenCalm(clauseNoStarvation, o.unlessOutputsFillLinks(), o.unlessShortDeadline(),
		o.unlessShortPeak())
	if enforced && (starves(calls) || starves(commands)) {
		o.violate(clauseNoStarvation, "%v are equally loaded, but serve %v calls, of which %v are commands; %v leads",
			nodes, calls, commands, o.world.Ballot.Leader)
	}
}

// End is called when all calls have returned.
func (o *Load) End() {
	o.waste.end()
	o.isActive = false
	o.world.Logf("the load has ended: %v", o.world.Stats.Load)
}
