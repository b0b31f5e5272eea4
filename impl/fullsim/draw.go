package fullsim

import (
	"cmp"
	"slices"
	"time"

	"multipaxos/impl/paxos"
	"multipaxos/impl/sim"
	"multipaxos/impl/transfer"
	"multipaxos/impl/workload"
)

const ms = time.Millisecond

// Random returns the options that a seed names. Those of every tenth seed are small and
// [Options.Traceable]. Seeds take the scenarios in turn, so any 73 consecutive ones have them all.
func Random(seed uint64) Options {
	const stride = 18 // spreads the copies of a scenario
	o := dice{sim.Seeded(seed)}.draw(seed, scenarios[seed*stride%uint64(len(scenarios))])
	if seed%10 == 0 {
		o = o.traceable()
		o.Commands, o.Largest, o.State = min(o.Commands, 100), min(o.Largest, 1000), min(o.State, 1000)
		o.Faults = slices.DeleteFunc(o.Faults, func(f Fault) bool { return f.Kind == Crowd || f.For > 10*time.Second })
	}
	return o
}

// A dice draws options. Its first choice is always the mildest.
type dice struct{ sim.Chooser }

func oneOf[T any](d dice, values ...T) T { return values[d.Choose(len(values))] }

func (d dice) oneIn(n int) bool                 { return d.Choose(n) == n-1 }
func (d dice) node(o *Options) paxos.Address    { return paxos.Address(1 + d.Choose(o.Nodes)) }
func (d dice) tenths(most int) time.Duration    { return time.Duration(1+d.Choose(most)) * 100 * ms }
func (d dice) around(threshold, margin int) int { return threshold - margin + d.Choose(2*margin) }

// Draw draws the options of a run. Most runs are swarm tests: they enable a random subset of the
// features and kinds of faults, since faults that are always on mask each other. The others aim
// at a situation that independent faults seldom produce.
func Draw(c sim.Chooser, seed uint64) Options {
	d := dice{c}
	return d.draw(seed, oneOf(d, scenarios...))
}

// A scenario adds faults to the options, and adapts the others to them.
type scenario func(dice, *Options)

func times(n int, s scenario) []scenario { return slices.Repeat([]scenario{s}, n) }

// The expensive scenarios are rare. The length is a prime, so each has its turn in traceable seeds.
var scenarios = slices.Concat(times(18, dice.swarm), times(2, dice.busyInvokers), times(5, dice.lifeCycle),
	times(4, dice.outage), times(4, dice.membership), times(3, dice.laggard), times(2, dice.overload),
	times(2, dice.fullDisks), times(2, dice.conversion), times(2, dice.fullSessionTable), times(6, dice.deployment),
	times(2, dice.slowMembers), times(2, dice.slowRestore), times(2, dice.staged), times(2, dice.manyReads),
	times(5, dice.faultless), times(2, dice.filteredLeaders), times(2, dice.quarantine), times(2, dice.lateMembers),
	[]scenario{dice.failingSnapshots, dice.longLogs, dice.damagedTransfer, dice.leaderChanges})

func (d dice) draw(seed uint64, s scenario) Options {
	o := d.environment(seed)
	s(d, &o)
	// The limits must leave room for all commands in flight, as the real ones do.
	o.LowLimits = o.LowLimits && o.Largest <= 5000
	o.Minimal = o.Versions <= 1 && d.oneIn(8)
	o.ApplyTime, o.Drill = oneOf(d, 0, 0, ms, 15*ms), true
	if o.Commands > 1000 {
		o.ApplyTime = min(o.ApplyTime, ms)
	}
	return o
}

