package sim

import (
	"cmp"
	"errors"
	"fmt"
	"slices"
	"time"

	"multipaxos/impl/paxos"
	"multipaxos/impl/sim/probe"
	"multipaxos/impl/trace"
	"multipaxos/internal/system/stall"
)

// This file has the options of a run. Two groups of them are structs of their own, because package
// runs embeds them in its descriptions of a run too: the Shape of the cluster, and the
// DroppedRules.

// A Shape describes the cluster of a run: its nodes, their settings, and their clients. Nodes,
// Clients and Operations are required. A setting of zero selects the default of paxos.Config.
type Shape struct {
	Nodes   int // the size of the cluster
	Joiners int // this many nodes, the last ones, are not initial members and join the running cluster

	// Learners uses the choices that a node's life cycle leaves to its driver: learners defer their
	// votes for a while and get copies of the leader's messages, and the retained log varies
	// between checkpoints, from nothing to twice Window.
	Learners bool

	Clients    int // the number of concurrent clients; client i starts at node i mod Nodes
	Operations int // the number of calls that the clients make in all

	Checkpoint      int // paxos.Config.CheckpointEvery, in slots
	CheckpointBytes int // paxos.Config.CheckpointBytes
	Window          int // paxos.Config.Window, in slots
	CatchupWindow   int // paxos.Config.CatchupWindow, in bytes
	Alpha           int // paxos.Config.Alpha, in slots
	Sessions        int // paxos.Config.Sessions

	// Roles replaces roles of the protocol, for example by one with a bug. The zero value means the
	// real roles.
	Roles paxos.Constructors
}

// DroppedRules selects the rules that do not fail a run; a rule is a property that today's design
// keeps, but that another safe design might break. Harm is the opposite: a failure in any design;
// see [Properties]. The run goes on past a dropped rule, and Result.Rules lists those that it
// broke.
type DroppedRules struct {
	Dropped  []string // the names of single rules
	HarmOnly bool     // drops every rule, apart from those of trace validation
}

// Drops reports whether a run goes on when it breaks the rule.
func (d *DroppedRules) Drops(rule string) bool { return d.HarmOnly || slices.Contains(d.Dropped, rule) }

const (
	// maxClients is the maximum of Shape.Clients. That many clients take about 50 MB.
	maxClients = 100_000

	// maxWindow exceeds the slots of any run, and is small enough to add to a slot without
	// overflow.
	maxWindow = 1 << 30
)

// Options configures a run.
type Options struct {
	Shape // the fault Members overrides its Alpha and Joiners: see [Options.Membership]
	DroppedRules

	Faults     Faults        // the classes of random faults to inject
	Lasting    []Lasting     // long faults at fixed times
	Busy       bool          // clients have no think time between calls
	Limit      time.Duration // virtual time after which faults end at the latest; 0 means 30 minutes
	MaxSteps   int           // steps and Scheduler choices after which Budget fails; 0 means no limit
	HealWithin time.Duration // replaces HealBound, unless it is 0
	MaxSilence time.Duration // time without a response after which Progress fails; 0 means no limit

	// Scheduler, if not nil, decides what happens next until its schedule is over. Faults must then
	// be zero. Messages take the shortest delay, clients wait the shortest time, and the Chooser
	// chooses only operations.
	Scheduler Scheduler

	// Probe, if not nil, is the plan of a probe, which checks that one call ends while some faults
	// stay. It runs after the schedule, and before the faults end. ProbeWrite and ProbeRead are the
	// operations that the clients of all probes submit.
	Probe                 *probe.Plan
	ProbeWrite, ProbeRead string

	// ProbeEndless makes View.Probe draw other plans: nodes that keep failing and returning, long
	// outages, and calls at learners.
	ProbeEndless bool

	// AskAhead lets a node begin a read while another is in flight: see paxos.Node.AskAhead.
	AskAhead bool

	// Until, if not nil, lets the run continue after an invariant is violated, to show what clients
	// see next. The run ends when Until reports true, a node panics, or the cluster stalls. The
	// Result has the first violation of each property.
	Until func() bool

	NewMachine func() paxos.Machine                       // creates the state machine of a node
	Next       func(c Chooser, client int) (input string) // draws a client's next operation
	Reads      func(input string) bool                    // selects operations for quorum reads; may be nil

	Observer Observer        // gets the calls and responses; may be nil
	Trace    *trace.Recorder // gets every step; may be nil
	Watch    stall.Watch     // limits the real time of a step

	// RecordEvents fills Result.Events. That makes a run several times slower.
	RecordEvents bool

	// BrokenRules, if not nil, adds the caller's own rules to those of the simulator. It is called
	// after each step that Trace has recorded, and returns the rules that the step has broken.
	BrokenRules func() []Violation
}

