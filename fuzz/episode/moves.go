package episode

import (
	"fmt"
	"iter"
	"math/rand/v2"
	"slices"
	"strings"

	"multipaxos/fuzz/runs"
	"multipaxos/impl/paxos"
	"multipaxos/impl/sim"
)

// This file plays a list of moves, which is what FuzzSchedule mutates. alphabet.go has the moves.

// MaxMoves is the length of the longest list of moves, in characters. A mutant repeats its parent's
// run up to the changed move, so long lists would spend the fuzzer's time on repetition.
const MaxMoves = 200

// Moves determines a run by a list that a person can read, and a random walk that follows the list.
//
// A digit selects a node, and each other character is a move. In "b 1p 1c 2e .", N1 becomes the
// leader, is cut off and gets a call, N2 begins an election, and the messages arrive. Spaces mean
// nothing. No message arrives unless a move says so, except for those that a node sends to itself.
// A move that is impossible has no effect, so a fuzzer may insert, delete and swap characters.
//
// A move depends only on the moves before it, so a changed move keeps the run up to there. The walk
// depends on the whole list.
type Moves struct {
	Walk       // its Seed selects the settings of the cluster
	Nodes int  // the size of the cluster; a higher digit counts from N1 again
	Plain bool // whatever the Seed says, all nodes are members from the start, and serve quorum reads
	List  string

	// Narrate, unless it is nil, gets a line for each move that says in words what the move did.
	Narrate func(line string)
}

// Validate returns an error if the list is too long, or has a character that is no move.
func (m Moves) Validate() error {
	if len(m.List) > MaxMoves {
		return errTooLong
	}
	for i := range len(m.List) {
		if c := m.List[i]; alphabet[c].make == nil && !isNode(c) && c != ' ' {
			return noMoveError(m.List[:i+1])
		}
	}
	return nil
}

var errTooLong = fmt.Errorf("the moves have too many characters; the limit is %d", MaxMoves)

// A noMoveError is a list up to its first unknown character. Its message is formatted only on
// demand, because Go's fuzzer would keep invalid mutants for the coverage of the formatting.
type noMoveError string

func (list noMoveError) Error() string {
	last := len(list) - 1
	return fmt.Sprintf("%q is no move, after %q; docs/verify/fuzzing.md lists the moves", string(list[last:]),
		string(list[:last]))
}

func isNode(c byte) bool { return '1' <= c && c <= '0'+runs.MaxNodes }

// Run runs and checks the moves and the walk. The outcome's Schedule repeats the run.
func (m Moves) Run() (*runs.Outcome, error) {
	if err := m.Validate(); err != nil {
		return nil, err
	}
	mover, cluster, stop := m.newMover()
	defer stop()
	return cluster.Record(mover)
}

// newMover returns the Scheduler of the moves, its cluster, and a function that ends its coroutine.
func (m Moves) newMover() (_ *mover, _ runs.Schedule, stop func()) {
	m.size, m.minMembers = m.Nodes, min(m.minMembers, m.Nodes)
	if adapt := m.Adapt; m.Plain && adapt != nil {
		m.Adapt = func(s runs.Schedule) runs.Schedule { return adapt(plainCluster(s)) }
	} else if m.Plain {
		m.Adapt = plainCluster
	}
	w, cluster := m.newWalker()
	mover := &mover{player: &w.player, walker: w, moves: m, node: 1, other: 1, held: map[uint64]bool{}}
	mover.next, stop = iter.Pull(mover.playList)
	return mover, cluster, stop
}

func plainCluster(s runs.Schedule) runs.Schedule {
	s.Joiners, s.Learners, s.Sessions, s.Reads = 0, false, 0, true
	s.Alpha, s.Checkpoint, s.Window = 4, 1, 1
	return withManyCalls(s)
}