// environment draws everything but the faults.
func (d dice) environment(seed uint64) Options {
	o := Options{
		Seed: seed, Nodes: oneOf(d, 3, 3, 3, 3, 5, 4, 2, 1),

		Clients: 1 + d.Choose(12), Commands: 100 * (1 + d.Choose(8)), Pause: oneOf(d, 10*ms, ms, 0, 50*ms),
		Away: oneOf(d, 0, 0, time.Second, 5*time.Second), Patience: 3 * time.Second,
		Sustain: oneOf(d, 0, time.Second, time.Second), Cancel: oneOf(d, 0, 50, 5), Watchers: d.oneIn(4),
		Stale: oneOf(d, 0, 5*ms, 2*time.Second),

		Rate: oneOf(d, 125e6, 12.5e6), Delay: oneOf(d, ms/20, ms/2, 5*ms), Late: d.oneIn(2), Echo: d.oneIn(3),
		SyncTime: oneOf(d, ms/20, ms, 10*ms), DiskRate: oneOf(d, 500e6, 50e6),

		StateTime: oneOf(d, 0, 20*ms, 500*ms), Snapshots: oneOf(d, Forked, Streamed, Blocking),
		Versions: oneOf(d, 0, 2, 3), OldFormat: d.oneIn(5), Init: seed%4 >= 2,

		CheckpointBytes: oneOf(d, 1_000_000, 10_000, 1, 0), Window: oneOf[paxos.Slot](d, 1000, 10, 1),
		CompareEvery: oneOf(d, 0, time.Second, 3*time.Second),
	}
	o.LowLimits, o.Zeros = d.oneIn(3), d.oneIn(3)
	// Messages are framed, deduplicated and batched differently from these sizes on.
	o.Largest = oneOf(d, 100, 10, 100, 100, d.around(1<<10, 60), d.around(4<<10, 60), d.around(32<<10, 60),
		oneOf(d, d.around(256<<10, 60), maxPayload))
	if o.Largest > 2000 {
		o.Commands, o.Rate, o.Seldom = max(50, o.Commands*2000/o.Largest), 125e6, oneOf(d, 0, 10)
	}
	// Large snapshots travel in chunks, and have files of their own.
	o.State = oneOf(d, 0, 1000, 0, 1000, oneOf(d, d.around(transfer.PieceSize, 300), d.around(1<<20, 300), 2_100_000))
	if o.State > 1000 && o.CheckpointBytes == 1 {
		o.CheckpointBytes = 10_000
	}
	return o
}

// kinds draws the subset of kinds that a run uses, each as often as its weight says.
func (d dice) kinds(o *Options, keep func(behavior) bool) (kinds []Kind) {
	share := oneOf(d, 2, 4, 8)
	for _, b := range behaviors {
		rare := (b.kind == Upgrade || b.kind == Rollback || b.kind == Retire) && o.Versions <= 1 && !d.oneIn(4) ||
			(b.kind == Crowd || b.kind == Hoard) && !d.oneIn(16)
		if keep(b) && !rare && d.oneIn(share) {
			kinds = append(kinds, slices.Repeat([]Kind{b.kind}, b.weight)...)
		}
	}
	return append(kinds, Kill)
}

func (d dice) fault(o *Options, kind Kind, at time.Duration) Fault {
	f := Fault{At: at, Kind: kind, Node: d.node(o), For: d.tenths(20)}
	if d.oneIn(4) {
		f.For = time.Duration(1+d.Choose(50)) * ms
	}
	switch kind {
	case Kill, Full, Stop, Power:
		if d.oneIn(5) {
			f.Node = 0
		} else if kind == Power {
			f.Then = d.Choose(40)
		}
	case IOError:
		f.Then = d.Choose(oneOf(d, 20, 5))
	case Diverge:
		o.CompareEvery = cmp.Or(o.CompareEvery, time.Second)
	}
	return f
}

