package fullsim

import (
	"cmp"
	"fmt"
	"log/slog"
	"math/rand/v2"
	"os"
	"path/filepath"
	"slices"
	"time"

	"multipaxos/impl/journal"
	"multipaxos/impl/member"
	"multipaxos/impl/paxos"
	"multipaxos/impl/sim"
)

// Result has the statistics of a run.
type Result struct {
	Time                      time.Duration // Time is the virtual duration.
	Turns, Inputs             int           // Turns and Inputs count the iterations and inputs of event loops.
	Beside                    int           // Beside counts snapshot tasks that overlapped another at their node.
	Frames, Bytes, Dropped    int           // Frames, Bytes and Dropped describe the traffic between nodes.
	Answers, Retried, Refused int           // Answers, Retried and Refused count responses, timeouts and errors.
	Reads                     int
	Crashes                   int            // Crashes counts the processes that ended.
	Leaders                   int            // Leaders counts the ballots in which a node led.
	Did                       map[Kind]int   // Did says how often each kind of fault had an effect.
	Calls                     map[string]int // Calls counts the successful calls of each method of member.Member.
	Slots                     paxos.Slot
	Slowest                   time.Duration // Slowest is the longest wait of a client.
	Silence                   time.Duration // Silence is the longest time in which a healthy majority served nobody.
	Held                      int           // Held is the most bytes of decided commands in a node's memory.
	Retained                  int           // Retained is the most memory that a member was measured to hold.
	Log                       int           // Log is the most bytes of segments in a data directory.
	Quiet                     time.Duration // Quiet is how long the cluster was held to the property of that name.
	Sum                       uint32        // Sum is a checksum of all frames and their times.

	// Overlaps counts the faults that began during a stage of a long operation.
	Overlaps map[Overlap]int
	// Pairs counts how often two stages were seen at the same time.
	Pairs map[Pair]int

	// Abandoned reports that the run ended early, because a Diverge fault spread to another node
	// before it could be detected, or no evidence was left of which node has it. No guarantee holds
	// after that.
	Abandoned bool
}

// A Violation is a property that a run has broken.
type Violation struct {
	Property string
	Detail   string
	At       time.Duration
	Options  Options
}

func (v *Violation) Error() string {
	return fmt.Sprintf("%s is broken after %v: %s", v.Property, v.At, v.Detail)
}

// Again returns the command that repeats the run, with a log. It cannot include Options.Workload.
func (v *Violation) Again() string {
	return fmt.Sprintf("go test ./impl/fullsim -run '^TestOne$' -v -args -options '%v'", v.Options)
}

// A world is the state of a run.
type world struct {
	Options
	clock
	history
	activity
	random    *rand.Rand
	chooser   sim.Chooser // for the user's workload
	logger    *slog.Logger
	steady    bool       // links have no jitter, and there are no readers
	processes []*process // the running clients and operators
	journals  []*journalFile

	recentSnapshots [4]string // see tally.padded

	nodes        []*node
	lastDisk     paxos.DiskID
	firstVersion uint64 // the state machine's initial version
	newestBinary uint64
	convertedAt  time.Duration // see Options.OldFormat
	maintenance  bool          // an exclusive procedure or a bootstrap is in progress
	divergence   divergence
	oldCopies    []*store // copies of data directories that an earlier salvage made

	// These fields start afresh when a restored cluster replaces the old one.
	cluster        int
	initialMembers int
	ledger         ledger
	slots          map[paxos.Slot]slotState
	ballots        map[paxos.Ballot]paxos.DiskID
	ballot         paxos.Ballot // the latest leader's ballot
	clusterID      string
	strangers      []*node // the nodes of a second cluster, once there has been one
	foreignBallots map[paxos.Ballot]bool
	readers        map[[2]uint64]*server // who has used each read ID, by node and ID

	clients          []*client
	commandsLeft     int
	lastQuery        int
	calls, peakCalls int // in flight
	sessions         int // requests to open one
	crowds           int // Crowd faults that keep the members' sessions idle
	bootstrapCalls   int
	removalCalled    bool
	removalRepeated  bool  // see removeTwo
	lastVia          *node // see adminNode
	largeBytes       int   // of the frames that are too large for heartbeats and probes
	sessionIDs       map[uint64]bool
	onlyCrowds       bool // there is no fault but Crowd
	succeeded        map[string]int
	onResponse       func(*client) // for measurements; may be nil

	faults       int           // faults that have not ended yet
	activeFaults int           // faults that wait for their duration to pass
	holds        int           // those of them that do not affect the cluster meanwhile
	lastFault    time.Duration // when the last one is scheduled
	disturbed    time.Duration // when a fault last affected the cluster
	milestone    time.Duration // when the run last came closer to its end
	silentSince  time.Duration // since when a healthy majority has served nobody
	troubledAt   time.Duration // when a member was last unhealthy, without a vote, or behind
	urgentAt     time.Duration // when a change of the voters or of a version last made checkpoints urgent
	stageWaiters []*stageWaiter
	healthy      paxos.Addresses
	monitored    uint64 // clock.sequence at the last periodic check

	stats               Result
	violation           *Violation
	finished, abandoned bool
}

