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
	walk  episode.Walk
}{
	'b': {"the bank", episode.Walk{}},
	'k': {"the key-value store", episode.Walk{Machine: "kv"}},
	'l': {"the bank and a server's limits in bytes", episode.Walk{ByteLimits: true}},
	'p': {"the bank and probes", episode.Walk{Probes: episode.LastingFaults, FewerProbes: true}},
	'e': {"the bank and probes under endless faults", episode.Walk{Probes: episode.EndlessFaults, FewerProbes: true}},
}

var errCluster = errors.New(movesPrefix + " must be followed by a cluster such as 3b00: 1 to 7 nodes, " +
	"a variant (b, k, l, p or e), and two digits or lower-case letters")

// ParseSchedule returns the cluster and the moves of a schedule.
func ParseSchedule(input []byte) (episode.Moves, error) {
	text, ok := strings.CutPrefix(string(input), movesPrefix)
	if !ok {
		return episode.Moves{}, errNoPrefix
	}
	if len(text) < 4 {
		return episode.Moves{}, errCluster
	}
	nodes := int(text[0]) - '0'
	variant, isVariant := variants[text[1]]
	high, low := strings.IndexByte(settingsDigits, text[2]), strings.IndexByte(settingsDigits, text[3])
	if nodes < 1 || nodes > runs.MaxNodes || !isVariant || high < 0 || low < 0 {
		return episode.Moves{}, errCluster
	}
	m := episode.Moves{Walk: variant.walk, List: text[4:]}
	m.Nodes = nodes
	m.Seed = uint64(high*len(settingsDigits) + low)
	m.Plain = m.Seed == 0
	return m, m.Validate()
}

// describeSchedule describes the cluster of a schedule.
func describeSchedule(input []byte) string {
	m, err := ParseSchedule(input)
	if err != nil {
		return "an invalid schedule"
	}
	variant := variants[input[len(movesPrefix)+1]]
	return fmt.Sprintf("a schedule for a cluster of %d with %s", m.Nodes, variant.words)
}