// add adds a fault, and often another that makes it bite.
func (d dice) add(o *Options, kind Kind, at time.Duration) {
	f := d.fault(o, kind, at)
	o.Faults = append(o.Faults, f)
	if !d.oneIn(2) {
		return
	}
	switch kind {
	case Lose: // and apply the slots around its admission together
		o.Faults = append(o.Faults, Fault{At: at + f.For, Kind: Stall, Node: f.Node, For: d.tenths(20)})
	case Leave: // while another node is down
		o.Faults[len(o.Faults)-1].At += 2500 * ms
		o.Faults = append(o.Faults, Fault{At: at, Kind: Kill, Node: d.node(o), For: 7 * time.Second})
	case Upgrade: // and soon drop the old version
		o.Faults = append(o.Faults, Fault{At: at + f.For + d.tenths(20), Kind: Retire, Node: d.node(o), For: 100 * ms})
	case Flood:
		o.Faults = append(o.Faults, Fault{At: at, Kind: Cut, Node: f.Node, For: f.For + 2*time.Second})
	case IOError, SnapshotError: // during recovery
		o.Faults = append(o.Faults, Fault{At: at, Kind: Kill, Node: f.Node, For: d.tenths(10)})
	case Diverge: // while another node needs a snapshot
		o.Faults = append(o.Faults, Fault{At: at + d.tenths(30), Kind: Cut, Node: d.node(o), For: d.tenths(30)},
			Fault{At: at + d.tenths(30), Kind: Transfer, Node: f.Node, For: time.Second})
	}
}

// addFaults adds count faults, and the conversion of the data directories at any time among them.
func (d dice) addFaults(o *Options, kinds []Kind, count int) {
	at, gap := time.Duration(0), oneOf(d, 100*ms, 100*ms, 10*ms)
	for range count {
		at += time.Duration(1+d.Choose(10)) * gap
		d.add(o, oneOf(d, kinds...), at)
		if last := &o.Faults[len(o.Faults)-1]; last.Node != 0 && d.oneIn(8) {
			last.When, last.Follow = oneOf(d, stages...), d.oneIn(2)
		}
	}
	if o.OldFormat && !d.oneIn(4) {
		o.Faults = append(o.Faults, Fault{At: time.Duration(d.Choose(int(at/ms)+1)) * ms, Kind: Convert, Node: 1})
	}
}

func (d dice) swarm(o *Options) {
	d.addFaults(o, d.kinds(o, func(behavior) bool { return true }), oneOf(d, 3, 10, 10, 20))
}

// busyInvokers keeps commands of the members' own sessions waiting in their queues, also when an
// upgrade of the session protocol replaces those sessions.
func (d dice) busyInvokers(o *Options) {
	o.BusyInvokers, o.OldFormat, o.Clients, o.Commands = true, !d.oneIn(4), 1, 1000
	o.Largest, o.State, o.Pause, o.Away, o.SyncTime = min(o.Largest, 100), min(o.State, 1000), 5*ms, 0, 10*ms
	d.addFaults(o, d.kinds(o, func(behavior) bool { return true }), oneOf(d, 3, 10))
}

// faultless keeps a quiet cluster busy, with nothing but the mistakes of clients and an operation
// or two.
func (d dice) faultless(o *Options) {
	o.Commands, o.Away, o.Sustain, o.State = min(o.Commands, 300), 0, 0, min(o.State, 1000)
	o.Pause = 4 * time.Second * time.Duration(o.Clients) / time.Duration(o.Commands)
	for range 3 {
		kind := oneOf(d, Misuse, Misuse, Misuse, ForgeKey, ReuseKey, Backup, Salvage, Flood)
		o.Faults = append(o.Faults, d.fault(o, kind, 1500*ms+d.tenths(20)))
	}
	kind := oneOf(d, Transfer, Transfer, Transfer, Leave, Promote, Diverge)
	o.Faults = append(o.Faults, d.fault(o, kind, 2500*ms+d.tenths(10)))
}