// Run runs a cluster until all commands have responses, all faults have ended and the nodes have
// converged. The error is a *Violation if the run breaks a property; any other error is about the
// options or the journals.
func Run(o Options) (Result, error) {
	o = o.withDefaults()
	if err := o.validate(); err != nil {
		return Result{}, fmt.Errorf("whole: %w", err)
	}
	if o.Journal != "" {
		o = o.traceable()
	}
	w := newWorld(o)
	w.begin()
	w.goDo(w.finish)
	w.runUntil(never)
	w.end()
	if w.violation != nil {
		return w.stats, w.violation
	}
	return w.stats, w.writeJournals()
}

func newWorld(o Options) *world {
	w := &world{Options: o, history: newHistory(), random: rand.New(rand.NewPCG(o.Seed, 1)),
		chooser: sim.Seeded(o.Seed), commandsLeft: o.Commands, lastDisk: paxos.DiskID(1000 * o.Seed),
		firstVersion: 1, newestBinary: 1, sessionIDs: map[uint64]bool{}, succeeded: map[string]int{}}
	if o.Workload != nil {
		w.firstVersion, w.Versions = versionsOf(o.Workload)
	}
	w.logger = w.newLogger()
	w.panicked = func(reason any, stack string) { w.violate(propertyPanic, "%v\n%s", reason, stack) }
	w.stats.Did, w.stats.Calls = map[Kind]int{}, w.succeeded
	w.stats.Overlaps, w.stats.Pairs = map[Overlap]int{}, map[Pair]int{}
	w.onlyCrowds = !slices.ContainsFunc(w.Faults, func(f Fault) bool { return f.Kind != Crowd }) && !o.Echo
	return w
}

// begin bootstraps the cluster, and starts the clients and the faults.
func (w *world) begin() {
	for range w.Nodes {
		w.addNode()
	}
	w.newCluster()
	if w.maintenance = true; w.Init && !w.OldFormat {
		w.goDo(w.initCluster)
	} else {
		w.nodes[0].mode = bootstrapCluster
	}
	if w.OldFormat {
		w.convertedAt = never
	}
	for _, n := range w.nodes {
		if w.OldFormat {
			name, bytes := member.LastRelease(n.options(), n.disk.id)
			f := &file{store: n.disk, name: name, durable: len(bytes)}
			f.append(bytes)
			n.disk.files = []*file{f}
		}
		n.start()
	}
	w.goDo(w.finishMaintenance)
	for i := range w.Clients {
		w.addClient(w.nodes[i%w.Nodes], false, w.Pause)
	}
	invokePause := max(10*w.Pause, time.Second)
	if w.BusyInvokers {
		invokePause = w.Pause
	}
	for _, n := range w.nodes {
		for range 3 {
			w.addClient(n, true, invokePause)
		}
		if !w.steady {
			w.addReader(n)
			w.addReader(n)
		}
	}
	for _, f := range w.Faults {
		w.scheduleFault(f)
	}
	w.monitor()
}

func (w *world) addNode() *node {
	n := &node{w: w, id: paxos.Address(len(w.nodes) + 1), binary: w.newestBinary}
	n.disk, n.address = w.newStore(n), n.id.String()
	w.nodes = append(w.nodes, n)
	n.listed = w.addressesOf(w.nodes)
	return n
}

// newCluster makes the current nodes the initial members of a new cluster.
func (w *world) newCluster() {
	w.cluster++
	w.journals, w.ledger = nil, newLedger()
	w.initialMembers, w.convertedAt, w.ballot = len(w.nodes), 0, paxos.NullBallot
	w.slots, w.ballots = map[paxos.Slot]slotState{}, map[paxos.Ballot]paxos.DiskID{}
	w.readers = map[[2]uint64]*server{}
	w.clusterID, w.strangers, w.foreignBallots = "", nil, map[paxos.Ballot]bool{}
	for _, n := range w.nodes {
		n.listed, n.learner, n.startsAsLearner = w.addressesOf(w.nodes), false, false
	}
}

// maxEvents is how many events may be scheduled between two periodic checks.
const maxEvents = 5_000_000

func (w *world) runUntil(at time.Duration) {
	for w.now < at && w.violation == nil && !w.finished && (!w.abandoned || w.now < w.divergence.watchUntil) {
		if w.step(); w.sequence-w.monitored > maxEvents {
			w.violate(propertyProgress, "livelock: over %d events within %v. %s", maxEvents, monitorEvery, w.describe())
		}
	}
}

