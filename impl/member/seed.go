package member

import (
	"crypto/sha256"
	"encoding/binary"
	"fmt"
	"math/rand/v2"

	"multipaxos/impl/batch"
)

// Each bootstrap puts a random seed into the replicated state. The cluster ID and the session
// numbers derive from it.
//
// The seed of a restored cluster also holds its generation: one more than that of its backup.
// Earlier releases preserve the seed, whereas they could not read a snapshot with another field.
//
//	restoredMark (20 bits) | generation (12 bits) | random (32 bits)
const (
	restoredMark  = 0xd5eed
	maxGeneration = 1<<12 - 1
)

// drawSeed returns the seed for a cluster of generation 0, should this process bootstrap one. A
// stored value would not do, because machines may be cloned with their empty data directories.
func drawSeed(o *Options, boot uint64) uint64 {
	seed := rand.Uint64()
	if o.diskID != 0 { // a simulated run must be repeatable
		seed = hash64("sessions %d %d", o.diskID, boot)
	}
	return seed >> 1 // restoredMark has the highest bit set
}

// restoredSeed returns the seed for the successor of a cluster of the given generation.
func restoredSeed(drawn, ancestor uint64) uint64 {
	generation := min(ancestor, maxGeneration-1) + 1
	return restoredMark<<44 | generation<<32 | uint64(uint32(drawn))
}

func generationOf(machine *batch.Machine) uint64 {
	if seed, _ := machine.SessionSeed(); seed>>44 == restoredMark {
		return seed >> 32 & maxGeneration
	}
	return 0
}

func hash64(format string, args ...any) uint64 {
	sum := sha256.Sum256(fmt.Appendf(nil, format, args...))
	return binary.LittleEndian.Uint64(sum[:])
}
