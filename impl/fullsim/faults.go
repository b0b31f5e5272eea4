package fullsim

import (
	"fmt"
	"time"

	"multipaxos/impl/paxos"
)

// A Fault is a failure, an operator's action or a mistake, at one node or at all.
type Fault struct {
	At   time.Duration `json:"at"`            // At is when it begins.
	Past int           `json:"past,omitzero"` // Past delays it by so many more responses.
	Kind Kind          `json:"kind"`
	Node paxos.Address `json:"node,omitzero"` // Node is 0 for all nodes.
	For  time.Duration `json:"for,omitzero"`  // For is how long it lasts, or the node stays down.
	Then int           `json:"then,omitzero"` // Then delays Power and IOError by so many file operations.

	// When delays it until some member is in that stage, for at most four seconds. With Follow, it
	// then strikes that member in place of Node.
	When   Stage `json:"when,omitzero"`
	Follow bool  `json:"follow,omitzero"`
}

func (f Fault) String() string {
	who := "all nodes"
	if f.Node != 0 {
		who = f.Node.String()
	}
	text := fmt.Sprintf("%v: %s at %s", f.At, f.Kind, who)
	if f.Past > 0 {
		text += fmt.Sprintf(" after %d responses", f.Past)
	}
	if f.When != "" && f.Follow {
		text += fmt.Sprintf(" or the next member in stage %s", f.When)
	} else if f.When != "" {
		text += fmt.Sprintf(" when a member is in stage %s", f.When)
	}
	if f.Then > 0 {
		text += fmt.Sprintf(" in file operation %d from then on", f.Then)
	}
	if f.For > 0 {
		text += fmt.Sprintf(", for %v", f.For)
	}
	return text
}

// Kind is the kind of a Fault.
type Kind string

// Failures of processes, networks, disks and state machines.
const (
	Kill          Kind = "kill"           // the process is killed
	Power         Kind = "power"          // the host loses power, and its disk the data that were not synced
	Race          Kind = "race"           // the power fails while a segment and a snapshot are written
	Pause         Kind = "pause"          // the process is suspended
	Cut           Kind = "cut"            // the node's links lose all frames
	Deaf          Kind = "deaf"           // the links to the node lose all frames
	Mute          Kind = "mute"           // the links from the node lose all frames
	Sever         Kind = "sever"          // the links between the node and the next one lose all frames
	Lossy         Kind = "lossy"          // the node's links lose, duplicate and reorder frames
	Filter        Kind = "filter"         // the node's links lose all frames with some types of messages
	Strand        Kind = "strand"         // the response to a command is lost, and then all that the node sends
	Slow          Kind = "slow"           // file operations take 30 times as long
	Hang          Kind = "hang"           // file operations do not finish
	Full          Kind = "full"           // the disk is full; the member stops, and restarts when there is room
	Tight         Kind = "tight"          // the disk has room for the write-ahead log, but not for a snapshot
	IOError       Kind = "io-error"       // one file operation fails
	Lose          Kind = "lose"           // the data directory is lost, and the node joins with an empty one
	Flip          Kind = "flip"           // a bit of a file flips
	Unlink        Kind = "unlink"         // a file disappears
	Truncate      Kind = "truncate"       // a file other than the newest segment loses its end
	Diverge       Kind = "diverge"        // Apply skips a command or panics, once, on this node only
	Halt          Kind = "halt"           // Apply halts the member
	Stall         Kind = "stall"          // Apply and Read do not return
	SnapshotError Kind = "snapshot-error" // the state machine fails to write or restore one snapshot
	SlowSnapshot  Kind = "slow-snapshot"  // snapshots that are written in the background do not finish
	SlowRestore   Kind = "slow-restore"   // the next three snapshots from peers each take For to restore
	Erase         Kind = "erase"          // the data directory is deleted while the member runs
)

// Actions and mistakes of operators.
const (
	Stop     Kind = "stop"     // graceful shutdown
	Transfer Kind = "transfer" // leadership transfer
	Leave    Kind = "leave"    // the member is removed, and then joins again with an empty data directory
	Grow     Kind = "grow"     // a node with a new ID joins
	Convert  Kind = "convert"  // the last node gets the current release: see Options.OldFormat
	Upgrade  Kind = "upgrade"  // rolling restart with the next version of the state machine, then Member.Upgrade
	Rollback Kind = "rollback" // the node restarts with the first version of the state machine
	Backup   Kind = "backup"   // a backup is taken and checked
	Restore  Kind = "restore"  // a cluster that is restored from a backup replaces this one
	Salvage  Kind = "salvage"  // copies of some data directories are salvaged
	Rebuild  Kind = "rebuild"  // a cluster that is restored from a salvage replaces this one
	Unmount  Kind = "unmount"  // the node starts on an empty directory, and later on its own again
	Misstart Kind = "misstart" // like Lose, but the operator first omits Join, or bootstraps again

	Retire       Kind = "retire"       // the node restarts with a binary that has dropped the old versions
	Misconfigure Kind = "misconfigure" // the node is first restarted with invalid options, or another's
	Inspect      Kind = "inspect"      // a copy of the data directory, often damaged, is inspected and opened

	Foreign     Kind = "foreign"      // nodes run on the data directories of a second cluster of the same name
	Move        Kind = "move"         // the node restarts at another address, which only it is told
	Learn       Kind = "learn"        // a learner joins, and from then on gets a share of the faults
	Promote     Kind = "promote"      // a learner is promoted
	StaleRemove Kind = "stale-remove" // like Leave twice, the second time at a member that has missed the join
)

