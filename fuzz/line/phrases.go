package line

import (
	"slices"
	"strings"

	"multipaxos/fuzz/episode/steer"
	"multipaxos/fuzz/runs"
)

// This file draws the lines that a search tries. A line is a short schedule, such as
// "MOVES3b00 b 1p 2e . $". Single random moves seldom add up to anything, so a line consists of
// phrases: usual sequences of moves, in which A, B and C are different nodes. For example,
// "h Ap Be . Bc ." heals all links, partitions A, elects B, and lets a client write at B.
//
// These are the moves that the phrases use; docs/verify/fuzzing.md describes each:
//
//	nodes     b lead, e campaign, s take a snapshot, t and i fire a timer, k, u and x crash
//	clients   c write, q read, a abandon the call, y retry at another node
//	messages  "." deliver until quiet, "," deliver one hop, m lose all;
//	          the node's next message: n deliver, l lose, d duplicate, z hold back
//	links     p partition the node, o cut one link, h heal all and release held messages
//	members   w wipe the disk, v bring back a previous disk, r remove, j join

// basics are the phrases of every line: calls, elections and partitions.
var basics = []string{
	"Ac .", "Ac", "Ae .", "Ae", ".", ".", ",", "Ap", "h Ap", "h", "m", "m h Ap",
	"Ae . Ac .", "Ac Bn An", "h Ap Be . Bc .", "m h Ap Be . Bc .", "m h Ap Be Be . Bc .",
	"Ae Bn An m Ac Bn An", // a leader that hears only one node, and none of its news
}

// rounds are exchanges that only two nodes hear of, complete or cut short. Most bugs of promises and
// votes need several in a row, and almost any other phrase would spread the news in between. So some
// parts of a line have only these phrases.
var rounds = []string{
	"m Ae Bn An", "m Ae Bn An", "m Ac Bn An", "m Ac Bn An", "m Ae Bn An m Ac Bn An",
	"m Ae Bn An m Ac", "m Ac Bn", "m Ac", "m Ae Bn", "m Aq Bn An", "Ak",
}

// topics are further phrases. A rare bug needs much of one thing and none of another, so each part
// of a line uses only some topics.
var topics = [][]string{
	{"Ap Ac", "Ap Ac Be .", "h Ap Bc .", "ABo", "h ABo", "Ac Bn", "Ae Bn An"},             // minorities
	{"An", "An", "Az", "Al", "Az Az", "Al Al", ","},                                       // single messages
	{"Ad", "Ad An", "Ad Az", "Ac Bd", "Ae Bd"},                                            // duplicates
	{"Ak", "Ak", "Ak Bk", "Ak Ae .", "Au", "Ax", "Ab Bc Ax"},                              // crashes
	{"Aq", "Aq .", "Aq Bn An", "m h Ap Bq .", "Aq Bd", "Aa", "Aa Aq"},                     // reads
	{"As", "As Ak", "As Bs", "Ab", "Ap Bc . Bc . Bs Bs m h", "Ap Bb Bc . Bc . Bs Bs m h"}, // snapshots
	{"At", "At .", "i", "i .", "i . i . i .", "At At At"},                                 // timers
	{"Aw", "Aw .", "Aw Bb", "Ab", "Av", "Aj", "Aw Bb Av"},                                 // disks
	{"ABr", "ABr .", "ABr . Ab", "Ab", "Aj", "Aj Bb", "Cp ABr . Ac .", "Ap BAr . Bb"},     // members
	{"ABy", "Ac ABy", "Aa"}, // retries
}

// A late response does harm if a node takes it for a current one. That needs three phrases about
// the same node: one holds a message back, others let the cluster move on, and one releases the
// message at the right moment. The phrases in between must not release or lose it.
var lateStories = []struct{ hold, release []string }{
	{ // the response to a read
		hold:    []string{"Aq , Az .", "Ak Aq , Az .", "Aq Bn Az Ap"},
		release: []string{"Aq h An", "Aa Aq h An", "Ak Aq h An"},
	},
	{ // a Promise
		hold:    []string{"Ae , Az .", "Ae Bn Ad Az .", "Ae Bn Az Ap"},
		release: []string{"Ae h An", "Ae h An Ac ,", "Ae h An Ac Cn An"},
	},
	{ // an Accepted; after the crash x, the leader lacks its own vote
		hold:    []string{"Ac , Az .", "Ac Bn Az Ap", "Ab Cc Ax Bn Az"},
		release: []string{"Ac h An", "Ae Cn An Ac h An", "h An"},
	},
	{ // a request
		hold:    []string{"Ac Bz .", "Ac Bz ACo", "Ae Bz .", "Ap Ac"},
		release: []string{"h Bn An", "Ac h Bn An", "Ae Bn An Ac h Bn An"},
	},
}

