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
	"multipaxos/impl/scenario"
	"multipaxos/internal/testutil/testenv"
)

const sandbox = "cluster 3 alpha=4\nbootstrap"

func mustHandle(t testing.TB, s *Session, q Request) Response {
	t.Helper()
	resp := s.Handle(q)
	require.Empty(t, resp.Error, "%+v", q)
	return resp
}

func requirePassed(t *testing.T, v *View) {
	t.Helper()
	require.Empty(t, v.Findings)
	for _, check := range []Check{v.Spec, v.Safety, v.History} {
		require.Equal(t, Passed, check.State, check.Text)
	}
}

// finalStates returns the state of each running node, and the messages in flight.
func finalStates(w *scenario.World) (states []string) {
	for _, m := range w.Members {
		if m.Node != nil {
			for _, role := range m.Node.Roles() {
				states = append(states, m.Address.String()+" "+scenario.Describe(role))
			}
		}
	}
	for _, e := range w.Flight {
		states = append(states, e.String())
	}
	return states
}

// Each scenario of the project loads. Its moves lead to the same state as its commands, and the
// checkers accept them.
func TestScenariosLoad(t *testing.T) {
	paths, err := filepath.Glob(testenv.Path("impl/paxos/testdata/[^.]*.txt"))
	require.NoError(t, err)
	require.NotEmpty(t, paths)
	for _, path := range paths {
		t.Run(filepath.Base(path), func(t *testing.T) {
			text, err := os.ReadFile(path)
			require.NoError(t, err)
			r := newRun()
			skipped, err := r.load(string(text))
			require.NoError(t, err)
			require.Zero(t, skipped)
			require.Equal(t, finalStates(&r.world), finalStates(&replay(r.moves).world))

			if strings.Contains(string(text), "inject ") {
				require.Equal(t, Unknown, r.specCheck().State, r.specCheck().Text)
			} else {
				requirePassed(t, (&Session{run: r}).view())
			}
		})
	}
}

// randomMove returns a move that the page offers. It wipes only N3, so that a majority survives.
func randomMove(random *rand.Rand, v *View) Request {
	node, other := v.Nodes[random.IntN(len(v.Nodes))], v.Nodes[random.IntN(len(v.Nodes))]
	command := func(format string, args ...any) Request {
		return Request{Op: "command", Line: fmt.Sprintf(format, args...)}
	}
	switch n := random.IntN(100); {
	case len(v.Messages) > 30 || len(v.Messages) > 0 && n < 60:
		verb := []string{"drop", "duplicate", "deliver"}[min(random.IntN(16), 2)]
		return Request{Op: "message", Verb: verb, ID: v.Messages[random.IntN(len(v.Messages))].ID}
	case node.Role == "down":
		return command("start %s", node.Name)
	case n < 66:
		return command(`invoke %s %s "add x %d"`, node.Name, v.NextRequest, 1+random.IntN(1000))
	case n < 69 && node.CanRead:
		return command(`read %s "get x"`, node.Name)
	case n < 71 && node.CanLead:
		return command("campaign %s now", node.Name)
	case n == 71:
		return command("crash %s", node.Name)
	case n == 72 && node.Name == "N3":
		return command("wipe N3")
	case n < 76 && len(v.Cuts) > 0:
		return command("heal %s %s", v.Cuts[0][0], v.Cuts[0][1])
	case n == 73 && node.Name != other.Name:
		return command("cut %s %s", node.Name, other.Name)
	case len(node.Timers) == 0:
		return command("crash %s", node.Name)
	}
	return Request{Op: "timer", ID: node.Timers[random.IntN(len(node.Timers))].ID}
}

func randomSession(t testing.TB, seed uint64, moves int) (*Session, *View) {
	s, random := new(Session), rand.New(rand.NewPCG(seed, 0))
	mustHandle(t, s, Request{Op: "open", Run: fmt.Sprintf("cluster %d alpha=4\nbootstrap clean", 3+2*(seed%2))})
	v := mustHandle(t, s, Request{Op: "own"}).View
	for range moves {
		before := v.Position
		v = mustHandle(t, s, randomMove(random, v)).View
		require.Equal(t, before+1, v.Position)
	}
	return s, v
}