// Loads and mistakes of clients.
const (
	Crowd    Kind = "crowd"     // over 10,000 sessions are opened, so that the cluster forgets older ones
	Hoard    Kind = "hoard"     // clients leave so many large responses unacknowledged that some are evicted
	Flood    Kind = "flood"     // a thousand calls are cancelled
	ForgeKey Kind = "forge-key" // commands name sessions that no client was given
	ReuseKey Kind = "reuse-key" // a session and sequence number are used again, also for another command
	Misuse   Kind = "misuse"    // a call has an invalid argument, or makes the state machine panic
)

// A behavior says how a kind of fault is injected and drawn.
type behavior struct {
	kind   Kind
	weight int // relative frequency in the runs that enable the kind
	traits
	inject func(*world, *node, Fault) // runs in a process of its own
}

type traits int

const (
	anyLength   traits = 1 << iota // it may last for minutes
	mayNotOccur                    // inject counts it in Result.Did if it has an effect
	untraceable                    // the trace validator cannot check runs that have it
	harmless                       // a quiet cluster stays quiet
)

var behaviors = []behavior{
	{Kill, 3, anyLength, func(w *world, n *node, f Fault) { w.takeDown(n, false, f.For) }},
	{Power, 4, anyLength | mayNotOccur, (*world).cutPower},
	{Race, 4, mayNotOccur, func(_ *world, n *node, _ Fault) { n.disk.raceArmed = true }},
	{Pause, 2, anyLength, func(w *world, n *node, f Fault) {
		n.paused++
		w.disturb(f.For)
		n.unpause()
	}},
	{Cut, 4, anyLength, func(w *world, n *node, f Fault) { w.count(&n.cut, f.For) }},
	{Deaf, 2, anyLength, func(w *world, n *node, f Fault) { w.count(&n.deaf, f.For) }},
	{Mute, 2, anyLength, func(w *world, n *node, f Fault) { w.count(&n.mute, f.For) }},
	{Sever, 1, anyLength, func(w *world, n *node, f Fault) { w.count(&n.severed[w.nodeAfter(n).id], f.For) }},
	{Lossy, 2, anyLength | untraceable, func(w *world, n *node, f Fault) { w.count(&n.lossy, f.For) }},
	{Filter, 4, anyLength, (*world).filterLinks},
	{Strand, 1, 0, (*world).strand},
	{Slow, 1, anyLength, func(w *world, n *node, f Fault) { w.extend(&n.disk.slowUntil, f.For) }},
	{Hang, 1, anyLength, func(w *world, n *node, f Fault) { w.extend(&n.disk.hungUntil, f.For) }},
	{Full, 2, 0, (*world).fillDisk},
	{Tight, 2, 0, func(w *world, n *node, f Fault) { w.extend(&n.disk.tightUntil, f.For) }},
	{IOError, 3, mayNotOccur | untraceable, func(w *world, n *node, f Fault) {
		n.disk.errorAt, n.disk.sparesLog = n.disk.operations+1+f.Then, w.random.IntN(3) > 0
	}},
	{Lose, 3, mayNotOccur, exclusively((*world).loseDisk)},
	{Flip, 2, mayNotOccur | untraceable, exclusively((*world).damageDisk)},
	{Unlink, 1, mayNotOccur | untraceable, exclusively((*world).damageDisk)},
	{Truncate, 1, mayNotOccur | untraceable, exclusively((*world).damageDisk)},
	{Diverge, 1, mayNotOccur | untraceable, exclusively((*world).diverge)},
	{Halt, 1, mayNotOccur | untraceable, func(_ *world, n *node, _ Fault) { n.halt = true }},
	{Stall, 1, untraceable, func(w *world, n *node, f Fault) { w.extend(&n.stalledUntil, f.For) }},
	{SnapshotError, 1, mayNotOccur | untraceable, func(_ *world, n *node, _ Fault) { n.failSnapshot = true }},
	{SlowSnapshot, 1, untraceable, func(w *world, n *node, f Fault) { w.extend(&n.snapshotsStalledUntil, f.For) }},
	{SlowRestore, 1, mayNotOccur | untraceable, func(_ *world, n *node, f Fault) {
		n.restoreTime, n.slowRestores = f.For, slowRestores
	}},
	{Erase, 1, mayNotOccur | untraceable, exclusively((*world).eraseDisk)},

	{Stop, 3, anyLength, (*world).shutDown},
	{Transfer, 3, 0, (*world).transferLeadership},
	{Leave, 2, mayNotOccur, exclusively((*world).removeMember)},
	{Grow, 1, mayNotOccur | untraceable, exclusively((*world).addMember)},
	{Convert, 0, untraceable, func(w *world, _ *node, _ Fault) { w.convertedAt = min(w.convertedAt, w.now) }},
	{Upgrade, 2, mayNotOccur, (*world).upgrade},
	{Rollback, 1, mayNotOccur | untraceable, (*world).rollBack},
	{Backup, 2, mayNotOccur | harmless, (*world).backUp},
	{Restore, 1, mayNotOccur, exclusively((*world).restore)},
	{Salvage, 3, mayNotOccur | harmless, (*world).salvage},
	{Rebuild, 1, mayNotOccur | untraceable, exclusively((*world).rebuild)},
	{Unmount, 2, mayNotOccur, exclusively((*world).unmount)},
	{Misstart, 1, mayNotOccur | untraceable, exclusively((*world).loseDisk)},
	{Retire, 1, mayNotOccur | untraceable, (*world).retireVersions},
	{Misconfigure, 1, mayNotOccur | untraceable, exclusively((*world).misconfigure)},
	{Inspect, 2, mayNotOccur | harmless, (*world).inspectCopies},
	{Foreign, 1, mayNotOccur | untraceable, exclusively((*world).meetForeignCluster)},
	{Move, 1, mayNotOccur, exclusively((*world).move)},
	{Learn, 1, mayNotOccur | untraceable, exclusively((*world).addLearner)},
	{Promote, 1, mayNotOccur | untraceable, exclusively((*world).promote)},
	{StaleRemove, 1, mayNotOccur, exclusively((*world).removeAtLaggard)},

	{Crowd, 1, 0, (*world).crowd},
	{Hoard, 1, mayNotOccur | untraceable, (*world).hoardResponses},
	{Flood, 1, harmless, (*world).flood},
	{ForgeKey, 1, harmless, (*world).forgeKeys},
	{ReuseKey, 1, harmless, (*world).reuseKey},
	{Misuse, 3, untraceable | harmless, (*world).misuse},
}

