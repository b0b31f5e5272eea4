package plan

import (
	"slices"
	"time"

	"multipaxos/impl/paxos"
)

// The capacity of a cluster follows from its options alone. If it were measured, a slower server
// would lower the bar for itself.

// CommandOverhead is what a command or a response needs besides its padding: name, key and lengths.
const CommandOverhead = 32

// The slowest links and disks, in bytes a second, and the shortest deadline with guaranteed goodput.
const (
	PromisedRate     = 10e6 / 8
	PromisedDiskRate = 10e6
	PromisedDeadline = 250 * ms
)

// A Demand counts calls of a Load, by node.
type Demand [MaxNodes + 1]struct{ Commands, Reads float64 }

// MeanDemand returns the expected demand of so many calls of the load.
func MeanDemand(o *Options, calls float64) *Demand {
	var d Demand
	nodes := LoadedNodes(o)
	each := calls / float64(len(nodes))
	for _, id := range nodes {
		d[id].Reads = each * float64(o.Load.Reads) / 100
		d[id].Commands = each - d[id].Reads
	}
	return &d
}

// Work returns for how long the calls occupy the busiest link, disk, event loop or state machine,
// if they are perfectly batched.
func (d *Demand) Work(o *Options, leader paxos.Address) time.Duration {
	var commands float64
	for _, at := range d {
		commands += at.Commands
	}
	inputs := commands * float64(o.Load.Size+CommandOverhead)

	var busiest float64 // in seconds
	for id := paxos.Address(1); int(id) <= o.Nodes; id++ {
		calls := commands + d[id].Reads
		machine := calls * o.Load.Cost.Seconds()
		loop := calls*o.InputTime.Seconds() + inputs*float64(o.Nodes)*o.ByteTime/1e9
		disk := inputs / o.DiskRate
		if slices.Contains(o.Stores, id) { // it writes each command again, and applies none meanwhile
			machine += disk
			disk *= 2
		}

		var link float64 // from the leader, which is the busier direction
		if id != leader {
			link = (inputs + d[id].Commands*float64(o.Load.Output+CommandOverhead)) / o.Rate
		}
		busiest = max(busiest, machine, loop, disk, link)
	}
	return seconds(busiest)
}

// IdleCall returns how long a command of the load takes at a follower of an idle cluster.
func IdleCall(o *Options) time.Duration {
	size := float64(o.Load.Size + CommandOverhead)
	transfers := seconds((2*size+float64(o.Load.Output))/o.Rate + size/o.DiskRate)
	return 4*(o.Delay+o.Delay/8) + o.SyncTime + transfers + o.Load.Cost // an eighth is the mean jitter
}

// ShortestDeadline returns the lowest Load.Deadline for which goodput is guaranteed.
func ShortestDeadline(o *Options) time.Duration {
	if isBoundByBytes(o) {
		return max(time.Second, 20*IdleCall(o))
	}
	return max(PromisedDeadline, 20*IdleCall(o))
}

// isBoundByBytes reports whether the links or the disks limit the capacity.
func isBoundByBytes(o *Options) bool {
	faster := *o
	faster.Rate *= 2
	faster.DiskRate *= 2
	demand := MeanDemand(o, 1000)
	return demand.Work(&faster, 0) < demand.Work(o, 0)
}

func seconds(s float64) time.Duration { return time.Duration(s * 1e9) }
