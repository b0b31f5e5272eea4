package fuzzinput

import (
	"bytes"
	"encoding/binary"
	"hash/crc32"
	"math/rand/v2"

	"multipaxos/fuzz/episode"
	"multipaxos/fuzz/runs"
	"multipaxos/fuzz/runs/faultyroles"
	"multipaxos/fuzz/search/plan"
)

// This file reads the inputs that have a tag, such as SOAK, and the seed of a generated run. A
// mutated seed gives an unrelated run. Most of the tags occur only in stored inputs.

// A kind is a way to read the bytes after a tag.
type kind struct {
	tag, name string
	decode    func(rest []byte) generator
}

// A generator is a walk, a plan or a seed of the soak.
type generator interface{ AsRun() runs.Run }

type soakSeed struct{ runs.Run }

func (s soakSeed) AsRun() runs.Run {
	s.SearchTimeout = runs.ShortSearch
	return s.Run
}

// kinds lists the tags. A tag counts anywhere in an input. If there are several, the first of this
// table counts.
var kinds = []kind{
	{"PLAN", "a plan", func(b []byte) generator { return plan.Decode(b) }},
	{"SOAK", "a seed of check soak", func(b []byte) generator { return soakSeed{runs.SoakSimulation(seedOf(b))} }},
	{"RANDOM", "a random plan", func(b []byte) generator { return randomPlan(seedOf(b)) }},
	{"LEARNERS", "a random plan with learners", func(b []byte) generator { return learnersPlan(seedOf(b)) }},
	{"WALK", "a walk", func(b []byte) generator { return decodeWalk(b) }},
	{batchTag, "a batch", nil}, // it stands for another input: see unbatch
	{"SPLIT", "a split plan", func(b []byte) generator { return plan.NewSplit(seedOf(b), partitions) }},
	{"LIMITS", "a walk with a server's limits", func(b []byte) generator { return walkWithLimits(b) }},
	{"PROBES", "a walk that checks progress", func(b []byte) generator {
		return episode.Walk{Seed: seedOf(b), Probes: episode.LastingFaults, FewerProbes: true}
	}},
	{"ENDLESS", "a walk with faults that never end", func(b []byte) generator {
		return episode.Walk{Seed: seedOf(b), Probes: episode.EndlessFaults, FewerProbes: true}
	}},
}

const (
	batchTag   = "BATCH"
	partitions = 6 // the number of partitions in a split plan
)

// faultTag returns the tag for a class of faults that a user has added to sim.Faults. Such a tag
// counts only if the input has none from the table kinds. It has the name of the class, and not a
// number, so that it keeps its meaning when another class is added.
func faultTag(class string) string { return "FAULT" + class + ":" }

// Seeded returns the input for a tag and a seed.
func Seeded(tag string, seed uint32) []byte {
	return binary.LittleEndian.AppendUint32([]byte(tag), seed)
}

// findTag returns the kind of an input and the bytes after its tag, if the input has a tag.
func findTag(input []byte) (_ kind, rest []byte, isTagged bool) {
	for _, k := range kinds {
		switch _, rest, ok := bytes.Cut(input, []byte(k.tag)); {
		case ok && k.tag == batchTag:
			return findTag(unbatch(rest))
		case ok:
			return k, rest, true
		}
	}
	for _, class := range runs.NewFaultClasses {
		if _, rest, ok := bytes.Cut(input, []byte(faultTag(class))); ok {
			decode := func(b []byte) generator {
				return soakSeed{runs.WithNewFault(runs.SoakSimulation(seedOf(b)), class)}
			}
			return kind{faultTag(class), "a seed of check soak with the fault " + class, decode}, rest, true
		}
	}
	return kind{}, nil, false
}

func startsWithTag(input []byte) bool {
	for _, k := range kinds {
		if bytes.HasPrefix(input, []byte(k.tag)) {
			return true
		}
	}
	for _, class := range runs.NewFaultClasses {
		if bytes.HasPrefix(input, []byte(faultTag(class))) {
			return true
		}
	}
	return false
}

// unbatch returns the input that the bytes after the tag BATCH stand for.
func unbatch(rest []byte) []byte {
	r := rand.New(rand.NewPCG(uint64(crc32.ChecksumIEEE(rest)), 0))
	switch percent := r.IntN(100); {
	case percent < 70:
		return append([]byte("WALK"), faultyroles.RandomBytes(r.Uint64(), 4*episode.WalkPhases)...)
	case percent < 90:
		return Seeded("RANDOM", r.Uint32())
	case percent < 95:
		return Seeded("LEARNERS", r.Uint32())
	}
	return Seeded("SOAK", r.Uint32())
}

// randomPlan returns a plan with 6 to 25 episodes.
func randomPlan(seed uint64) plan.Plan {
	episodes := 6 + int(seed%20)
	return plan.Decode(faultyroles.RandomBytes(seed, 4*(1+episodes)))
}

// learnersPlan returns a random plan in which nodes join as learners before they get a vote.
func learnersPlan(seed uint64) plan.Plan {
	p := randomPlan(seed)
	p.Cluster.Learners = true
	p.Cluster.Joiners = min(max(p.Cluster.Joiners, 1), p.Cluster.Nodes-1)
	return p
}

// decodeWalk takes a byte for each phase, or part, of the walk, and the seed from the rest.
func decodeWalk(input []byte) (w episode.Walk) {
	phases := copy(w.Phases[:], input)
	w.Seed = seedOf(input[phases:])
	return w
}

// walkWithLimits is decodeWalk for a cluster with a server's limits in bytes.
func walkWithLimits(input []byte) episode.Walk {
	w := decodeWalk(input)
	w.ByteLimits = true
	return w
}

// seedOf folds bytes into a number, starting with its lowest byte.
func seedOf(input []byte) (seed uint64) {
	for i, b := range input {
		seed ^= uint64(b) << (8 * (i % 4))
	}
	return seed
}
