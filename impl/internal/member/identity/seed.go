package identity

import (
	"crypto/sha256"
	"encoding/binary"
	"fmt"
	"math/rand/v2"

	"multipaxos/impl/batch"
	"multipaxos/impl/paxos"
)

// Each bootstrap puts a random seed into the replicated state. The cluster ID and the session
// numbers derive from it.
//
// The seed of a cluster that was restored from a backup also holds its generation: one more than
// that of the cluster that made the backup. Any other cluster has generation 0. A field of its own
// would have needed another format of snapshots.
//
//	restoredMark (20 bits) | generation (12 bits) | random (32 bits)
const (
	restoredMark  = 0xd5eed
	maxGeneration = 1<<12 - 1
)

// GenerationShift is where Member.WhileLeading puts the generation in the number of a fencing
// token, so that a restored cluster's tokens exceed those of its ancestor.
const GenerationShift = 40

// DrawSeed returns the seed for a cluster of generation 0, should this process bootstrap one. A
// stored value would not do, because machines may be cloned with their empty data directories.
//
// A simulated run must be repeatable, so there the seed derives from the simulator's disk ID and
// the boot count. Otherwise simulatedDisk is 0.
func DrawSeed(simulatedDisk paxos.DiskID, boot uint64) uint64 {
	seed := rand.Uint64()
	if simulatedDisk != 0 {
		seed = hash64("sessions %d %d", simulatedDisk, boot)
	}
	return seed >> 1 // restoredMark has the highest bit set
}

// RestoredSeed returns the seed for the successor of a cluster of the given generation.
func RestoredSeed(drawn, ancestor uint64) uint64 {
	generation := min(ancestor, maxGeneration-1) + 1
	return restoredMark<<44 | generation<<32 | uint64(uint32(drawn))
}

// GenerationOf returns the generation of the cluster whose state a machine has.
func GenerationOf(machine *batch.Machine) uint64 {
	if seed, _ := machine.SessionSeed(); seed>>44 == restoredMark {
		return seed >> 32 & maxGeneration
	}
	return 0
}

func hash64(format string, args ...any) uint64 {
	sum := sha256.Sum256(fmt.Appendf(nil, format, args...))
	return binary.LittleEndian.Uint64(sum[:])
}
