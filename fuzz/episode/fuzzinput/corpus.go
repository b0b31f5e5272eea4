package fuzzinput

import (
	"bytes"
	"encoding/binary"
	"hash/crc32"
	"math/rand/v2"
	"reflect"
	"slices"
	"sync"

	"multipaxos/fuzz/episode"
	"multipaxos/fuzz/runs"
	"multipaxos/fuzz/runs/faultyroles"
)

// This file generates the starting inputs of FuzzSchedule, its corpus. An input is a tag, such as
// WALK, and bytes that select one run of that kind (see decode.go). A plan is a sequence of
// episodes, such as elections and restarts. A walk is a long run in which such events overlap. The
// soak is the simulation with random faults that check soak runs.
//
// Most starting inputs are batches. A batch stands for five fixed seeds, so that a plain go test
// checks hundreds of runs with few inputs. Once the fuzzer has mutated a batch, its bytes are only
// hashed, and select one new random run. That is where most of the fuzzer's runs come from.

// The number of starting inputs of each kind.
const (
	corpusBatches = 86
	corpusWalks   = 12
	corpusSplits  = 12 // plans with partitions
	corpusLimits  = 8  // walks with a server's limits in bytes
	corpusProbes  = 16 // walks that check progress
	corpusEndless = 7  // the same, with faults that never end
)

// Corpus returns the starting inputs: the batches, and then a few inputs of each other kind. Go
// takes them in order. The batches come first because they hold the plans, and a failing plan is
// shorter than a failing walk, and so quicker to shrink.
func Corpus() (inputs [][]byte) {
	for n := range uint32(corpusBatches) {
		inputs = append(inputs, seedInput(batchTag, n))
	}
	for n := range uint64(corpusWalks) {
		inputs = append(inputs, walkInput(n))
	}
	for n := range uint32(corpusSplits) {
		inputs = append(inputs, seedInput("SPLIT", n))
	}
	for n := range uint64(corpusLimits) {
		inputs = append(inputs, limitsInput(n))
	}
	for n := range uint32(corpusProbes) {
		inputs = append(inputs, seedInput("PROBES", n))
	}
	for n := range uint32(corpusEndless) {
		inputs = append(inputs, seedInput("ENDLESS", n))
	}
	return append(inputs, newFaultInputs()...)
}

// newFaultInputs returns the inputs for the classes of faults that a user has added to sim.Faults.
// The classes share a tenth of the corpus, so that the walks keep most of the time.
func newFaultInputs() (inputs [][]byte) {
	const shared = 15
	for n := range max(1, shared/max(1, len(runs.NewFaultClasses))) {
		for _, class := range runs.NewFaultClasses {
			inputs = append(inputs, seedInput(faultTag(class), uint32(1+n)))
		}
	}
	return inputs
}

// A taggedSeed is the seed of a random plan or of the soak.
type taggedSeed struct {
	tag  string
	seed uint32
}

// batchedSeeds returns the first seeds of random plans and of the soak, in a fixed random order.
var batchedSeeds = sync.OnceValue(func() (seeds []taggedSeed) {
	const plans, learnersPlans, soakSeeds = 300, 40, 90
	for seed := range uint32(plans) {
		seeds = append(seeds, taggedSeed{"RANDOM", seed})
	}
	for seed := range uint32(learnersPlans) {
		seeds = append(seeds, taggedSeed{"LEARNERS", plans + seed})
	}
	for seed := range uint32(soakSeeds) {
		seeds = append(seeds, taggedSeed{"SOAK", 1 + seed})
	}
	rand.New(rand.NewPCG(1, 1)).Shuffle(len(seeds), reflect.Swapper(seeds))
	return seeds
})

// Expand returns the inputs that a batch stands for, and any other input as it is.
//
// Go's fuzzer has a high cost for each input of the corpus, so the corpus divides batchedSeeds
// among a few batches. Each batch stays small, because Go limits the time of an input. A mutated
// input costs the fuzzer little, so a batch that is not in the corpus stands for a single new run.
func Expand(input []byte) (inputs [][]byte) {
	// The first tag of the table kinds that the input contains decides its kind.
	first := slices.IndexFunc(kinds, func(k kind) bool { return bytes.Contains(input, []byte(k.tag)) })
	if first < 0 || kinds[first].tag != batchTag {
		return [][]byte{input}
	}

	_, rest, _ := bytes.Cut(input, []byte(batchTag))
	seeds, n := batchedSeeds(), seedOf(rest)
	if n >= corpusBatches || !bytes.Equal(input, seedInput(batchTag, uint32(n))) {
		return [][]byte{randomInput(uint64(crc32.ChecksumIEEE(rest)))}
	}
	for i := int(n); i < len(seeds); i += corpusBatches {
		inputs = append(inputs, seedInput(seeds[i].tag, seeds[i].seed))
	}
	return inputs
}

// randomInput returns a walk, or the seed of a plan or of the soak. Most of the corpus is batches,
// so this divides the fuzzer's time. Walks get most of it, since they find rare bugs soonest.
func randomInput(seed uint64) []byte {
	r := rand.New(rand.NewPCG(seed, 0))
	switch percent := r.IntN(100); {
	case percent < 70:
		return walkInput(r.Uint64())
	case percent < 90:
		return seedInput("RANDOM", r.Uint32())
	case percent < 95:
		return seedInput("LEARNERS", r.Uint32())
	}
	return seedInput("SOAK", r.Uint32())
}

// seedInput returns an input that selects a seed. A long padding follows the seed, so that most
// mutations change the seed and leave the tag intact. The padding appears twice, and so cancels out
// in seedOf, which combines all bytes after the tag by XOR. It is random, because moving zeros
// would not change the seed.
func seedInput(tag string, seed uint32) []byte {
	padding := faultyroles.RandomBytes(uint64(seed), 256)
	return slices.Concat(binary.LittleEndian.AppendUint32([]byte(tag), seed), padding, padding)
}

func walkInput(n uint64) []byte {
	return append([]byte("WALK"), faultyroles.RandomBytes(n, 4*episode.WalkPhases)...)
}

func limitsInput(n uint64) []byte {
	return append([]byte("LIMITS"), faultyroles.RandomBytes(corpusWalks+n, 4*episode.WalkPhases)...)
}