// No checker objects to the correct code, a saved run plays as it was saved, and undo, redo and
// loading lead to the same views.
func TestRandomMoves(t *testing.T) {
	seeds := uint64(20)
	if !testenv.AtLeast(testenv.Release) {
		seeds = 2
	}
	for seed := range seeds {
		t.Run(fmt.Sprint("seed=", seed), func(t *testing.T) {
			s, v := randomSession(t, seed, 1000)
			requirePassed(t, v)
			require.NotZero(t, v.Commands)
			for _, step := range s.run.steps {
				require.NotEqual(t, "Nothing happens.", step.Text, s.run.moves[step.Position-1])
			}
			stuck, isStuck := s.run.checkProgress()
			require.False(t, isStuck, stuck.Loss)

			saved := mustHandle(t, s, Request{Op: "save"}).Scenario
			played, problems := scenario.Play(saved)
			require.Empty(t, problems)
			require.Equal(t, saved, played)
			loaded := new(Session)
			mustHandle(t, loaded, Request{Op: "open", Run: saved})
			require.Equal(t, v, mustHandle(t, loaded, Request{Op: "own"}).View)

			require.Equal(t, 500, mustHandle(t, s, Request{Op: "seek", Position: 500}).View.Position)
			require.Equal(t, saved, mustHandle(t, s, Request{Op: "save"}).Scenario, "the undone moves are saved too")
			require.Equal(t, v, mustHandle(t, s, Request{Op: "seek", Position: v.End}).View)
		})
	}
}

// withBug is set in a child process of the test below.
const withBug = "SESSION_WITH_BUG"

// With any bug, the session survives random moves, and the validator notices many of them.
func TestMutantsDoNotCrashSession(t *testing.T) {
	testenv.Need(t, testenv.Release)
	if os.Getenv(withBug) != "" {
		s, random := new(Session), rand.New(rand.NewPCG(1, 0))
		v := mustHandle(t, s, Request{Op: "open", Run: sandbox}).View
		for range 1000 {
			v = s.Handle(randomMove(random, v)).View // a bug may flood the network, which is an error
		}
		fmt.Println("validator:", v.Spec.State)
		return
	}

	tests, err := zoo.BuildTestTogether(t.Context(), testenv.Root(), t.TempDir(), "./checker/playground/session")
	require.NoError(t, err)
	bugs, noticed := zoo.Bugs(), 0
	for _, b := range bugs {
		if slices.Contains([]string{"noop-loop", "accepted-twice", "promised-twice", "late-write"}, b.ID) {
			continue // the first never returns, and the page lacks the others, which change types
		}
		cmd, err := tests.Command(t.Context(), b.ID, "-test.run", "^"+t.Name()+"$")
		require.NoError(t, err)
		cmd.Env = append(cmd.Env, withBug+"=1")
		output, err := cmd.CombinedOutput()
		assert.NoError(t, err, "bug %s: %s", b.ID, output)
		noticed += strings.Count(string(output), "validator: failed")
	}
	t.Logf("the validator notices %d bugs", noticed)
	require.Greater(t, noticed, len(bugs)/3)
}

func TestBadScenariosAreRefused(t *testing.T) {
	for run, want := range map[string]string{
		"":                              "there is no cluster",
		"hello":                         `line 1: unknown command "hello"`,
		"cluster 3\n----\nbootstrap":    "line 3: missing empty line",
		"cluster 8":                     "line 1: the playground draws at most 7 nodes, not 8",
		sandbox + "\ncrash N9":          `line 3: unknown node "N9"`,
		sandbox + "\ndeliver all nth=0": "line 3: invalid nth=0",
		strings.Repeat("\n", maxLines):  "a scenario has at most 200000 lines",
		sandbox + strings.Repeat("\nsettle", 2*maxMoves):              "at most 10000 commands",
		sandbox + strings.Repeat("\n2000 times fire N2 Heartbeat", 3): "line 5: a run has at most 5000 moves",
		sandbox + "\nfire N1 Heartbeat\n99 times duplicate all":       "line 4: 200 messages are in flight",
	} {
		var s Session
		before := mustHandle(t, &s, Request{Op: "open", Run: sandbox}).View
		resp := s.Handle(Request{Op: "open", Run: run})
		assert.Contains(t, resp.Error, want)
		assert.Equal(t, before, resp.View)
	}
}

// A move that a limit refuses leaves a run that can go on.
func TestRunGoesOnAfterLimit(t *testing.T) {
	var s Session
	mustHandle(t, &s, Request{Op: "open", Run: sandbox + "\n67 times fire N1 Heartbeat"})
	resp := s.Handle(Request{Op: "command", Line: "cut N1 N2"})
	require.Contains(t, resp.Error, "201 messages are in flight")
	mustHandle(t, &s, Request{Op: "command", Line: "settle"})
	requirePassed(t, mustHandle(t, &s, Request{Op: "command", Line: "cut N1 N2"}).View)
}

// A name that a snapshot cannot hold must not keep a node from restarting.
func TestAnyCommandSurvivesRestart(t *testing.T) {
	run := sandbox + "\ninvoke N1 c1#1 \"add a=b,c 1\"\nsettle\nfire N1 CheckpointTimeout\ncrash N1\nstart N1"
	v := mustHandle(t, new(Session), Request{Op: "open", Run: run}).View
	requirePassed(t, v)
	require.Equal(t, "follower", v.Nodes[0].Role)
}
