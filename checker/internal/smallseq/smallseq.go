// Package smallseq renumbers the sequence numbers of commands, so that they fit TLC's
// 32-bit integers.
//
// A real node counts its starts in the high half of a sequence number, and each process begins at a
// random number in the low half. The specification only compares the numbers of one client, so the
// gaps between processes can be closed.
package smallseq

import "math"

// Table holds the numbering of one run. Its zero value is ready for use.
type Table struct {
	firsts map[process]first // the first number of each process
	last   map[uint64]uint64 // the highest small number of each client
	max    uint64
}

// A process identifies the numbers that a client has used between two starts of its node.
type process struct{ client, start uint64 }

// first is the first number of a process, before and after the renumbering.
type first struct{ original, small uint64 }

// Small returns the small number for a client's sequence number. Pass the numbers in the order of
// the run. A number below the first one of its process becomes 0, which no command has.
func (t *Table) Small(client, seq uint64) uint64 {
	if t.last == nil {
		t.firsts, t.last = map[process]first{}, map[uint64]uint64{}
	}
	if seq > math.MaxUint32 {
		p := process{client, seq >> 32}
		f, ok := t.firsts[p]
		if !ok {
			// Leave one number free. It is for a command with which the new process replaces the
			// last output of its predecessor.
			f = first{original: seq, small: t.last[client] + 2}
			t.firsts[p] = f
		}
		if seq < f.original {
			return 0
		}
		seq = f.small + (seq - f.original)
	}
	t.last[client] = max(t.last[client], seq)
	t.max = max(t.max, seq)
	return seq
}

// Max returns the highest number that Small has returned.
func (t *Table) Max() uint64 { return t.max }
