package session

import (
	"fmt"
	"math/rand/v2"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"multipaxos/internal/testutil/testenv"
)

func TestRouteAfterDetour(t *testing.T) {
	for _, c := range []struct {
		lesson  string
		presses int
		detour  string
		want    Route
	}{
		// Each of these makes a sentence of the lesson false.
		{"duel", 3, "crash N3; start N3", Left},
		{"duel", 9, "campaign N3 now", Left},
		{"crash", 0, `invoke N3 c2#1 "add x 10"`, Left},
		{"learner", 0, "crash N3; crash N1; start N3", Left},
		{"catchup", 4, `invoke N1 c3#1 "add x 100"`, Left},
		{"command", 1, "deliver Accept N1->N2; deliver Accept N1->N3", Left},
		{"collision", 2, "deliver Propose N2->N1; deliver Propose N3->N1", Left}, // the commands swap their slots
		{"catchup", 4, "deliver Decision slot=1", Reordered},

		// These lead to the lesson's own state.
		{"catchup", 4, "deliver Decision slot=1; deliver Decision slot=2", OnPath},
		{"command", 3, "deliver Decision N1->N3", Reordered},
		{"command", 3, "deliver Decision N1->N3; deliver Decision N1->N2", OnPath},
		{"crash", 0, "crash N3; crash N1", OnPath},
		{"collision", 6, "deliver Accept N1->N2; deliver Accepted; deliver Decision N1->N2 slot=1; settle", OnPath},

		// The lesson says that either node will do.
		{"command", 1, "deliver Accept N1->N3", OnPath},
		{"read", 1, "deliver Ask N3->N1; deliver Told", OnPath},
	} {
		t.Run(c.lesson+": "+c.detour, func(t *testing.T) {
			s, v := openScript(t, testenv.Path("checker/playground/lessons/"+c.lesson+".txt"))
			for range c.presses {
				v = followAction(t, s, v)
			}
			for line := range strings.SplitSeq(c.detour, "; ") {
				v = mustHandle(t, s, Request{Op: "command", Line: line}).View
			}
			require.Equal(t, c.want, v.Guide.Route)
			followToEnd(t, s, pressMainButton(t, s, v))
		})
	}
}

// The reader mixes presses of the main button with other moves, and then only presses the button.
// Whenever the lesson speaks, the panels must show what they show on the lesson's own path.
func TestLessonSpeaksOnlyOnItsPath(t *testing.T) {
	seeds := 10
	if testenv.AtLeast(testenv.Release) {
		seeds = 30
	}
	for _, path := range lessonsOnCorrectCode(t) {
		t.Run(filepath.Base(path), func(t *testing.T) {
			t.Parallel()
			own, departures := panelsOnPath(t, path), 0
			for seed := range seeds {
				random := rand.New(rand.NewPCG(uint64(seed), 0))
				s, v := openScript(t, path)
				show := func(next *View) {
					if v = next; v.Guide.Route == OnPath {
						require.Contains(t, own, panels(v), v.Run)
					} else {
						require.Empty(t, v.Guide.Intro+v.Guide.Outcome, v.Run)
					}
				}
				for range 1 + random.IntN(3) {
					for range random.IntN(5) {
						show(pressMainButton(t, s, v))
					}
					for range 1 + random.IntN(3) {
						show(mustHandle(t, s, randomDetour(random, v)).View)
					}
				}

				if v.Guide.Route == Left {
					departures++
					show(pressMainButton(t, s, v))
					require.Equal(t, OnPath, v.Guide.Route, v.Run)
				}
				show(followToEnd(t, s, v))
			}
			assert.NotZero(t, departures, "no detour has left the lesson")
		})
	}
}

// panelsOnPath returns the panels after each of a lesson's own moves.
func panelsOnPath(t *testing.T, lesson string) (all []string) {
	s, v := openScript(t, lesson)
	all = append(all, panels(v))
	for _, p := range s.script.paths {
		s.run = replay(s.script.setup)
		for _, m := range p {
			s.run.makeMove(m.move)
			all = append(all, panels(s.view()))
		}
	}
	return all
}

// panels describes what the reader sees beside the guide.
func panels(v *View) string {
	lines := []string{fmt.Sprint(v.Cuts, v.Slots)}
	for _, n := range v.Nodes {
		lines = append(lines, fmt.Sprint(n.Name, n.Role, n.State))
	}
	for _, m := range v.Messages {
		lines = append(lines, fmt.Sprint(m.From, m.To, m.Type, m.Contents))
	}
	for _, c := range v.Calls {
		lines = append(lines, fmt.Sprint(c.Client, c.Node, c.Input, c.Output))
	}
	slices.Sort(lines)
	return strings.Join(lines, "\n")
}

// pressMainButton does what the guide's main button does, unless the lesson has ended.
func pressMainButton(t *testing.T, s *Session, v *View) *View {
	switch {
	case v.Guide.Label != "":
		return followAction(t, s, v)
	case v.Guide.Route == Left:
		require.Less(t, v.Guide.Resume, v.Position, v.Run)
		return mustHandle(t, s, Request{Op: "seek", Position: v.Guide.Resume}).View
	}
	return v
}

// randomDetour returns one of the moves that the page's menus and buttons offer.
func randomDetour(random *rand.Rand, v *View) Request {
	var moves []Request
	command := func(format string, args ...any) {
		moves = append(moves, Request{Op: "command", Line: fmt.Sprintf(format, args...)})
	}
	switch n := v.Nodes[random.IntN(len(v.Nodes))]; {
	case len(v.Messages) > 0 && random.IntN(3) == 0:
		verb := []string{"deliver", "drop", "duplicate"}[random.IntN(3)]
		return Request{Op: "message", Verb: verb, ID: v.Messages[random.IntN(len(v.Messages))].ID}
	case n.Role == "down":
		command("start %s", n.Name)
	default:
		command("crash %s", n.Name)
		command("wipe %s", n.Name)
		command(`invoke %s %s "add x 10"`, n.Name, v.NextRequest)
		if n.CanLead {
			command("campaign %s now", n.Name)
		}
		if n.CanRead {
			command(`read %s "get x"`, n.Name)
		}
		for _, c := range v.Calls {
			if c.Retry != "" {
				command("invoke %s %s", n.Name, c.Retry)
			}
		}
		if len(n.Timers) > 0 {
			moves = append(moves, Request{Op: "timer", ID: n.Timers[random.IntN(len(n.Timers))].ID})
		}
	}
	if v.Position > v.Start {
		moves = append(moves, Request{Op: "seek", Position: v.Start + random.IntN(v.Position-v.Start)})
	}
	return moves[random.IntN(len(moves))]
}
