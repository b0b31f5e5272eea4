package sim

import (
	"cmp"
	"errors"
	"fmt"
	"time"

	"multipaxos/impl/paxos"
	"multipaxos/impl/sim/probe"
	"multipaxos/impl/trace"
	"multipaxos/internal/system/stall"
)

// maxClients is the maximum of Options.Clients. That many clients take about 50 MB.
const maxClients = 100_000

// Options configures a run.
type Options struct {
	Nodes      int
	Clients    int // client i starts at node i mod Nodes
	Operations int // total number of calls by all clients
	Faults     Faults
	Lasting    []Lasting     // long faults at fixed times
	Busy       bool          // clients have no think time between calls
	Limit      time.Duration // virtual time after which faults end at the latest; 0 means 30 minutes
	MaxSteps   int           // bound on steps and acts, for the property Budget; 0 means none
	MaxSilence time.Duration // bound on Stats.Silence, for the property Progress; 0 means none

	// Scheduler, if not nil, decides what happens next until its schedule is over. Faults must then
	// be zero. Messages take the shortest delay, clients wait the shortest time, and the Chooser
	// chooses only operations.
	Scheduler Scheduler

	// Probe, if not nil, checks progress between the end of the schedule and that of the faults. The
	// clients of all probes call ProbeWrite and ProbeRead.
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

	// The run goes on past the rules in Dropped, or with HarmOnly past all rules; see [Properties].
	// Result.Rules lists those that it broke.
	HarmOnly bool
	Dropped  []string

	NewMachine func() paxos.Machine
	Next       func(c Chooser, client int) (input string) // draws a client's next operation
	Reads      func(input string) bool                    // selects operations for quorum reads; may be nil

	CheckpointEvery, Window paxos.Slot         // see paxos.Config
	CheckpointBytes         int                // see paxos.Config
	CatchupWindow           int                // see paxos.Config
	Sessions                int                // see paxos.Config
	Roles                   paxos.Constructors // see paxos.Config

	// Alpha is paxos.Config.Alpha. The last Joiners nodes are not initial members, and join the
	// running cluster. The fault Members overrides both: see [Options.Membership].
	Alpha   paxos.Slot
	Joiners int

	// Learners uses the choices that the life cycle leaves to a driver: learners defer their votes
	// for a while and get copies of the leader's messages, and the retained log varies between
	// checkpoints, from nothing to twice Window.
	Learners bool

	Observer Observer        // may be nil
	Trace    *trace.Recorder // may be nil
	Watch    stall.Watch     // limits the real time of a step
}

// Validate returns an error for invalid options.
func (o *Options) Validate() error {
	switch {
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
		CheckpointEvery: cmp.Or(o.CheckpointEvery, paxos.DefaultWindow), Window: cmp.Or(o.Window, paxos.DefaultWindow),
		Sessions: o.Sessions, Alpha: alpha, CatchupWindow: o.CatchupWindow, Run: run,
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
		return o.Window, min(2, o.Nodes-1)
	}
	return o.Alpha, o.Joiners
}

func (o *Options) members() (list []paxos.NodeID) {
	for a := paxos.NodeID(1); int(a) <= o.Nodes; a++ {
		list = append(list, a)
	}
	return list
}

const configID paxos.ConfigID = 1
