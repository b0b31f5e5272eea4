package runs

import (
	"multipaxos/impl/paxos"
	"multipaxos/impl/wire"
)

// A Digest is a fast, non-cryptographic hash of a sequence of numbers. Searches use it to recognize
// the states and messages that they have seen before. It is FNV-1a on 64-bit words, with a shift so
// that high bits matter. The zero Digest is the hash of the empty sequence.
type Digest uint64

const (
	fnvPrime = 0x100000001b3
	fnvBasis = 0xcbf29ce484222325 // mixed in with each number, so that zeros count, too
)

// Add mixes numbers into the digest.
func (d *Digest) Add(numbers ...uint64) {
	for _, n := range numbers {
		*d = (*d ^ fnvBasis ^ Digest(n)) * fnvPrime
		*d ^= *d >> 29
	}
}

// AddFlags mixes booleans into the digest.
func (d *Digest) AddFlags(flags ...bool) {
	for _, is := range flags {
		if is {
			d.Add(1)
		} else {
			d.Add(0)
		}
	}
}

// AddBytes mixes bytes into the digest.
func (d *Digest) AddBytes(text []byte) {
	d.Add(uint64(len(text)))
	for _, b := range text {
		d.Add(uint64(b))
	}
}

// DigestOf returns the digest of a message between nodes.
func DigestOf(e paxos.Envelope) (d Digest) {
	d.Add(uint64(e.From), uint64(e.To))
	d.AddBytes(wire.AppendMessage(nil, e.Message))
	return d
}
