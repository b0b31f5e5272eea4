package plan

import (
	"errors"
	"fmt"
	"slices"
	"time"

	"multipaxos/impl/paxos"
)

// A Load is a stream of calls that arrive at random times, whether or not earlier ones have
// returned. Clients that wait for their responses could not overload the cluster, because they slow
// down with it. The load's peak is followed by a lighter tail, which lasts until the cluster must
// have recovered. The property Load of package oracle checks that the service does not collapse.
//
// [Loaded] draws a peak of 0.4 to 4 times the capacity, and a tail of 0.3 times. The bottleneck is
// the links, the disks or the state machine, and a link's one-way delay may reach half a leader
// timeout. The first command below prints the figures of 50 such runs, with faults in the peak. The
// second prints the log and the frames of one run. The third runs a load of your own.
//
//	go test ./impl/member/fullsim -run LoadedSeeds -v -args -loaded 50 -faults
//	go test ./impl/member/fullsim -run LoadedSeeds -v -args -loaded 1 -seed 7 -frames
//	check run --members --options \
//		'{"load":{"for":5000000000,"per_second":200,"tail":30,"cost":10000000,"deadline":1000000000}}'
type Load struct {
	// The peak begins At, or later if a new cluster has neither settled nor had a fault by then.
	At        time.Duration `json:"at,omitzero"`
	For       time.Duration `json:"for"`
	PerSecond float64       `json:"per_second"`    // PerSecond is the rate of calls in the peak, at all nodes together.
	Tail      float64       `json:"tail,omitzero"` // Tail is that rate afterwards. With 0 there is no tail.

	Nodes []paxos.Address `json:"nodes,omitzero"` // Nodes get the calls in turn. The default is all.
	Reads int             `json:"reads,omitzero"` // Reads is the percentage that call Read, and not Invoke.

	Size   int           `json:"size,omitzero"`   // Size is the bytes of a command's payload.
	Output int           `json:"output,omitzero"` // Output is the bytes of padding in its output.
	Cost   time.Duration `json:"cost,omitzero"`   // Cost is the time of each Apply and Read.

	// Callers give up after Deadline, unless it is 0. See also Options.KnownDeadlines.
	Deadline time.Duration `json:"deadline,omitzero"`
	Patient  int           `json:"patient,omitzero"` // Patient is the percentage of callers without a deadline.
}

// A LoadResult has the figures of a Load.
type LoadResult struct {
	Calls, Served int

	// These describe the second half of the peak. Offered and Goodput are in units of the capacity.
	Offered, Goodput float64
	Shares           []int // Shares counts the successful calls at each of Load.Nodes.

	Campaigns     int           // Campaigns counts the ballots for which a member sent Prepare.
	Detours       int           // Detours counts the commands that were sent to a follower.
	RepeatedSlots int           // RepeatedSlots counts the slots whose batch had an earlier one.
	Traffic       float64       // Traffic is the ratio of the bytes sent to the necessary ones.
	PatientWait   time.Duration // PatientWait is the longest wait of a caller without a deadline.
	Recovery      time.Duration // Recovery is how long after the peak the last slow call began.
}

func (r LoadResult) String() string {
	return fmt.Sprintf("%d of %d calls served; offered %.2f, goodput %.2f, shares %v; %d campaigns, %d detours, "+
		"%d repeated slots, traffic %.2f; patient wait %v, recovery %v", r.Served, r.Calls, r.Offered, r.Goodput,
		r.Shares, r.Campaigns, r.Detours, r.RepeatedSlots, r.Traffic, r.PatientWait.Round(ms), r.Recovery.Round(ms))
}

const maxLoadCalls = 1_000_000

func (l *Load) validate(o *Options) error {
	switch {
	case l == nil:
		return nil
	case o.Workload != nil:
		return errors.New("a workload cannot be combined with a load")
	case l.For <= 0 || l.PerSecond*l.For.Seconds() < 1 || l.PerSecond*l.For.Seconds() > maxLoadCalls:
		return fmt.Errorf("load: for and per_second must give from 1 to %d calls", maxLoadCalls)
	case l.Tail < 0 || l.Tail > l.PerSecond:
		return errors.New("load: tail must be from 0 to per_second")
	case min(l.At, l.Cost, l.Deadline) < 0:
		return errors.New("load: durations must not be negative")
	case min(l.Size, l.Output) < 0 || max(l.Size, l.Output) > MaxPayload:
		return fmt.Errorf("load: size and output must be from 0 to %d bytes", MaxPayload)
	case min(l.Reads, l.Patient) < 0 || max(l.Reads, l.Patient) > 100:
		return errors.New("load: reads and patient must be from 0 to 100")
	case l.Reads > 0 && o.Minimal:
		return errors.New("load: reads cannot be combined with minimal")
	}

	if err := o.validateNodes(l.Nodes); err != nil {
		return fmt.Errorf("load: %w", err)
	}
	return nil
}

func (o *Options) validateNodes(nodes []paxos.Address) error {
	for i, id := range nodes {
		if id == 0 || int(id) > o.Nodes {
			return fmt.Errorf("no node %v in a cluster of %d", id, o.Nodes)
		}
		if slices.Contains(nodes[:i], id) {
			return fmt.Errorf("%v is listed twice", id)
		}
	}
	return nil
}

// LoadedNodes returns the nodes that get the calls of the load.
func LoadedNodes(o *Options) []paxos.Address { return o.orAllNodes(o.Load.Nodes) }

func (o *Options) orAllNodes(nodes []paxos.Address) []paxos.Address {
	if len(nodes) > 0 {
		return nodes
	}
	for i := range o.Nodes {
		nodes = append(nodes, paxos.Address(i+1))
	}
	return nodes
}
