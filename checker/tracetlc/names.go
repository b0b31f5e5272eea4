package tracetlc

import (
	"fmt"
	"maps"
	"math"
	"slices"
	"strconv"

	"multipaxos/impl/paxos"
	"multipaxos/impl/trace"
)

// names maps the wide numbers of a trace to small ones for TLC: clients by appearance, addresses by
// rank, and the k-th disk of node n to n plus k-1 times the number of nodes, as in the
// specification.
type names struct {
	nodes     []paxos.Address
	clients   map[paxos.ClientID]uint64
	disks     map[paxos.DiskID]uint64
	formatted map[paxos.Address]uint64 // how many disks each node has started on
	inputs    map[trace.Request]string // of each command, as it was first asked for
	strange   uint64                   // disks that no node started on
	forged    uint64                   // commands with another input than they had
	maxSeq    uint64
	lives     map[life]uint64           // the number before the first of a life
	last      map[paxos.ClientID]uint64 // the highest number
	err       error                     // the first number that TLC cannot count to
	reads     map[reading]uint64        // the how-manieth read of its node it is
	begun     map[paxos.Address]uint64  // how many reads each node began
	ordered   bool                      // clients keep their numbers, as the order counts in which they are forgotten
}

func newNames(nodes []paxos.Address) *names {
	return &names{
		nodes: nodes, clients: map[paxos.ClientID]uint64{}, disks: map[paxos.DiskID]uint64{},
		formatted: map[paxos.Address]uint64{},
		inputs:    map[trace.Request]string{{}: ""}, lives: map[life]uint64{}, last: map[paxos.ClientID]uint64{},
		reads: map[reading]uint64{}, begun: map[paxos.Address]uint64{},
	}
}

// strangers are the numbers of clients, nodes and disks that only a broken trace has.
const strangers = 1 << 20

// number writes n. TLC's integers have 32 bits.
func (t *names) number(n uint64) string {
	if n >= math.MaxInt32 && t.err == nil {
		t.err = fmt.Errorf("want numbers below %d, for TLC counts no further, found %d", math.MaxInt32, n)
	}
	return strconv.FormatUint(n, 10)
}

// life is a client in one life of its node. Real nodes count their lives in the high 32 bits of
// sequence numbers.
type life struct {
	client paxos.ClientID
	number uint64
}

// seq returns a small sequence number. The numbers of a later life follow those of the earlier
// ones.
func (t *names) seq(c paxos.ClientID, seq uint64) uint64 {
	of := life{c, seq >> 32}
	first, ok := t.lives[of]
	if !ok && of.number > 0 {
		first = t.last[c]
		t.lives[of] = first
	}
	seq = first + seq&math.MaxUint32
	t.last[c] = max(t.last[c], seq)
	t.maxSeq = max(t.maxSeq, seq)
	return seq
}

// reading is a read of a node.
type reading struct {
	node   paxos.Address
	number uint64
}

// begin notes that node a begins a read. A number that is used again keeps its name.
func (t *names) begin(a paxos.Address, number uint64) {
	if of := (reading{a, number}); t.reads[of] == 0 {
		t.begun[a]++
		t.reads[of] = t.begun[a]
	}
}

// read writes the number of a read of node a. 0 stands for none.
func (t *names) read(a paxos.Address, number uint64) string {
	known := t.reads[reading{a, number}]
	if known == 0 && number != 0 {
		known = strangers // no node reads with it
	}
	return t.number(known)
}

// address writes an address. Strangers come after the nodes.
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
		if t.ordered {
			t.clients[c] = uint64(c)
		}
	}
	return t.number(t.clients[c])
}

// format names the disk with which node a starts.
func (t *names) format(a paxos.Address, d paxos.DiskID) {
	if t.disks[d] == 0 {
		i, _ := slices.BinarySearch(t.nodes, a)
		t.disks[d] = uint64(i+1) + t.formatted[a]*uint64(len(t.nodes))
		t.formatted[a]++
	}
}

func (t *names) disk(d paxos.DiskID) string {
	if d == 0 {
		return "0"
	}
	if t.disks[d] == 0 {
		t.strange++
		t.disks[d] = strangers + t.strange
	}
	return strconv.FormatUint(t.disks[d], 10)
}

// most returns the largest count.
func most[K comparable](counts map[K]uint64) uint64 {
	return slices.Max(append(slices.Collect(maps.Values(counts)), 0))
}

// command writes the identity of a command.
func (t *names) command(c paxos.ClientID, seq uint64, input string) string {
	return "C(" + t.commandParts(c, seq, input) + ")"
}

// commandParts writes a client and a sequence number. A command whose input differs from its first
// one gets a client that does not exist.
func (t *names) commandParts(c paxos.ClientID, seq uint64, input string) string {
	q := trace.Request{Client: c, Seq: seq}
	seq = t.seq(c, seq)
	first, ok := t.inputs[q]
	switch {
	case !ok:
		t.inputs[q] = input
	case first != input:
		t.forged++
		return strconv.FormatUint(strangers+t.forged, 10) + ", " + t.number(seq)
	}
	return t.client(c) + ", " + t.number(seq)
}

// inputOf returns the first input of a command.
func (t *names) inputOf(q trace.Request) string { return t.inputs[q] }