// quarantine has a member whose state diverges, and operations that meet its quarantine.
func (d dice) quarantine(o *Options) {
	o.Nodes, o.Clients, o.Commands, o.Sustain = max(o.Nodes, 3), min(o.Clients, 4), 100, 500*ms
	o.State, o.Largest, o.CompareEvery = min(o.State, 1000), min(o.Largest, 5000), time.Second
	o.Faults = append(o.Faults, Fault{At: time.Second + d.tenths(10), Kind: Diverge, Node: d.node(o), For: d.tenths(20)})
	if d.oneIn(3) { // another member needs a snapshot meanwhile, and may get the wrong state
		o.Nodes, o.CheckpointBytes, o.Window, o.CompareEvery, o.Sustain = 3, 1, 1, 3*time.Second, 100*ms
		o.StateTime, o.Faults[0].Node = min(o.StateTime, 20*ms), 1
		o.Faults = append(o.Faults, Fault{At: o.Faults[0].At - 100*ms, Kind: Cut, Node: 2 + d.node(o)%2, For: 600 * ms})
		return
	}
	d.addStagedFaults(o, []Stage{Quarantined}, 2*time.Second, d.Choose(3))
}

// failingSnapshots has the checkpoints of a large state fail that cannot fork, and is replayed for
// them.
func (d dice) failingSnapshots(o *Options) {
	o.Nodes, o.Commands, o.Largest, o.Sustain = min(o.Nodes, 3), 100, min(o.Largest, 5000), 200*ms
	o.Snapshots, o.State, o.StateTime = Blocking, 1_100_000, min(o.StateTime, 20*ms)
	o.Clients, o.CheckpointBytes, o.Window, o.CompareEvery = min(o.Clients, 4), 1000, 1, time.Second
	o.LowLimits = true // or the transfers of the bootstrap would postpone checkpoints for ten seconds
	for i := range time.Duration(4) {
		kind := oneOf(d, SnapshotError, SnapshotError, IOError)
		o.Faults = append(o.Faults, d.fault(o, kind, 2*time.Second+i*700*ms))
	}
	o.Faults = append(o.Faults, d.fault(o, Kill, 5*time.Second))
}

// staged has faults that wait for the stages of other operations.
func (d dice) staged(o *Options) {
	o.Nodes, o.Commands, o.Largest, o.Sustain = max(o.Nodes, 3), min(o.Commands, 200), min(o.Largest, 5000), 100*ms
	o.Clients, o.CheckpointBytes, o.Window, o.CompareEvery = min(o.Clients, 4), 1, 1, time.Second
	o.State, o.StateTime, o.Versions = min(o.State, 1000), 20*ms, 2
	d.addFaults(o, []Kind{Leave, Transfer, Upgrade, Lose, Cut, Kill}, 6)
	d.addStagedFaults(o, stages, 300*ms, 8)
}

// manyReads restarts a node whose reads have used many request IDs, but written little.
func (d dice) manyReads(o *Options) {
	o.LowLimits, o.OldFormat, o.CheckpointBytes, o.Commands, o.Sustain = true, false, 0, 50, time.Second
	o.Nodes, o.State, o.Largest, o.Delay, o.SyncTime = max(o.Nodes, 2), min(o.State, 1000), 100, ms/20, ms/20
	node := d.node(o)
	for i := range time.Duration(3) {
		o.Faults = append(o.Faults, Fault{At: time.Second + i*500*ms, Kind: Flood, Node: node, For: 500 * ms})
	}
	o.Faults = append(o.Faults, Fault{At: 2500 * ms, Kind: oneOf(d, Kill, Power, Stop), Node: node, For: 100 * ms})
}