// Validate returns an error for invalid options.
func (o *Options) Validate() error {
	switch {
	case min(o.Checkpoint, o.Window) < 0 || max(o.Checkpoint, o.Window) > maxWindow:
		return fmt.Errorf("checkpoint and window must be between 0 and %d, not %d and %d",
			maxWindow, o.Checkpoint, o.Window)
	case o.Alpha < 0 || o.Alpha > maxWindow:
		return fmt.Errorf("alpha must be between 0 and %d, not %d", maxWindow, o.Alpha)
	case o.Nodes < 1 || o.Nodes > int(paxos.MaxAddress):
		return fmt.Errorf("nodes must be between 1 and %d, not %d", paxos.MaxAddress, o.Nodes)
	case o.Clients < 1 || o.Clients > maxClients:
		return fmt.Errorf("clients must be between 1 and %d, not %d", maxClients, o.Clients)
	case o.Operations < 1:
		return fmt.Errorf("operations must be at least 1, not %d", o.Operations)
	case o.Joiners < 0 || o.Joiners >= o.Nodes:
		return fmt.Errorf("joiners must be between 0 and %d, not %d", o.Nodes-1, o.Joiners)
	case o.NewMachine == nil || o.Next == nil:
		return errors.New("sim: Options.NewMachine and Options.Next are required")
	}
	if o.Scheduler != nil && o.Faults != (Faults{}) {
		return fmt.Errorf("random faults (%v) cannot be combined with a scheduler", o.Faults)
	}
	if o.Probe != nil {
		if o.Scheduler == nil {
			return errors.New("a probe needs a scheduler")
		}
		if err := o.Probe.Validate(o.Nodes); err != nil {
			return err
		}
	}
	for i := range o.Lasting {
		if err := o.Lasting[i].validate(); err != nil {
			return err
		}
	}
	return o.Faults.Validate()
}

// Header returns the header for a trace of this run.
func (o *Options) Header(seed uint64, machine string, run map[string]string) trace.Header {
	alpha, joiners := o.Membership()
	config := paxos.Config{Members: o.members()[:o.Nodes-joiners]}
	h := trace.Header{
		Nodes: o.members(), Quorum: config.Quorum(), Seed: seed, Machine: machine, Config: configID,
		CheckpointEvery: cmp.Or(paxos.Slot(o.Checkpoint), paxos.DefaultWindow),
		Window:          cmp.Or(paxos.Slot(o.Window), paxos.DefaultWindow),
		Sessions:        o.Sessions, Alpha: alpha, CatchupWindow: o.CatchupWindow, Run: run,
	}
	if o.Faults.Members || joiners > 0 {
		h.Founders = config.Members
	}
	return h
}

// Membership returns the Alpha and the Joiners of the run. With the fault Members, two nodes join,
// and Alpha equals Window, so that it differs between runs.
func (o *Options) Membership() (alpha paxos.Slot, joiners int) {
	if o.Faults.Members {
		return paxos.Slot(o.Window), min(2, o.Nodes-1)
	}
	return paxos.Slot(o.Alpha), o.Joiners
}

// members returns the IDs of all nodes, with the joiners last.
func (o *Options) members() (list []paxos.NodeID) {
	for a := paxos.NodeID(1); int(a) <= o.Nodes; a++ {
		list = append(list, a)
	}
	return list
}

// configID is the ID of the simulated cluster.
const configID paxos.ConfigID = 1
