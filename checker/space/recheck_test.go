package space

import (
	"errors"
	"path/filepath"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
)

// twoSpeakers has two nodes, and records no history.
type twoSpeakers struct{ Protocol }

func (twoSpeakers) Nodes() int { return 2 }

func TestResumedSearchNoticesAChangedProperty(t *testing.T) {
	// Only one of the first states has these numbers.
	isEarly := func(nodes []Local) bool { return nodes[0] == number(1) && nodes[1] == number(0) }
	rule := func(strict bool, nodes ...Local) error {
		if strict && isEarly(nodes) {
			return errors.New("the rule is broken")
		}
		return nil
	}
	speakers := twoSpeakers{letters{9}}
	for name, system := range map[string]func(strict bool) System{
		"Invariant": func(strict bool) System {
			return System{Protocol: speakers, Invariant: func(n []Local) error { return rule(strict, n...) }}
		},
		"Pair": func(strict bool) System {
			return System{Protocol: speakers, Pair: func(a, b Local) error { return rule(strict, a, b) }}
		},
		"Sometimes": func(strict bool) System {
			early := func(n []Local) bool { return !strict && isEarly(n) }
			return System{Protocol: speakers, Sometimes: map[string]func([]Local) bool{"early": early}}
		},
		"Recorder": func(strict bool) System {
			if strict {
				return System{Protocol: letters{3}}
			}
			return System{Protocol: unchecked{letters{3}}}
		},
	} {
		t.Run(name, func(t *testing.T) {
			bothNetworks(t, func(t *testing.T, once bool) {
				weak, strict := system(false), system(true)
				weak.Once, strict.Once = once, once
				o := Options{Checkpoint: filepath.Join(t.TempDir(), "checkpoint"), Chunk: 1}
				for _, o.MaxStates = range []int{8, 14} { // The second checkpoint must keep what the first has.
					require.False(t, mustExplore(t, weak, o).Complete)
					o.Resume = true
				}
				o.MaxStates = 0
				var report strings.Builder
				unchanged, err := weak.Explore(t.Context(), &report, o)
				require.NoError(t, err)
				require.True(t, unchanged.Complete)
				require.Empty(t, unchanged.Missing)
				require.NotContains(t, report.String(), "again")

				fresh, resumed := mustExplore(t, strict, Options{}), mustExplore(t, strict, o)
				require.True(t, fresh.Violation != "" || fresh.Missing != nil)
				require.Equal(t, fresh.Violation, resumed.Violation)
				require.Equal(t, fresh.Missing, resumed.Missing)
			})
		})
	}
}

// goodView is a Checker that accepts the state which badView rejects.
type goodView struct{ badView }

func (s goodView) View(int, Local, []*Message) (View, error) { return s, nil }

func TestAnotherProgramChecksTheStatesOfACheckerAgain(t *testing.T) {
	bothNetworks(t, func(t *testing.T, once bool) {
		strict := badView{counter{most: 5}}
		y := System{Protocol: goodView{strict}, Once: once}
		o := Options{Checkpoint: filepath.Join(t.TempDir(), "checkpoint"), Chunk: 1, MaxStates: 4}
		require.False(t, mustExplore(t, y, o).Complete)

		o.Resume, o.MaxStates = true, 0
		var report strings.Builder
		_, err := y.Explore(t.Context(), &report, o)
		require.NoError(t, err)
		require.NotContains(t, report.String(), "again")

		original := thisProgram
		t.Cleanup(func() { thisProgram = original })
		y.Protocol, thisProgram = strict, func() string { return "edited" }
		require.Contains(t, mustExplore(t, y, o).Violation, "injected")
	})
}