// meanwhile are the phrases between those of a late story.
var meanwhile = []string{
	"Ak", "Ak", "Ak Ae .", "Ae .", "Ac", "Aa", "Be .", "Ce .", "Bc .", "Cc .", "Ap Bc .", "Ap Cc .", "Ap Be . Bc .",
	"Ap Ce . Cc .",
}

// randomLine returns a new line, mostly on a plain cluster of three.
func randomLine(d steer.Dice, found *runs.Outcome) Line {
	oneOf := func(list string) string { return string(steer.OneOf(d, []byte(list)...)) }
	// A character that occurs more often is drawn more often.
	size := oneOf("333333333245")
	variant := oneOf("bbbbbbbbbbbbl") // the bank, seldom with a server's limits
	settings := "00"
	if found.Probed != nil {
		variant = oneOf("ppe") // with probes, which are tests of progress
	}
	if d.OneIn(3) {
		const digits = "0123456789abcdefghijklmnopqrstuvwxyz"
		settings = oneOf(digits) + oneOf(digits)
	}
	l := Line{Cluster: size + variant + settings}
	if !d.OneIn(8) { // the other lines disturb the bootstrap
		l.Moves = []string{"1b"}
	}
	return l.with(l.Moves, drawMoves(d, l.nodes(), 2+d.Random.IntN(20)))
}

// vary continues a line, and may also change the way to its end.
func vary(d steer.Dice, l Line) Line {
	if d.OneIn(2) {
		from := d.Random.IntN(len(l.Moves) + 1)
		to := min(len(l.Moves), from+d.Random.IntN(3))
		l = l.with(l.Moves[:from], drawMoves(d, l.nodes(), 1+d.Random.IntN(2)), l.Moves[to:])
	}
	return l.with(l.Moves, drawMoves(d, l.nodes(), d.Random.IntN(8)))
}

// drawMoves returns the moves of n random phrases.
func drawMoves(d steer.Dice, size, n int) (moves []string) {
	usable := slices.Clone(basics)
	for _, topic := range topics {
		if d.OneIn(3) {
			usable = append(usable, topic...)
		}
	}
	tellsStories := d.OneIn(3)
	if d.OneIn(4) {
		usable = rounds
		tellsStories = false
	}
	nodes := []byte("1234567"[:size])
	for i := range n {
		if i == 0 || !d.OneIn(4) { // otherwise the same nodes go on
			d.Random.Shuffle(size, func(i, j int) { nodes[i], nodes[j] = nodes[j], nodes[i] })
		}
		phrase := steer.OneOf(d, usable...)
		if tellsStories && (i == 0 || d.OneIn(4)) {
			phrase = drawLateStory(d)
		}
		moves = append(moves, movesOf(phrase, nodes)...)
	}
	return moves
}

// movesOf returns the moves of a phrase, with the first three nodes in place of A, B and C.
func movesOf(phrase string, nodes []byte) []string {
	return strings.Fields(strings.Map(func(c rune) rune {
		if 'A' <= c && c <= 'C' {
			return rune(nodes[int(c-'A')%len(nodes)])
		}
		return c
	}, phrase))
}

// drawLateStory returns the phrases of one of the lateStories.
func drawLateStory(d steer.Dice) string {
	story := steer.OneOf(d, lateStories...)
	phrases := []string{steer.OneOf(d, story.hold...)}
	for range d.Random.IntN(4) {
		phrases = append(phrases, steer.OneOf(d, meanwhile...))
	}
	takeover := steer.OneOf(d, "", "m h Ap Be . Bc .") // the others decide without A
	return strings.Join(append(phrases, steer.OneOf(d, story.release...), takeover), " ")
}