// behaviorOf returns the behavior of a kind, or nil if there is no such kind.
func behaviorOf(k Kind) *behavior {
	for i := range behaviors {
		if behaviors[i].kind == k {
			return &behaviors[i]
		}
	}
	return nil
}

// scheduleFault starts a process for each node that a fault affects.
func (w *world) scheduleFault(f Fault) {
	b := behaviorOf(f.Kind)
	w.lastFault = max(w.lastFault, f.At)
	for _, n := range w.nodes {
		if f.Node != 0 && f.Node != n.id {
			continue
		}
		w.faults++
		w.at(f.At, func() {
			w.goDo(func() {
				for target := w.stats.Answers + f.Past; w.stats.Answers < target && w.commandsLeft > 0; {
					w.wait(10 * time.Millisecond)
				}
				if f.When != "" {
					if found := w.awaitStage(f.When); found != nil && f.Follow {
						n = found
					}
				}
				w.print("%v", f)
				w.countOverlaps(f.Kind, n)
				if b.traits&mayNotOccur == 0 {
					w.stats.Did[f.Kind]++
				}
				w.milestone = w.now
				if b.traits&harmless == 0 {
					w.disruptions++
				}
				b.inject(w, w.orLearner(n, f), f)
				w.faults--
				if w.milestone = w.now; b.traits&harmless == 0 {
					w.disturbed = w.now
				}
			})
		})
	}
}

// disturb waits for d, during which a fault affects the cluster.
func (w *world) disturb(d time.Duration) {
	w.activeFaults++
	w.wait(d)
	w.activeFaults--
	w.disturbed, w.troubledAt = w.now, w.now
}

// hold waits for d, as an operator who takes their time.
func (w *world) hold(d time.Duration) {
	w.holds++
	w.activeFaults++
	w.wait(d)
	w.activeFaults--
	w.holds--
}

func (w *world) count(active *int, d time.Duration) {
	*active++
	w.disturb(d)
	*active--
}

func (w *world) extend(until *time.Duration, d time.Duration) {
	*until = max(*until, w.now+d)
	w.disturb(d)
}

func (w *world) takeDown(n *node, power bool, d time.Duration) {
	n.crash(power)
	n.holdDown(d)
	w.disturb(d)
}

func (w *world) cutPower(n *node, f Fault) {
	if f.Then > 0 {
		n.disk.powerAt, n.disk.sparesLog = n.disk.operations+f.Then, w.random.IntN(2) == 0
		return
	}
	w.stats.Did[Power]++
	w.takeDown(n, true, f.For)
}

// fillDisk fills the disk when responses next wait for an fsync, or after 3 s.
func (w *world) fillDisk(n *node, f Fault) {
	d := n.disk
	d.fillsFor = max(f.For, 1)
	for until := w.now + 3*time.Second; d.fillsFor > 0 && w.now < until; {
		w.disturb(100 * time.Millisecond)
	}
	d.fill()
	w.disturb(d.fullUntil - w.now)
}