// drained reports whether all commands have responses, and all faults have ended.
func (w *world) drained() bool {
	return w.commandsLeft == 0 && w.faults == 0 &&
		!slices.ContainsFunc(w.clients, func(c *client) bool { return c.waiting })
}

// finish waits until the cluster is at rest, checks it, and shuts it down.
func (w *world) finish() {
	w.waitFor(w.drained)
	for _, n := range w.nodes { // faults that still wait for their moment
		n.slowRestores = 0
		n.disk.powerAt, n.disk.errorAt, n.disk.raceArmed, n.machineFaults = 0, 0, false, machineFaults{}
	}
	atRest := func() bool { return w.calls <= w.watchers() && w.converged() }
	if w.waitFor(atRest); w.Drill {
		w.drill()
		w.waitFor(atRest)
	}
	for _, n := range w.nodes {
		for w.read(n, "q", 0, w.Patience) != nil {
			w.wait(monitorEvery)
		}
	}
	for since := w.now; w.inFlight() != ""; w.wait(monitorEvery / 3) {
		if w.now > max(since, w.disturbed)+2*w.Silence {
			w.violate(propertyQuiescence, "%v after the last call, %s", w.now-since, w.inFlight())
		}
	}
	w.stats.Slots = w.nodes[0].replica().Slot
	w.milestone = w.now
	for _, n := range w.nodes {
		if s := n.server; s != nil {
			n.held++
			s.stopping = true
			s.poll(&s.blocked)
		}
	}
	crashes := w.stats.Crashes
	w.waitFor(func() bool { return !slices.ContainsFunc(w.nodes, func(n *node) bool { return n.server != nil }) })
	w.finished, w.stats.Crashes = true, crashes
}

// watchers returns how many calls of Watch and WhileLeading are in flight in a running cluster.
func (w *world) watchers() int {
	if w.Watchers {
		return 2 * len(w.nodes)
	}
	return 0
}

// end kills all processes.
func (w *world) end() {
	w.stats.Time, w.stats.Abandoned = w.now, w.abandoned
	for _, n := range w.nodes {
		if r := n.replica(); r != nil {
			w.stats.Slots = max(w.stats.Slots, r.Slot)
		}
		if n.server != nil {
			n.server.kill()
		}
	}
	for _, n := range w.strangers {
		if n.server != nil {
			n.server.kill()
		}
	}
	for _, p := range w.processes {
		p.kill()
	}
	for _, co := range w.idle {
		co.stop()
	}
}

// goDo starts a process of a client or an operator.
func (w *world) goDo(f func()) *process {
	if len(w.processes) == cap(w.processes) {
		w.processes = slices.DeleteFunc(w.processes, func(p *process) bool { return p.dead })
	}
	p := w.spawn(nil, f)
	w.processes = append(w.processes, p)
	return p
}

// inParallel calls f for 0 to count-1, each in its own process, and waits for all.
func (w *world) inParallel(count int, f func(i int)) {
	running := count
	for i := range count {
		w.goDo(func() {
			f(i)
			running--
		})
	}
	w.waitFor(func() bool { return running == 0 })
}

func (w *world) node(id paxos.Address) *node {
	if id == 0 || int(id) > len(w.nodes) {
		return nil
	}
	return w.nodes[id-1]
}

func (w *world) nodeAfter(n *node) *node { return w.nodes[int(n.id)%len(w.nodes)] }
func (w *world) randomNode() *node       { return w.nodes[w.random.IntN(len(w.nodes))] }

// upTo returns a random duration from 0 to d.
func (w *world) upTo(d time.Duration) time.Duration {
	return time.Duration(w.random.Int64N(int64(d) + 1))
}

func (w *world) leaderTimeout() time.Duration {
	return cmp.Or(w.LeaderTimeout, member.DefaultLeaderTimeout)
}
func (w *world) compareEvery() time.Duration {
	return cmp.Or(w.CompareEvery, member.DefaultCompareEvery)
}

func (w *world) writeJournals() error {
	if w.Journal == "" {
		return nil
	}
	if err := os.MkdirAll(w.Journal, 0o755); err != nil {
		return err
	}
	for _, j := range w.journals {
		if err := os.WriteFile(filepath.Join(w.Journal, j.name+journal.Suffix), j.bytes, 0o644); err != nil {
			return err
		}
	}
	return nil
}

func (w *world) print(format string, args ...any) {
	if w.Log != nil {
		fmt.Fprintf(w.Log, "at=%v %s\n", w.now, fmt.Sprintf(format, args...))
	}
}

// violate records the first violation, which ends the run.
func (w *world) violate(property, format string, args ...any) {
	if w.violation == nil && !w.abandoned && (w.running == nil || !w.running.dead) {
		w.violation = &Violation{property, fmt.Sprintf(format, args...), w.now, w.Options}
		w.print("%v", w.violation)
	}
}
