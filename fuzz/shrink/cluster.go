package shrink

import (
	"slices"

	"multipaxos/fuzz/runs"
)

// This file lists the ways to simplify the cluster of a failing run: fewer nodes, clients or
// operations, lower settings, and simpler calls. The shrinker tries the same events on each of
// these clusters, and keeps a cluster on which the run still fails.

// simplerClusters returns copies of a run that are simpler in one respect. o is its outcome.
func simplerClusters(run runs.Run, o *runs.Outcome) []runs.Run {
	var list []runs.Run
	t := run
	for _, setting := range []*int{
		&t.Nodes, &t.Clients, &t.Operations, &t.Checkpoint, &t.Window, &t.Joiners, &t.Sessions, &t.Alpha,
		&t.CheckpointBytes, &t.CatchupWindow,
	} {
		for _, lower := range smallerInts(*setting) {
			*setting = lower
			list = append(list, t)
		}
		t = run
	}
	// An Alpha of 0 means 64, and each change of the members fills that many slots with no-ops.
	if changesMembers := o.Removed+o.Wiped+run.Joiners > 0; changesMembers && run.Alpha != 0 {
		list = slices.DeleteFunc(list, func(t runs.Run) bool { return t.Alpha == 0 })
	}
	// If the run ends with a probe, simpler probes come first.
	for _, simplerProbe := range slices.Backward(run.Probe.Simpler()) {
		t := run
		t.Probe = simplerProbe
		list = slices.Insert(list, 0, t)
	}
	if run.Seed != 0 {
		t := run
		t.Seed = 0
		list = append(list, t)
	}
	if run.Learners {
		t := run
		t.Learners = false
		list = append(list, t)
	}
	for client, calls := range run.Calls {
		for _, fewer := range simplerCalls(calls) {
			t := run
			t.Calls = slices.Clone(run.Calls)
			t.Calls[client] = fewer
			list = append(list, t)
		}
	}
	if len(run.Calls) > run.Clients {
		t := run
		t.Calls = run.Calls[:run.Clients]
		list = append(list, t)
	}
	return list
}

// simplerCalls returns copies of calls that lack one call, or have a read in place of a deposit.
func simplerCalls(calls []runs.Call) (list [][]runs.Call) {
	for i, call := range slices.Backward(calls) {
		list = append(list, slices.Delete(slices.Clone(calls), i, i+1))
		if call == runs.CallDeposit {
			list = append(list, slices.Replace(slices.Clone(calls), i, i+1, runs.CallRead))
		}
	}
	return list
}

// callsSize measures the calls of all clients, such that each result of simplerCalls is smaller
// than its argument.
func callsSize(calls [][]runs.Call) int {
	size := len(calls)
	for _, call := range slices.Concat(calls...) {
		size += 1 + toInt(call != runs.CallRead)
	}
	return size
}
