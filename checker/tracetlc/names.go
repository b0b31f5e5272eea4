package tracetlc

// This file renumbers the clients, nodes, disks and reads of a trace, because their IDs may not fit
// TLC's 32-bit integers. Most methods return the new number as TLA+ text.
//
// An ID that a valid trace cannot have gets a number that no state of the specification has, so
// that TLC rejects its event.

import (
	"fmt"
	"maps"
	"math"
	"slices"
	"strconv"

	"multipaxos/checker/internal/smallseq"
	"multipaxos/impl/paxos"
	"multipaxos/impl/trace"
)

// names maps the IDs of one trace to small numbers. Nodes are numbered in ascending order, and
// clients and reads in the order in which they appear. With N nodes, the disks of node n get n,
// n+N, n+2N and so on, as in the specification.
type names struct {
	nodes []paxos.Address // ascending

	clients        map[paxos.ClientID]uint64
	keepsClientIDs bool                     // clients keep their IDs, because session expiry depends on their order
	seqs           smallseq.Table           // the clients' sequence numbers
	inputs         map[trace.Request]string // the first input seen for each command
	conflicts      uint64                   // how often a command was seen with another input

	disks        map[paxos.DiskID]uint64
	diskCounts   map[paxos.Address]uint64 // how many disks each node has started on
	unknownDisks uint64                   // the number of disks that no node started on

	reads      map[reading]uint64       // the position of each read among its node's
	readCounts map[paxos.Address]uint64 // how many reads each node has begun

	err error // reports the first number that is too large for TLC
}

func newNames(nodes []paxos.Address) *names {
	return &names{
		nodes: nodes, clients: map[paxos.ClientID]uint64{}, disks: map[paxos.DiskID]uint64{},
		diskCounts: map[paxos.Address]uint64{},
		inputs:     map[trace.Request]string{{}: ""},
		reads:      map[reading]uint64{}, readCounts: map[paxos.Address]uint64{},
	}
}

// firstUnknown is the first number for clients, nodes and disks that only an invalid trace has.
const firstUnknown = 1 << 20

// number writes n. TLC's integers have 32 bits.
func (t *names) number(n uint64) string {
	if n >= math.MaxInt32 && t.err == nil {
		t.err = fmt.Errorf("number %d is too large for TLC's 32-bit integers", n)
	}
	return strconv.FormatUint(n, 10)
}

// seq maps a client's sequence number to one that fits TLC's integers.
func (t *names) seq(c paxos.ClientID, seq uint64) uint64 { return t.seqs.Small(uint64(c), seq) }

// reading is a read of a node.
type reading struct {
	node   paxos.Address
	number uint64
}

// beginRead records that node a begins a read. A read that repeats an earlier ID gets the same
// small number again.
func (t *names) beginRead(a paxos.Address, number uint64) {
	if of := (reading{a, number}); t.reads[of] == 0 {
		t.readCounts[a]++
		t.reads[of] = t.readCounts[a]
	}
}

// read writes the number of a read of node a. 0 stands for none.
func (t *names) read(a paxos.Address, number uint64) string {
	known := t.reads[reading{a, number}]
	if known == 0 && number != 0 {
		known = firstUnknown // no node reads with it
	}
	return t.number(known)
}

// address writes a node ID. Unknown nodes are numbered after the known ones.
func (t *names) address(a paxos.Address) string {
	if a == 0 {
		return "0"
	}
	if i, ok := slices.BinarySearch(t.nodes, a); ok {
		return strconv.Itoa(i + 1)
	}
	return strconv.Itoa(len(t.nodes) + int(a))
}

func (t *names) client(c paxos.ClientID) string {
	if c == 0 {
		return "0"
	}
	if t.clients[c] == 0 {
		t.clients[c] = uint64(len(t.clients) + 1)
		if t.keepsClientIDs {
			t.clients[c] = uint64(c)
		}
	}
	return t.number(t.clients[c])
}

// assignDisk assigns a number to the disk on which node a starts.
func (t *names) assignDisk(a paxos.Address, d paxos.DiskID) {
	if t.disks[d] == 0 {
		i, _ := slices.BinarySearch(t.nodes, a)
		t.disks[d] = uint64(i+1) + t.diskCounts[a]*uint64(len(t.nodes))
		t.diskCounts[a]++
	}
}

func (t *names) disk(d paxos.DiskID) string {
	if d == 0 {
		return "0"
	}
	if t.disks[d] == 0 {
		t.unknownDisks++
		t.disks[d] = firstUnknown + t.unknownDisks
	}
	return strconv.FormatUint(t.disks[d], 10)
}

// maxCount returns the largest count.
func maxCount[K comparable](counts map[K]uint64) uint64 {
	return slices.Max(append(slices.Collect(maps.Values(counts)), 0))
}

// command writes the identity of a command.
func (t *names) command(c paxos.ClientID, seq uint64, input string) string {
	return "C(" + t.commandParts(c, seq, input) + ")"
}

// commandParts writes a client and a sequence number. A command whose input differs from its first
// one gets a client that does not exist. The specification has no inputs, so TLC could not notice
// the change otherwise.
func (t *names) commandParts(c paxos.ClientID, seq uint64, input string) string {
	q := trace.Request{Client: c, Seq: seq}
	seq = t.seq(c, seq)
	first, ok := t.inputs[q]
	switch {
	case !ok:
		t.inputs[q] = input
	case first != input:
		t.conflicts++
		return strconv.FormatUint(firstUnknown+t.conflicts, 10) + ", " + t.number(seq)
	}
	return t.client(c) + ", " + t.number(seq)
}

// inputOf returns the first input of a command.
func (t *names) inputOf(q trace.Request) string { return t.inputs[q] }