// outage has one or two faults that last from seconds to many minutes.
func (d dice) outage(o *Options) {
	lasts := oneOf(d, 15*time.Second, 15*time.Second, 40*time.Second, 70*time.Second, 6*time.Minute)
	o.Clients, o.Commands, o.Sustain, o.Watchers = min(o.Clients, 4), min(o.Commands, 200), lasts/10, false
	o.State, o.Largest, o.CompareEvery = min(o.State, 1000), min(o.Largest, 5000), 0
	if lasts > time.Minute && !d.oneIn(4) { // with fewer heartbeats, the run is cheaper
		o.LeaderTimeout, o.Patience, o.Silence = time.Second, 15*time.Second, 50*time.Second
	}
	d.addFaults(o, d.kinds(o, func(b behavior) bool { return b.kind != Diverge }), 3)
	kinds := append(d.kinds(o, func(b behavior) bool { return b.traits&anyLength != 0 }), Cut, Cut)
	for range 1 + d.Choose(2) {
		o.Faults = append(o.Faults, Fault{At: d.tenths(30), Kind: oneOf(d, kinds...), Node: d.node(o), For: lasts})
	}
}

// lifeCycle upgrades, backs up, salvages and restores a cluster, in any order.
func (d dice) lifeCycle(o *Options) {
	o.Versions, o.Sustain, o.Commands = max(o.Versions, oneOf(d, 2, 0)), 500*ms, min(o.Commands, 200)
	o.State, o.Largest = oneOf(d, o.State, 1<<20), min(o.Largest, 5000) // a snapshot with a file of its own
	at := time.Duration(0)
	for range 6 {
		at += d.tenths(15)
		kind := oneOf(d, Upgrade, Upgrade, Restore, Restore, Salvage, Salvage, Salvage, Rebuild, Rollback, Lose, Flip,
			Unmount)
		d.add(o, kind, at)
	}
	d.addFaults(o, d.kinds(o, func(behavior) bool { return true }), 3)
}

// conversion converts data directories whose write-ahead logs are large, and have slots that were
// decided without the node's vote. Then the nodes restart, mostly before their next checkpoint.
func (d dice) conversion(o *Options) {
	o.OldFormat, o.Nodes, o.CheckpointBytes, o.Window = true, max(o.Nodes, 3), 0, 1000
	o.Commands, o.Largest, o.Seldom, o.Rate, o.Away, o.Pause = 150, 30_000, 1, 125e6, 0, time.Duration(o.Clients)*20*ms
	o.State = min(o.State, 1000)
	for i := range time.Duration(3) { // each of three nodes misses some votes
		o.Faults = append(o.Faults, Fault{At: 300*ms + i*700*ms, Kind: oneOf(d, Deaf, Kill, Cut),
			Node: paxos.Address(3 - i), For: 200*ms + d.tenths(3)})
	}
	at := 1500*ms + d.tenths(20)
	restart := at + d.tenths(10)/oneOf[time.Duration](d, 10, 10, 1)
	o.Faults = append(o.Faults, Fault{At: at, Kind: Convert, Node: 1},
		Fault{At: restart, Kind: oneOf(d, Kill, Power, Stop), For: 100 * ms})
}

// longLogs damages data directories whose checkpoints refer to earlier segments.
func (d dice) longLogs(o *Options) {
	o.Nodes, o.CheckpointBytes, o.Window, o.State = 3, 1_500_000, 1000, min(o.State, 1000)
	o.Commands, o.Largest, o.Seldom, o.Rate, o.Away, o.Pause = 120, 40_000, 1, 125e6, 0, time.Duration(o.Clients)*20*ms
	for range 8 {
		d.add(o, oneOf(d, Inspect, Inspect, Salvage, Flip, Truncate, Unlink), time.Second+d.tenths(20))
	}
}

// damagedTransfer damages a snapshot file at either end of its transfer.
func (d dice) damagedTransfer(o *Options) {
	o.Nodes, o.Clients, o.Commands, o.Largest, o.Pause, o.Away, o.Sustain = 3, 1, 200, 100, 0, 0, time.Second
	o.State, o.StateTime, o.CheckpointBytes, o.Window, o.Rate = 1_100_000, 20*ms, 1, 1, 125e6
	node := d.node(o)
	// The transfers of the bootstrap postpone checkpoints, and so any maintenance, for ten seconds.
	o.Faults = append(o.Faults, Fault{At: 11 * time.Second, Kind: Cut, Node: node, For: 2 * time.Second},
		Fault{At: 12950 * ms, Kind: oneOf(d, Flip, Flip, Truncate), Node: oneOf(d, node, d.node(o)), For: time.Second})
}

