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
	run := Run{
		Source: FromSeed, Seed: seed, Clients: 6, Operations: 200, Faults: sim.AllFaults(),

		Machine:    workload.Machines[seed%2],
		Nodes:      []int{3, 5}[seed/2%2],
		Swarm:      seed%4 != seed/4%4,
		Checkpoint: windows[seed/16%4],
		Window:     windows[(seed/16+seed/64)%4],
	}
	if seed%10 == 0 {
		run.Nodes = []int{1, 2, 4}[seed/10%3]
		run.Machine = workload.Machines[seed/30%2]
	}
	isEvenRound := seed/20%2 == 0 // a round is twenty seeds
	switch seed % 20 {
	case 5:
		run.Reads = true
		run.Swarm = false
		run.Faults.Members = true
	case 1, 6:
		run.Faults.Return = true
		run.Swarm = false
	case 15:
		run.Reads = true
	case 9, 14:
		run.Faults.Members = true
		run.Swarm = false
		run.Faults.Return = seed%20 == 14
	case 3:
		run.Faults = longFaults[seed/20%uint64(len(longFaults))]
		run.Swarm = false
	case 13:
		run.Faults = sim.AllFaults().WithLasting()
		run.Swarm = false
		run.Faults.OneWayLong = isEvenRound
	case 7:
		run.Faults = sim.Faults{}
		run.Swarm = false
	case 11:
		run.Sessions = 1 + int(seed/20%2)
	case 17:
		run.Faults.Founding = true
		run.Swarm = false
		run.Nodes = 4 + int(seed/20%2)
	case 19:
		run.Faults.Members = true
		run.Swarm = false
		if isEvenRound {
			run.Faults = sim.Faults{Members: true, Crash: true}
		}
	}
	return run
}