// A mover is the sim.Scheduler of Moves. It plays the list as a coroutine of the walker's player,
// and then leaves the run to the walker.
type mover struct {
	*player
	walker *walker
	moves  Moves

	node, other paxos.Address // the selected node, and the one that was selected before

	// Messages on a cut link stay in flight, and so can arrive late. The walk ignores these fields.
	cut  [runs.MaxNodes + 1]paxos.Addresses // by sender, the nodes that receive nothing
	held map[uint64]bool                    // the IDs of the pending messages that are held back

	isListOver  bool
	changeEvery int // one step of the walk in this many tries to change the members; 0 means none
}

// Next implements sim.Scheduler.
func (m *mover) Next(v sim.View) (sim.Act, bool) {
	m.view = v
	if !m.isListOver {
		if a, ok := m.next(); ok {
			return a, true
		}
		m.isListOver = true
		m.source.Seed(m.walker.walk.Seed, 0)
		m.changeEvery = oneOf(m.player, 0, 100, 300)
	}
	if m.changeEvery > 0 && m.walker.isBetweenSteps() && m.oneIn(m.changeEvery) {
		m.changeMembers()
	}
	return m.walker.Next(v)
}

// playList yields the acts of the list.
func (m *mover) playList(yield func(sim.Act) bool) {
	defer ignoreRunEnded()
	m.yield = yield
	m.walker.begin()
	for _, c := range []byte(strings.ReplaceAll(m.moves.List, " ", "")) {
		seed := &m.walker.walk.Seed
		*seed = rand.NewPCG(*seed, uint64(c)).Uint64()
		if isNode(c) {
			m.other, m.node = m.node, m.nodes[int(c-'1')%len(m.nodes)]
		} else {
			m.makeMove(c)
		}
	}
	m.narrate(m.view.Events(), "", "a random walk continues the run")
}

func (m *mover) makeMove(c byte) {
	words := alphabet[c].words
	if m.moves.Narrate != nil {
		words = strings.NewReplacer("NODE", m.node.String(), "OTHER", m.other.String()).Replace(words)
	}
	// The call is deferred, so that it also describes a move in which the run fails.
	defer func(events uint64) { m.narrate(events, string(rune(c)), words) }(m.view.Events())
	if !alphabet[c].make(m) {
		words += " (no effect here)"
	}
	m.restartAll()
	m.deliverWhile(isLocal)
}

func (m *mover) narrate(events uint64, move, words string) {
	if m.moves.Narrate != nil {
		m.moves.Narrate(fmt.Sprintf("after event %-4d %1s  %s", events, move, words))
	}
}

// walkOnePhase takes one phase from the walk. Half of the phases remain for the end of the run.
func (m *mover) walkOnePhase() bool {
	w := m.walker
	end := (w.steps/phaseSteps + 1) * phaseSteps
	if end > WalkPhases/2*phaseSteps {
		return false
	}
	for w.steps < end || !w.isBetweenSteps() {
		a, _ := w.Next(m.view)
		m.do(a)
	}
	return true
}

// changeMembers lets a removed node join again, or else proposes a removal. A walk does both too,
// but so seldom that few of its elections overlap with a change.
func (m *mover) changeMembers() {
	spared := slices.DeleteFunc(slices.Clone(m.nodes), func(a paxos.Address) bool { return !m.view.Spared(a) })
	if which := slices.IndexFunc(spared, m.isRemoved); which >= 0 {
		m.walker.doAndRestart(sim.Act{Kind: sim.Wipe, Which: uint8(which)})
		return
	}
	m.walker.removeMember(m.walker.lastNode)
}

// isRemoved reports whether a is no member, according to the node that has executed most.
func (m *mover) isRemoved(a paxos.Address) bool {
	var latest *paxos.Replica
	for _, other := range m.nodes {
		if n := m.view.Node(other); n != nil && n.Replica != nil && (latest == nil || n.Replica.Slot > latest.Slot) {
			latest = n.Replica
		}
	}
	return latest != nil && !latest.Voters.MembersFrom(latest.Slot).Has(a)
}