// membership removes and adds members, often while another one is down or the leader changes.
func (d dice) membership(o *Options) {
	o.Nodes, o.Clients, o.Commands, o.Sustain = oneOf(d, 3, 3, 4, 4, 2, 5), min(o.Clients, 4), 100, time.Second
	o.State, o.Largest = min(o.State, 1000), min(o.Largest, 5000)
	if d.oneIn(4) {
		d.removalsBesideOutage(o)
		return
	}
	for i := range time.Duration(2) {
		at, kind, node := 2*time.Second+i*7*time.Second, oneOf(d, Leave, Leave, Leave, Grow), d.node(o)
		other := Fault{At: at, Kind: oneOf(d, Kill, Kill, Cut, Transfer, Leave), Node: d.node(o), For: 4 * time.Second}
		if other.Kind == Transfer {
			other.Node = node
		}
		o.Faults = append(o.Faults, other,
			Fault{At: at + oneOf(d, 2500*ms, 2500*ms, d.tenths(3)), Kind: kind, Node: node, For: d.tenths(5)})
	}
	d.addFaults(o, d.kinds(o, func(b behavior) bool { return b.kind != Diverge }), oneOf(d, 0, 3))
}

// removalsBesideOutage removes members of four while another is down. One removal is then safe, but
// two are not, although each would pass its check alone.
func (d dice) removalsBesideOutage(o *Options) {
	o.Nodes = 4
	for i := range time.Duration(3) {
		at, down := 2*time.Second+i*7*time.Second, d.node(o)
		o.Faults = append(o.Faults, Fault{At: at, Kind: Kill, Node: down, For: 4 * time.Second},
			Fault{At: at + 2500*ms, Kind: Leave, Node: down%4 + 1, For: d.tenths(5)})
	}
}

// deployment has operations and mistakes that need a certain size of cluster, or each other.
func (d dice) deployment(o *Options) {
	o.Clients, o.Commands, o.Sustain = min(o.Clients, 4), 100, time.Second
	o.State, o.Largest = min(o.State, 1000), min(o.Largest, 5000)
	plan := oneOf(d, []struct {
		nodes int
		steps []Kind
	}{
		{1, []Kind{Grow, Grow, Misstart, Misstart, Lose}},
		{oneOf(d, 3, 3, 2, 5), []Kind{Foreign, Foreign}},
		{oneOf(d, 4, 5), []Kind{StaleRemove}},
		{3, []Kind{Diverge}},
		{oneOf(d, 3, 3, 1, 2), []Kind{Learn, Move, Learn, Promote}},
		{oneOf(d, 3, 2), []Kind{Move, Move, Move, Lose}},
	}...)
	o.Nodes = plan.nodes
	for i, kind := range plan.steps {
		o.Faults = append(o.Faults, d.fault(o, kind, time.Duration(i+1)*1500*ms))
	}
	d.addFaults(o, d.kinds(o, func(b behavior) bool { return b.kind != Diverge }), oneOf(d, 0, 3, 10))
}

// fullSessionTable has too many sessions, or too many bytes of responses in them.
func (d dice) fullSessionTable(o *Options) { oneOf(d, d.crowds, d.crowds, d.hoarding)(o) }

// hoarding evicts responses, and restarts a node meanwhile.
func (d dice) hoarding(o *Options) {
	o.Nodes, o.Commands, o.Largest, o.State, o.Rate, o.OldFormat = min(o.Nodes, 3), 100, 100, 0, 125e6, false
	o.CheckpointBytes = oneOf(d, 0, 1000)
	o.Faults = append(o.Faults, Fault{At: time.Second, Kind: Hoard, Node: d.node(o)})
	d.add(o, oneOf(d, Kill, Power, Transfer), time.Second+d.tenths(10))
}

