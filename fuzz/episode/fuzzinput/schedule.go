package fuzzinput

import (
	"errors"
	"fmt"
	"strings"

	"multipaxos/fuzz/episode"
	"multipaxos/fuzz/runs"
)

// This file reads the inputs that FuzzSchedule mutates. Such an input has a prefix, four characters
// for the cluster, and a list of moves, which episode.Moves explains:
//
//	MOVES3b00 b 1p 1c 2e .
//	     ||'- the other settings, such as the limit on slots in flight; 00 is a plain cluster
//	     |'-- the variant; see variants
//	     '--- the number of nodes
//
// A character without a meaning is an error. So a typing mistake is noticed, each input that Go
// saves is readable, and later releases can give that character a meaning.

const (
	movesPrefix    = "MOVES"
	settingsDigits = "0123456789abcdefghijklmnopqrstuvwxyz"
)

// variants has what the second character of a cluster selects.
var variants = map[byte]struct {
	words string
	adapt func(episode.Walk) episode.Walk
}{
	'b': {"the bank", func(w episode.Walk) episode.Walk { return w }},
	'k': {"the key-value store", func(w episode.Walk) episode.Walk { w.Machine = "kv"; return w }},
	'l': {"the bank and a server's limits in bytes", episode.Walk.WithByteLimits},
	'p': {"the bank and probes", func(w episode.Walk) episode.Walk { return withFewerProbes(w).WithProbes() }},
	'e': {"the bank and probes under endless faults",
		func(w episode.Walk) episode.Walk { return withFewerProbes(w).WithEndlessFaults() }},
}

var errCluster = errors.New(movesPrefix + " must be followed by a cluster such as 3b00: 1 to 7 nodes, " +
	"a variant (b, k, l, p or e), and two digits or lower-case letters")

// decodeSchedule reads what follows the prefix.
func decodeSchedule(text string) Case {
	if len(text) < 4 {
		return Case{Err: errCluster}
	}
	nodes := int(text[0]) - '0'
	variant, isVariant := variants[text[1]]
	high, low := strings.IndexByte(settingsDigits, text[2]), strings.IndexByte(settingsDigits, text[3])
	if nodes < 1 || nodes > runs.MaxNodes || !isVariant || high < 0 || low < 0 {
		return Case{Err: errCluster}
	}
	seed := uint64(high*len(settingsDigits) + low)
	m := episode.Moves{Nodes: nodes, Plain: seed == 0, List: text[4:]}
	if err := m.Validate(); err != nil {
		return Case{Err: err}
	}
	m.Walk = variant.adapt(episode.Walk{Seed: seed})
	return Case{Kind: fmt.Sprintf("a schedule for a cluster of %d with %s", nodes, variant.words), Moves: &m}
}

// withFewerProbes returns a walk with half of the usual probes, which test that a call completes
// under faults. The walk then stays well within the time that Go gives an input.
func withFewerProbes(w episode.Walk) episode.Walk {
	w.Adapt = func(s runs.Schedule) runs.Schedule {
		s.ProbeEvery *= 2
		return s
	}
	return w
}
