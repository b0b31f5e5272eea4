package episode

import (
	"cmp"
	"slices"

	"multipaxos/fuzz/episode/steer"
	"multipaxos/fuzz/runs"
)

// This file draws the cluster of a run: its size, its settings and the calls of its clients. In a
// list to draw from, a repeated value is more likely.

// RandomCluster returns a bank with small limits in slots (Checkpoint, Window and Alpha), so that a
// short run can trim the log and complete a membership change.
func RandomCluster(d steer.Dice) runs.Run {
	cluster := runs.Run{
		Machine:    "bank",
		Nodes:      steer.OneOf(d, 3, 3, 3, 3, 3, 3, 3, 3, 3, 5, 5, 5, 4, 4, 2, 1),
		Checkpoint: steer.OneOf(d, 1, 1, 1, 2),
		Window:     steer.OneOf(d, 1, 1, 2, 4),
		Alpha:      steer.OneOf(d, 1, 2, 2, 3, 3, 4, 8),
		Sessions:   steer.OneOf(d, 0, 0, 0, 0, 0, 0, 1, 2),
		Reads:      d.OneIn(3),
		Joiners:    steer.OneOf(d, 0, 0, 0, 0, 1, 2),
	}
	return Resize(cluster, cluster.Nodes)
}

// Resize returns the cluster with this many nodes, and with two clients for each if the limit on
// clients allows that. The clients make the calls of [Calls].
func Resize(cluster runs.Run, nodes int) runs.Run {
	cluster.Nodes = nodes
	cluster.Joiners = min(cluster.Joiners, nodes-1)
	cluster.Clients = min(runs.MaxClients, max(4, 2*nodes))
	cluster.Calls = make([][]runs.Call, cluster.Clients)
	for client := range cluster.Calls {
		cluster.Calls[client] = Calls(cluster, client)
	}
	return cluster
}

// Calls returns the calls that a client makes. A deposit returns the new balance, so it also
// reveals the state. A read is worth testing only if it bypasses the log. If reads do
// (cluster.Reads), the second client of each node gets an empty list, which means that it only
// reads.
func Calls(cluster runs.Run, client int) []runs.Call {
	if cluster.Reads && client >= cluster.Nodes {
		return nil
	}
	return slices.Repeat([]runs.Call{runs.CallDeposit}, 8)
}

// cluster returns the cluster of the walk, and the number of members at which removals stop. That
// number is drawn last, so even a plain cluster must make the draws whose results it overwrites.
func (w Walk) cluster() (r runs.Run, minMembers int) {
	d := steer.NewDice(w.Seed)
	r = RandomCluster(steer.NewDice(uint64(d.Random.Uint32())))
	r = Resize(r, cmp.Or(w.Nodes, max(r.Nodes, 3, w.membersForProbes())))
	r.Operations = runs.MaxOperations
	r.Reads = !d.OneIn(8)
	r.Learners = d.OneIn(3)
	r.Sessions = steer.OneOf(d, 0, 0, 1, 2)

	// Alpha limits the slots in flight. With many, nodes more often differ in their votes and
	// decisions, and a membership change lasts long enough to be interrupted.
	r.Alpha = steer.OneOf(d, 1, 2, 4, 8, 8, 8, 15, 15, 15, 15)

	if w.Plain {
		r.Joiners = 0
		r.Learners = false
		r.Sessions = 0
		r.Reads = true
		r.Alpha = 4
		r.Checkpoint = 1
		r.Window = 1
	}
	for client := range r.Calls {
		r.Calls[client] = slices.Repeat(Calls(r, client), 8) // enough for a walk
	}
	if w.Machine != "" && w.Machine != r.Machine { // its operations come from a seed
		r.Machine = w.Machine
		r.Calls = nil
		r.Seed = runs.ShortSeed(w.Seed)
	}
	if w.ByteLimits {
		limits := steer.NewDice(0)
		limits.Reseed(w.Seed, 1)
		r.CheckpointBytes = limits.Random.IntN(4) * 100
		r.CatchupWindow = 1 + limits.Random.IntN(2000)
	}
	if w.Probes != NoProbes {
		w.addProbes(&r)
	}
	r.Roles = w.Roles
	r.Watchdog = w.Watchdog
	if w.Adapt != nil {
		r = w.Adapt(r)
	}

	// A single member has no competitor, and its cluster seldom grows again.
	minMembers = 2
	if d.OneIn(8) {
		minMembers = 1
	}
	return r, max(minMembers, w.membersForProbes())
}

// probeEvery is the number of acts between two probes. More frequent probes would see much the same
// states.
const probeEvery = 25

// addProbes makes the walk check progress from its states.
func (w Walk) addProbes(cluster *runs.Run) {
	cluster.ProbeEvery = probeEvery
	cluster.AskAhead = true // as in a server, a node may begin a read while another is in flight
	if w.Seed%4 == 0 {
		cluster.Alpha = 0 // the large default, under which a leader that works on one slot at a time stands out
	}
	if w.Probes == EndlessFaults {
		cluster.ProbeEndless = true
		cluster.ProbeEvery *= max(1, cluster.Nodes-3) // each probe of a larger cluster takes more steps
	}
	if w.FewerProbes {
		cluster.ProbeEvery *= 2
	}
}

// membersForProbes returns the number of members that the probes need. A faulty minority of one
// node needs three members, and one of two nodes needs five.
func (w Walk) membersForProbes() (members int) {
	switch w.Probes {
	case LastingFaults:
		members = [...]int{0, 0, 3, 3, 5}[w.Seed%5]
	case EndlessFaults:
		members = [...]int{6, 3, 7, 4, 3, 7, 5}[w.Seed%7]
	}
	return min(members, cmp.Or(w.Nodes, runs.MaxNodes))
}
