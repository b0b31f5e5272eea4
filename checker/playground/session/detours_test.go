package session

import (
	"fmt"
	"math/rand/v2"
	"path/filepath"
	"testing"

	"github.com/stretchr/testify/require"

	"multipaxos/internal/testutil/testenv"
)

// The reader mixes presses of the main button with other moves, and then only presses the button.
// All that the guide says on the way must agree with the panels.
func TestMainButtonEndsLessonAfterDetours(t *testing.T) {
	seeds := 10
	if testenv.AtLeast(testenv.CI) {
		seeds = 30
	}
	for _, path := range lessonsOnCorrectCode(t) {
		t.Run(filepath.Base(path), func(t *testing.T) {
			t.Parallel()
			deadEnds, otherRoutes := 0, 0
			for seed := range seeds {
				random := rand.New(rand.NewPCG(uint64(seed), 0))
				s, v := openScript(t, path)
				for range 1 + random.IntN(3) {
					for range random.IntN(5) {
						v = pressMainButton(t, s, v)
						requireTrueSentences(t, s, v)
					}
					for range 1 + random.IntN(3) {
						v = mustHandle(t, s, randomDetour(random, v)).View
						requireTrueSentences(t, s, v)
					}
				}

				if v.Guide.Label != "" {
					otherRoutes++
				} else if v.Guide.Part < len(s.script.Parts) {
					deadEnds++
					v = pressMainButton(t, s, v)
				}
				for v.Guide.Label != "" {
					v = followAction(t, s, v)
					requireTrueSentences(t, s, v)
				}
				require.Equal(t, len(s.script.Parts), v.Guide.Part, "the button has led into a dead end:\n%s", v.Run)
			}
			require.NotZero(t, otherRoutes, "no detour has left a way on")
			require.NotZero(t, deadEnds, "no detour has led into a dead end")
		})
	}
}

// Random detours seldom hit the one message that a sentence is about, so this test delivers each.
func TestSentencesAreTrueAfterAnyDelivery(t *testing.T) {
	for _, path := range lessonsOnCorrectCode(t) {
		t.Run(filepath.Base(path), func(t *testing.T) {
			t.Parallel()
			for s, v := openScript(t, path); v.Guide.Label != ""; v = followAction(t, s, v) {
				for _, m := range v.Messages {
					requireTrueSentences(t, s, mustHandle(t, s, Request{Op: "message", Verb: "deliver", ID: m.ID}).View)
					mustHandle(t, s, Request{Op: "seek", Position: v.Position})
				}
			}
		})
	}
}

// pressMainButton does what the guide's main button does, unless the lesson has ended.
func pressMainButton(t *testing.T, s *Session, v *View) *View {
	switch {
	case v.Guide.Label != "":
		return followAction(t, s, v)
	case v.Guide.Part < len(s.script.Parts):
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
