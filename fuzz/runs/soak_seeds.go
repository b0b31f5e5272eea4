package runs

import (
	"multipaxos/impl/sim"
	"multipaxos/impl/workload"
)

// A soak is a long series of simulations, one for each seed. This file derives a simulation's
// cluster and faults from its seed, so that one number is enough to repeat a failure. It takes
// remainders of the seed instead of drawing at random, so that any twenty consecutive seeds have
// each kind of run.

// windows has the checkpoint intervals and log retentions of a soak, in slots. With small values,
// nodes trim their logs and need snapshots all the time. With the default of 64, a run has few
// checkpoints.
var windows = [4]int{0, 1, 4, 15}

// longFaults has the classes of faults that last long, such as a node that receives nothing (Deaf)
// or sends nothing (Mute), alone and combined.
var longFaults = []sim.Faults{
	{Deaf: true}, {Mute: true}, {OneWayLong: true}, {Flap: true}, {Far: true},
	{Deaf: true, Mute: true, Flap: true, Far: true}}

// SoakSimulation returns the simulation of a seed: the bank or the key-value store, three or five
// nodes, and one of sixteen combinations of checkpoint interval and log retention. One seed in four
// has all faults, the others a random subset (Swarm). Every tenth seed has one, two or four nodes.
// Of every twenty seeds, these are special:
//
//	4  members leave and join; in one of these clients also use quorum reads
//	2  nodes restart on their earlier disks, as they do in one of the four above
//	1  clients use quorum reads
//	1  the cluster keeps only a few sessions
//	1  disks are lost before bootstrap
//	1  only long faults
//	1  long faults and all others
//	1  no faults
//
// A seed must give the same simulation in every release, so none has the newer class of faults
// Learners.
func SoakSimulation(seed uint64) Run {
	s := Run{
		Source:  FromSeed,
		Machine: workload.Machines[seed%2], Nodes: 3 + 2*int(seed/2%2), Clients: 6, Operations: 200,
		Faults: sim.AllFaults(), Swarm: seed%4 != seed/4%4, Seed: seed,
		Checkpoint: windows[seed/16%4], Window: windows[(seed/16+seed/64)%4],
	}
	if seed%10 == 0 {
		s.Nodes = []int{1, 2, 4}[seed/10%3]
		s.Machine = workload.Machines[seed/30%2]
	}
	switch seed % 20 {
	case 5:
		s.Reads = true
		s.Swarm = false
		s.Faults.Members = true
	case 1, 6:
		s.Faults.Return = true
		s.Swarm = false
	case 15:
		s.Reads = true
	case 9, 14:
		s.Faults.Members = true
		s.Swarm = false
		s.Faults.Return = seed%20 == 14
	case 3:
		s.Faults = longFaults[seed/20%uint64(len(longFaults))]
		s.Swarm = false
	case 13:
		s.Faults = sim.AllFaults().WithLasting()
		s.Swarm = false
		s.Faults.OneWayLong = seed/20%2 == 0
	case 7:
		s.Faults = sim.Faults{}
		s.Swarm = false
	case 11:
		s.Sessions = 1 + int(seed/20%2)
	case 17:
		s.Faults.Founding = true
		s.Swarm = false
		s.Nodes = 4 + int(seed/20%2)
	case 19:
		s.Faults.Members = true
		s.Swarm = false
		if seed/20%2 == 0 {
			s.Faults = sim.Faults{Members: true, Crash: true}
		}
	}
	return s
}
