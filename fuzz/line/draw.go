package line

import (
	"slices"
	"strconv"
	"strings"

	"multipaxos/fuzz/episode/steer"
	"multipaxos/fuzz/runs"
)

// An author draws the schedules that a search tries, from the phrases of phrases.go.
type author struct {
	steer.Dice
	found   *runs.Outcome // the failure, whose cluster some lines imitate
	learned []string      // phrases that make the bug strike
}

// learn makes phrases of a short line that fails: the whole line, and each of its moves. Later
// lines then let the bug strike at other moments, and at other nodes.
func (a *author) learn(l Line) {
	phrase := strings.NewReplacer("1", "A", "2", "B", "3", "C", "4", "B", "5", "C", "6", "B", "7", "C").
		Replace(strings.TrimPrefix(strings.Join(l.Moves, " "), bootstrap))
	a.learned = append(append(a.learned, phrase, phrase), strings.Fields(phrase)...)
}

// newLine returns a random line.
func (a *author) newLine() Line {
	l := Line{Cluster: a.cluster()}
	if !a.OneIn(8) { // the other lines disturb the bootstrap
		l.Moves = []string{bootstrap}
	}
	return l.with(l.Moves, a.moves(l.nodes(), 2+a.Random.IntN(20)))
}

// cluster returns a Line.Cluster: mostly a plain bank on three nodes, or one like the failure's.
func (a *author) cluster() string {
	size := steer.OneOf(a.Dice, 3, 3, 3, 3, 3, 3, 3, 3, 2, 4, 5, a.found.Nodes, a.found.Nodes)
	variant := "b"
	switch {
	case a.found.Probed != nil && a.found.ProbeEndless:
		variant = "e"
	case a.found.Probed != nil:
		variant = "p"
	case a.OneIn(12) || a.found.CatchupWindow > 0 && a.OneIn(2):
		variant = "l" // with a server's limits in bytes
	}
	settings := "00"
	if a.OneIn(3) {
		settings = strconv.FormatInt(a.Random.Int64N(36), 36) + strconv.FormatInt(a.Random.Int64N(36), 36)
	}
	return strconv.Itoa(min(max(size, 1), runs.MaxNodes)) + variant + settings
}

// vary continues a line. It may also change its cluster, or replace up to two of its moves.
func (a *author) vary(l Line) Line {
	if a.OneIn(8) || l.nodes() < 3 && !a.OneIn(4) { // most harm needs a minority
		l = l.on(a.cluster())
	}
	if a.OneIn(2) {
		from := a.Random.IntN(len(l.Moves) + 1)
		to := min(len(l.Moves), from+a.Random.IntN(3))
		l = l.with(l.Moves[:from], a.moves(l.nodes(), 1+a.Random.IntN(2)), l.Moves[to:])
	}
	return l.with(l.Moves, a.moves(l.nodes(), a.Random.IntN(8)))
}

// join returns a line that plays one line, ends its partitions, and then plays the other.
func (a *author) join(first, second Line) Line {
	repair := strings.Fields(steer.OneOf(a.Dice, "h", "m h", "h ."))
	joined := first.with(first.Moves, a.moves(first.nodes(), a.Random.IntN(2)), repair, second.Moves)
	return joined.on(steer.OneOf(a.Dice, first.Cluster, second.Cluster))
}

// moves returns the moves of count random phrases, for a cluster of this size.
func (a *author) moves(size, count int) (moves []string) {
	phrases := a.vocabulary()
	nodes := strings.Split("1234567"[:size], "")
	for i := range count {
		if i == 0 || !a.OneIn(4) { // otherwise the same nodes go on
			a.Random.Shuffle(size, func(i, j int) { nodes[i], nodes[j] = nodes[j], nodes[i] })
		}
		phrase := steer.OneOf(a.Dice, phrases...)
		if i == 0 && a.OneIn(3) {
			phrase = a.delay()
		} else if len(a.learned) > 0 && a.OneIn(6) {
			phrase = steer.OneOf(a.Dice, a.learned...)
		}
		for n, letter := range []string{"A", "B", "C"} {
			phrase = strings.ReplaceAll(phrase, letter, nodes[n%size])
		}
		moves = append(moves, strings.Fields(phrase)...)
	}
	return moves
}

// vocabulary returns the phrases for one part of a line.
func (a *author) vocabulary() []string {
	if a.OneIn(7) {
		return quietRounds
	}
	phrases := slices.Clone(basics)
	for _, topic := range topics {
		if a.OneIn(6) {
			phrases = append(phrases, slices.Repeat(topic, 3)...)
		}
	}
	return phrases
}

// delay returns a phrase in which one of the lateMessages arrives late. A may become the leader
// before, and the others may take over afterwards.
func (a *author) delay() string {
	late := steer.OneOf(a.Dice, lateMessages...)
	phrases := []string{steer.OneOf(a.Dice, "m h", "m h Ab"), steer.OneOf(a.Dice, late.hold...)}
	for range a.Random.IntN(3) {
		phrases = append(phrases, steer.OneOf(a.Dice, meanwhile...))
	}
	return strings.Join(append(phrases, steer.OneOf(a.Dice, late.release...), steer.OneOf(a.Dice, "", takeover)), " ")
}
