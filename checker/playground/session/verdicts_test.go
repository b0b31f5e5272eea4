package session

import (
	"fmt"
	"math/rand/v2"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"multipaxos/fuzz/zoo"
	"multipaxos/impl/paxos"
	"multipaxos/impl/scenario"
	"multipaxos/internal/testutil/testenv"
)

// continueAtRandom makes moves that the page offers, and also retries calls at other nodes.
func continueAtRandom(s *Session, seed uint64, moves int) *View {
	random := rand.New(rand.NewPCG(seed, 1))
	v := s.Handle(Request{Op: "own", Own: random.IntN(2) == 0}).View
	for range moves {
		q := randomMove(random, v)
		if len(v.Calls) > 0 && random.IntN(20) == 0 {
			node, call := v.Nodes[random.IntN(len(v.Nodes))], v.Calls[random.IntN(len(v.Calls))]
			q = Request{Op: "command", Line: "invoke " + node.Name + " " + call.Retry}
		}
		v = s.Handle(q).View // a retry may not apply, and a bug may flood the network
	}
	return v
}

func TestCorrectCodePassesEveryVerdict(t *testing.T) {
	seeds := uint64(10)
	if testenv.AtLeast(testenv.CI) {
		seeds = 40
	}
	requireRandomRunsPass(t, seeds)
}

func TestLongCorrectCodePassesEveryVerdict(t *testing.T) {
	testenv.Need(t, testenv.Release)
	requireRandomRunsPass(t, 1000)
}

func requireRandomRunsPass(t *testing.T, seeds uint64) {
	for seed := range seeds {
		s := new(Session)
		mustHandle(t, s, Request{Op: "open", Run: fmt.Sprintf("cluster %d alpha=4\nbootstrap clean", 3+2*(seed%2))})
		v := continueAtRandom(s, seed, 150)
		requirePassed(t, v)
		f, isStuck := s.run.checkProgress()
		require.False(t, isStuck, "seed %d: %s\n%s", seed, f.Loss, v.Run)
	}
}

// firstConflict returns the first move after which a slot has two values, or 0. Unlike package
// scenario, it follows no steps: it looks at the acceptors and the network of three nodes after
// each move.
func firstConflict(moves []string) int {
	type castVote struct {
		slot paxos.Slot
		paxos.Vote
	}
	var w scenario.World
	voters, decided := map[castVote]paxos.Addresses{}, map[paxos.Slot]paxos.Proposal{}
	conflicts := func(slot paxos.Slot, p paxos.Proposal) bool {
		if _, ok := decided[slot]; !ok {
			decided[slot] = p
		}
		return decided[slot] != p
	}

	for i, move := range moves {
		_ = w.Command("quietly " + move)
		for _, m := range w.Members {
			if m.Node == nil || m.Node.Acceptor == nil {
				continue
			}
			for slot, vote := range m.Node.Acceptor.Accepted.All() {
				if vote.BallotNum == paxos.NullBallot || !m.Node.Replica.Voters.Votes(m.Address, m.Disk.Disk, slot) {
					continue
				}
				cast := castVote{slot, vote}
				voters[cast] = voters[cast].With(m.Address)
				if voters[cast].Len() >= 2 && conflicts(slot, vote.Proposal) {
					return i + 1
				}
			}
		}
		for _, e := range w.Flight {
			if d, ok := e.Message.(paxos.Decision); ok && conflicts(d.Slot, d.Proposal) {
				return i + 1
			}
		}
	}
	return 0
}

// With each challenge's bug, the finding and the table agree with an independent count of the
// votes. The runs begin with a part of the solution, because random moves alone seldom break
// Agreement.
func TestLongVerdictsAgreeWithVotes(t *testing.T) {
	testenv.Need(t, testenv.Release)
	if path := os.Getenv(withBug); path != "" {
		requireVerdictsAgree(t, path)
		return
	}

	paths, err := filepath.Glob(testenv.Path("checker/playground/challenges/[^.]*.txt"))
	require.NoError(t, err)
	tests, err := zoo.BuildTestTogether(t.Context(), testenv.Root(), t.TempDir(), "./checker/playground/session")
	require.NoError(t, err)
	conflicts := 0
	for _, path := range paths {
		path, err := filepath.Abs(path)
		require.NoError(t, err)
		cmd, err := tests.Command(t.Context(), strings.TrimSuffix(filepath.Base(path), ".txt"), "-test.run", t.Name())
		require.NoError(t, err)
		cmd.Env = append(cmd.Env, withBug+"="+path)
		output, err := cmd.CombinedOutput()
		assert.NoError(t, err, "%s: %s", path, output)
		conflicts += strings.Count(string(output), "conflict\n")
	}
	t.Logf("%d of %d runs decide a slot twice", conflicts, runsPerChallenge*len(paths))
	require.Greater(t, conflicts, len(paths))
}

const runsPerChallenge = 40

func requireVerdictsAgree(t *testing.T, path string) {
	solved, v := openScript(t, path)
	requirePassed(t, v) // the bug has not struck in the setup
	followToEnd(t, solved, v)

	solution := solved.run.moves
	for seed := range runsPerChallenge {
		s := &Session{run: replay(solution[:max(solved.start, len(solution)-seed)])}
		v := continueAtRandom(s, uint64(seed), 80)
		reported := 0
		if i := slices.IndexFunc(v.Findings, func(f Finding) bool { return f.Rule == agreement }); i >= 0 {
			reported = v.Findings[i].Position
			require.Regexp(t, `^Slot \d+ was decided as .*, and then as `, v.Findings[i].Text)
			fmt.Println("conflict")
		}
		require.Equal(t, firstConflict(s.run.moves), reported, v.Run)
		require.Equal(t, reported != 0, slices.ContainsFunc(v.Slots, func(s Slot) bool { return len(s.Decided) > 1 }))
	}
}
