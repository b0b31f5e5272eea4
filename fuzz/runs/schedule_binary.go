package runs

import (
	"slices"

	"multipaxos/impl/sim"
	"multipaxos/impl/workload"
)

// This file has the binary form of a run from acts, which lets a fuzzer mutate it. Any bytes are a
// valid schedule, because each value is taken modulo its range.
//
// The form begins with a header: a byte each for the nodes, the machine, the clients and the
// operations, four bits each for Checkpoint and Window, and two bytes for the seed. Then each act
// takes three bytes: its Kind, Which and How. A short header is padded with zeros, and an
// incomplete last act is ignored.

// A Palette lists the kinds of acts that a fuzz target uses: the first byte of an encoded act is an
// index into it. A kind that is listed twice is twice as likely. The first kind must be Step, which
// lets a pending event happen, so that zero bytes give a run without faults.
type Palette []sim.ActKind

const (
	HeaderBytes = 7 // the size of the header
	ActBytes    = 3 // the size of each act

	readsBit = 0x80 // sets Cluster.Reads; part of the machine byte

	fuzzedOperations = 64 // the most operations; many short runs find more than a few long ones
)

// clusterSizes has the number of nodes for each value of the first byte.
var clusterSizes = []int{3, 5, 4, 7, 2, 1, 6}

// AllActs is the general palette. It has the kinds that package sim declares from Step to Abandon,
// and favors those that trigger a pending event. Changing it would change the meaning of existing
// fuzz inputs.
var AllActs = Palette{
	sim.Step, sim.Deliver, sim.Fire, sim.Turn, sim.CrashBeforeWrites, sim.CrashAfterWrites, sim.Drop, sim.Duplicate,
	sim.Delay, sim.Partition, sim.Mend, sim.Kill, sim.Wipe, sim.Restart, sim.Skew, sim.Retry, sim.Abandon,
	sim.Step, sim.Step, sim.Step, sim.Step, sim.Deliver, sim.Deliver, sim.Deliver, sim.Drop,
	sim.Delay, sim.Fire, sim.Fire,
	sim.Mend, sim.Restart, sim.Retry, sim.Turn,
}

// diskActs has the acts that exercise durability.
var diskActs = Palette{
	sim.Step, sim.Kill, sim.CrashBeforeWrites, sim.CrashAfterWrites, sim.Wipe, sim.Restart, sim.Fire, sim.Drop,
	sim.Retry, sim.Step, sim.Step, sim.Step, sim.Deliver, sim.Deliver, sim.Restart, sim.Return,
}

// JoinActs has the acts that matter during bootstrap, joins and disk loss.
var JoinActs = Palette{
	sim.Step, sim.Deliver, sim.Drop, sim.Delay, sim.Duplicate, sim.Wipe, sim.Kill, sim.Restart, sim.Fire,
	sim.CrashBeforeWrites, sim.Partition, sim.Mend, sim.Step, sim.Step, sim.Deliver, sim.Return,
}

// Palettes are the palettes of the fuzz targets that run schedules, by name.
var Palettes = map[string]Palette{
	"FuzzSchedule": AllActs, "FuzzKV": AllActs, "FuzzRestart": diskActs, "FuzzJoin": JoinActs, "FuzzFive": AllActs,
	"FuzzThirty": AllActs}

// Schedule decodes the bytes.
func (p Palette) Schedule(b []byte) Run {
	header := [HeaderBytes]byte{}
	b = b[copy(header[:], b):]
	run := Run{
		Nodes:      clusterSizes[int(header[0])%len(clusterSizes)],
		Machine:    workload.Machines[int(header[1])%len(workload.Machines)],
		Clients:    1 + int(header[2])%MaxClients,
		Operations: 1 + int(header[3])%fuzzedOperations,
		Checkpoint: int(header[4] >> 4), Window: int(header[4] & 15), Reads: header[1]&readsBit != 0,
		Seed: uint64(header[5])<<8 | uint64(header[6]),
	}
	for ; len(b) >= ActBytes && len(run.Acts) < MaxActs; b = b[ActBytes:] {
		run.Acts = append(run.Acts, sim.Act{Kind: p[int(b[0])%len(p)], Which: b[1], How: b[2]})
	}
	return run.Canonical()
}

// Bytes encodes the schedule. It returns nil if the palette lacks an act, or the header cannot
// describe the cluster.
func (p Palette) Bytes(run Run) []byte {
	isSet := func(f field) bool { return *f.value != 0 }
	needsText := slices.ContainsFunc(run.optionalFields(), isSet) || run.Learners || run.AskAhead || run.Probe != nil
	if run.Operations > fuzzedOperations || needsText {
		return nil
	}
	machine := slices.Index(workload.Machines, run.Machine)
	if run.Reads {
		machine |= readsBit
	}
	b := []byte{
		byte(slices.Index(clusterSizes, run.Nodes)), byte(machine),
		byte(run.Clients - 1), byte(run.Operations - 1),
		byte(run.Checkpoint<<4 | run.Window), byte(run.Seed >> 8), byte(run.Seed),
	}
	for _, a := range run.Acts {
		kind := slices.Index(p, a.Kind)
		if kind < 0 {
			return nil
		}
		b = append(b, byte(kind), a.Which, a.How)
	}
	return b
}
