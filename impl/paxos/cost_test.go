package paxos_test

import (
	"runtime"
	"strconv"
	"testing"

	"github.com/stretchr/testify/require"

	"multipaxos/impl/paxos"
)

// restart restarts a cluster whose nodes have votes in the given number of slots since their
// checkpoint, and executes one more command.
func restart(t testing.TB, slots paxos.Slot) {
	config := &paxos.Config{ID: 1, Members: []paxos.Address{1, 2, 3}, NewMachine: func() paxos.Machine {
		return new(sum)
	}}
	ballot := paxos.Ballot{N: 1, Leader: 1}
	d := paxos.Durable{BallotNum: ballot, Scouted: ballot, Slot: 1, First: 1, State: paxos.State{Machine: "0"}}
	for _, a := range config.Members {
		d.State.Voters.Put(a, paxos.DiskID(a))
	}
	for slot := paxos.Slot(1); slot <= slots; slot++ {
		p := paxos.Proposal{Caller: 1, ClientID: 1, Seq: uint64(slot), Input: "1"}
		d.Accepted.Put(slot, paxos.Vote{BallotNum: ballot, Proposal: p})
	}
	var c cluster
	for _, a := range config.Members {
		c.disks[a] = d.Clone()
		c.disks[a].Disk = paxos.DiskID(a)
		c.step(a, func(out *paxos.Out) { c.nodes[a] = paxos.NewNode(config, a, c.disks[a], false, out) })
	}
	require.Equal(t, strconv.Itoa(int(slots)), c.call(1, 2, 1, "0"))
}

// TestRestartAllocatesLinearly checks that the bytes allocated per recovered slot do not grow with
// the number of slots.
func TestRestartAllocatesLinearly(t *testing.T) {
	taken := func(slots paxos.Slot) float64 {
		var before, after runtime.MemStats
		runtime.ReadMemStats(&before)
		restart(t, slots)
		runtime.ReadMemStats(&after)
		return float64(after.TotalAlloc-before.TotalAlloc) / float64(slots)
	}
	few, many := taken(1_000), taken(10_000)
	t.Logf("%.0f bytes per slot with 1,000 slots, %.0f with 10,000", few, many)
	require.Less(t, many, 2*few)
}

// BenchmarkRestart measures the time from the restart of three nodes to the first response.
func BenchmarkRestart(b *testing.B) {
	for b.Loop() {
		restart(b, 20_000)
	}
}

// countingRole counts the messages delivered to a role.
type countingRole struct {
	paxos.Role
	got *int
}

func (c countingRole) Deliver(out *paxos.Out, from paxos.Address, m paxos.Message) {
	*c.got++
	c.Role.Deliver(out, from, m)
}

// With 4,000 Commanders and 4,000 Requesters, a message is delivered only to the one that waits for
// it.
func TestMessageReachesOnlyItsWorker(t *testing.T) {
	const waiting = 4_000
	got := 0
	config := &paxos.Config{ID: 1, Members: []paxos.Address{1, 2, 3}, NewMachine: func() paxos.Machine {
		return new(sum)
	},
		Roles: paxos.DefaultRoles()}
	config.Roles.Commander = func(n *paxos.Node, b paxos.Ballot, s paxos.Slot, p paxos.Proposal) paxos.Role {
		return countingRole{paxos.NewCommander(n, b, s, p), &got}
	}
	config.Roles.Requester = func(n *paxos.Node, c paxos.ClientID, seq uint64, input string) paxos.Role {
		return countingRole{paxos.NewRequester(n, c, seq, input), &got}
	}
	d := paxos.Durable{Disk: 1, Slot: 1, State: paxos.State{Machine: "0",
		Voters: paxos.Voters{{Address: 1, Disk: 1}, {Address: 2, Disk: 2}, {Address: 3, Disk: 3}}}}
	var out paxos.Out
	n := paxos.NewNode(config, 1, d, false, &out)
	receive := func(from paxos.Address, m paxos.Message) {
		out.Reset()
		require.NoError(t, n.Receive(paxos.Envelope{Config: 1, From: from, To: 1, Message: m}, &out))
	}
	receive(1, paxos.Propose{Slot: 1})
	ballot := n.Leader.BallotNum
	receive(1, paxos.Promise{BallotNum: ballot, Disk: 1})
	receive(2, paxos.Promise{BallotNum: ballot, Disk: 2})
	for i := range uint64(waiting) {
		n.Invoke(paxos.ClientID(waiting-i), 1, "1", &out)
		receive(2, paxos.Propose{Slot: paxos.Slot(i + 2),
			Proposal: paxos.Proposal{Caller: 2, ClientID: 1 << 40, Seq: i + 1, Input: "1"}})
	}
	require.Len(t, n.Roles(), 3+1+2*waiting)

	got = 0
	receive(2, paxos.Accepted{Slot: 7, BallotNum: ballot, Disk: 2})
	require.Equal(t, 1, got, "Accepted")
	receive(2, paxos.Decision{Slot: 1, Proposal: paxos.Proposal{Caller: 1, ClientID: 7, Seq: 1, Input: "1"}})
	require.Equal(t, 2, got, "Invoked")
	require.Len(t, out.Answers, 1)
	require.Len(t, n.Roles(), 3+2*waiting-1)
}
