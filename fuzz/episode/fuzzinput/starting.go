package fuzzinput

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"

	"multipaxos/fuzz/runs"
)

// This file generates most starting inputs of FuzzSchedule: schedules such as "MOVES3b00 b 1p 2e
// .", and seeds with a tag such as SOAK. Go mutates all inputs about equally often, so their
// numbers here divide the fuzzer's time.

const (
	randomSchedules = 120
	randomMoves     = 24 // the moves in each; longer lists leave less of the time to the walks

	// Each schedule draws from these lists, in which a repeated item is more likely. schedule.go
	// explains the variants, and episode/alphabet.go the moves.
	usualSizes    = "3333333333344555"
	usualVariants = "bbbpbbblbbbbpbkbbleb"
	usualMoves    = "eeeecccqqayssttifg......,,,,nnlddzzppoohhhkuxwwvrrjjb"
)

// Corpus returns random schedules, seeds of the other generators, and seeds for the classes of
// faults that a user has added to sim.Faults.
func Corpus() (inputs [][]byte) {
	for n := range randomSchedules {
		inputs = append(inputs, randomSchedule(n))
	}
	// Only the soak has long faults and limits in time, and only plans let a cluster settle. A few
	// known bugs need the soak, or one of these walks with probes.
	for seed := range uint32(8) {
		inputs = append(inputs, Seeded([]string{"RANDOM", "SPLIT", "RANDOM", "LEARNERS"}[seed%4], seed))
	}
	for seed := range uint32(20) {
		inputs = append(inputs, Seeded("SOAK", 1+seed))
	}
	for seed := range uint32(16) {
		inputs = append(inputs, Seeded("PROBES", seed))
	}
	return slices.Concat(inputs, newFaultInputs())
}

func randomSchedule(n int) []byte {
	r := rand.New(rand.NewPCG(uint64(n), 0))
	oneOf := func(list string) byte { return list[r.IntN(len(list))] }
	nodes := oneOf(usualSizes)
	input := fmt.Appendf(nil, "%s%c%c%c%c", movesPrefix, nodes, usualVariants[n%len(usualVariants)],
		oneOf(settingsDigits), oneOf(settingsDigits))
	if n%3 > 0 { // the other schedules disturb the bootstrap
		input = append(input, 'b')
	}
	for range randomMoves {
		move := oneOf(usualMoves)
		if !strings.ContainsRune(".,hi", rune(move)) { // these moves concern no single node
			input = append(input, oneOf("1234567"[:nodes-'0']))
		}
		input = append(input, move)
	}
	return input
}

// newFaultInputs returns the inputs for the classes of faults that a user has added to sim.Faults.
// The classes share a tenth of the corpus, so that the schedules keep most of the time.
func newFaultInputs() (inputs [][]byte) {
	const shared = 15
	for n := range max(1, shared/max(1, len(runs.NewFaultClasses))) {
		for _, class := range runs.NewFaultClasses {
			inputs = append(inputs, Seeded(faultTag(class), uint32(1+n)))
		}
	}
	return inputs
}