// overload has more waiting commands than fit in one proposal, and more new ones than a node may
// keep in memory.
func (d dice) overload(o *Options) {
	o.Clients, o.Commands, o.Largest, o.Seldom, o.Pause, o.Rate = 12, 400, 60_000, 1, 0, 125e6
	o.Nodes, o.CheckpointBytes, o.Window, o.SyncTime, o.StateTime = 3, 10_000, 1000, 10*ms, 20*ms
	o.State, o.Cancel = min(o.State, 1000), 0
	if d.oneIn(2) { // the first leader falls silent, but its connections stay open
		o.Faults = append(o.Faults, Fault{Past: 50, Kind: Pause, Node: 1, For: 12 * time.Second})
	}
}

// crowds opens so many sessions that the cluster forgets those of idle clients, and only those.
func (d dice) crowds(o *Options) {
	o.Largest, o.Commands, o.Pause, o.Away, o.Echo, o.Cancel = 100, 1000, 10*ms, 3*time.Second, false, 0
	o.State, o.CheckpointBytes = min(o.State, 1000), max(o.CheckpointBytes, 10_000)
	for i := range time.Duration(3) {
		o.Faults = append(o.Faults, Fault{At: time.Second + i*3*time.Second, Kind: Crowd, Node: d.node(o),
			For: []time.Duration{2 * time.Second, 200 * ms}[i%2]})
	}
	if d.oneIn(2) { // the session of a pending command expires
		o.Nodes = max(o.Nodes, 3)
		for _, crowd := range o.Faults {
			o.Faults = append(o.Faults, Fault{At: crowd.At - 100*ms, Kind: Strand,
				Node: crowd.Node%paxos.Address(o.Nodes) + 1, For: crowd.For + 500*ms})
		}
	}
}

// fullDisks fills disks while many writes wait.
func (d dice) fullDisks(o *Options) {
	o.Clients, o.Commands, o.Largest, o.Pause, o.SyncTime, o.CheckpointBytes = 12, 1000, 100, 0, 10*ms, 1
	o.State, o.StateTime, o.Away = oneOf(d, 1000, 1_100_000), 20*ms, 0
	for i := range time.Duration(6) {
		kind, lasts := oneOf(d, Full, Full, Tight), 200*ms
		if i == 5 {
			kind, lasts = Tight, time.Second // and the process goes on
		}
		o.Faults = append(o.Faults, Fault{At: 500*ms + i*300*ms, Kind: kind, Node: d.node(o), For: lasts})
	}
}

// leaderChanges replaces the leader often, amid large commands.
func (d dice) leaderChanges(o *Options) {
	o.Clients, o.Commands, o.Largest, o.Seldom, o.Pause, o.State, o.Rate = 12, 400, 40_000, 2, 0, 1000, 12.5e6
	for i := range time.Duration(20) {
		o.Faults = append(o.Faults, Fault{At: 300*ms + i*200*ms, Kind: oneOf(d, Cut, Mute, Deaf, Pause, Transfer),
			Node: d.node(o), For: d.tenths(4)})
	}
}

// filteredLeaders has one leader after another lose some types of messages.
func (d dice) filteredLeaders(o *Options) {
	o.Nodes, o.Commands, o.Largest, o.Seldom, o.Sustain = max(o.Nodes, 3), 50, 2000, oneOf(d, 0, 1), 100*ms
	o.Clients, o.State = min(o.Clients, 4), min(o.State, 1000)
	for i := range time.Duration(10) {
		o.Faults = append(o.Faults, Fault{At: 500*ms + i*700*ms, Kind: Filter, Node: d.node(o),
			For: 300*ms + d.tenths(4), When: Leading, Follow: !d.oneIn(4)})
	}
}

// lateMembers bootstraps a cluster while one or two nodes do not run yet.
func (d dice) lateMembers(o *Options) {
	o.Nodes, o.Commands, o.State, o.Largest = max(o.Nodes, 3), 100, min(o.State, 1000), min(o.Largest, 5000)
	o.Init, o.OldFormat = !d.oneIn(3), false
	o.Faults = append(o.Faults, Fault{Kind: Kill, Node: 2 + d.node(o)%2, For: oneOf(d, time.Second, 6*time.Second)})
	if d.oneIn(2) {
		o.Nodes, o.Init, o.Cancel, o.Faults[0].For = 5, true, 0, 6*time.Second
		o.Faults = append(o.Faults, Fault{Kind: Kill, Node: 5, For: 6 * time.Second})
	}
	d.addFaults(o, d.kinds(o, func(b behavior) bool { return b.kind != Diverge }), oneOf(d, 0, 3))
}

// laggard has a node that often falls so far behind that it receives a snapshot while it stores
// another.
func (d dice) laggard(o *Options) {
	o.Nodes, o.Clients, o.Commands, o.Largest, o.Seldom, o.Pause = 3, 6, 1000, 5000, 1, 50*ms
	o.Away, o.Sustain, o.CheckpointBytes, o.Window, o.CompareEvery = 0, 0, 100_000, 1000, 0
	o.StateTime, o.State = oneOf(d, 200*ms, 400*ms), oneOf(d, 1000, 1_100_000)
	o.SyncTime, o.Delay = oneOf(d, ms, 5*ms), ms/20
	node, slow := d.node(o), d.oneIn(2)
	if slow { // a transfer takes long, and its sender may crash meanwhile
		o.State, o.StateTime, o.Rate, o.Largest, o.CheckpointBytes, o.Window = 1_100_000, 2*time.Second, 3e6, 100, 1, 1
	}
	for i := range time.Duration(4) {
		at, away := 400*ms+d.tenths(5)+i*2*time.Second, 500*ms+d.tenths(8)
		o.Faults = append(o.Faults, Fault{At: at, Kind: Race, Node: node},
			Fault{At: at, Kind: Cut, Node: node, For: away})
		if slow && i%2 == 0 {
			other := paxos.Address(1 + (int(node)+d.Choose(o.Nodes-1))%o.Nodes)
			o.Faults = append(o.Faults, Fault{At: at + away + d.tenths(5), Kind: Kill, Node: other, For: 100 * ms})
		}
	}
	// In the end, the node misses the offer of a snapshot, and there are no further checkpoints.
	cut := Fault{Past: o.Commands - 150, Kind: Cut, Node: node, For: 7 * time.Second}
	deaf := cut
	deaf.Kind, deaf.For = Deaf, cut.For+2*time.Second+2*d.tenths(5)
	o.Faults = append(o.Faults, cut, deaf)
}

// drawFor draws a run that takes a user's state machine through its whole life cycle.
func drawFor(w *workload.Workload, c sim.Chooser, seed uint64) Options {
	d := dice{c}
	o := d.environment(seed)
	o.Workload, o.Nodes, o.Commands, o.Sustain, o.OldFormat = w, max(o.Nodes, 3), min(o.Commands, 200), 500*ms, false
	o.CheckpointBytes, o.Away = oneOf(d, 1000, 1, 100_000), 0
	_, o.Versions = versionsOf(w)
	kinds := d.kinds(&o, func(b behavior) bool { return b.kind != Diverge && b.kind != Crowd && b.kind != Hoard })
	d.addFaults(&o, kinds, oneOf(d, 0, 3, 6))
	steps := []Kind{Stop, Lose, Salvage}
	for range o.Versions - 1 {
		steps = append(steps, Upgrade, Upgrade, Power)
	}
	for i, kind := range append(steps, Backup, Restore, Power) {
		o.Faults = append(o.Faults,
			Fault{At: time.Duration(i+1) * time.Second, Kind: kind, Node: d.node(&o), For: 200 * ms})
	}
	return o
}
