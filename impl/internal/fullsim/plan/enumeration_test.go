package plan

import (
	"slices"
	"testing"

	"github.com/stretchr/testify/require"
)

func closes(situations ...Situation) (all []Interruption) {
	for _, s := range situations {
		all = append(all, Interruption{ByClose, s})
	}
	return all
}

func TestEnumerationChoosesTheShortestRun(t *testing.T) {
	results := []Result{
		{Turns: 20, Interruptions: closes("a", "b", "c")},
		{Turns: 10, Interruptions: closes("b")},
		{Turns: 10, Interruptions: closes("b", "c")},
	}
	for _, order := range [][]uint64{{0, 1, 2}, {2, 1, 0}} {
		var e Enumeration
		for _, seed := range order {
			e.Add(Options{Seed: seed, Survey: true}, results[seed])
		}
		require.ElementsMatch(t, []Options{
			{Seed: 0, Interruption: Interruption{ByClose, "a"}},
			{Seed: 1, Interruption: Interruption{ByClose, "b"}},
			{Seed: 2, Interruption: Interruption{ByClose, "c"}},
		}, e.Runs())
	}
}

func TestEnumerationBeginsWithRareSituations(t *testing.T) {
	// All 63 combinations of six routine names occur, but only one situation has the name "rare",
	// and only one has both "x" and "y".
	situations := []Situation{"rare", "x", "y", "x, y"}
	for set := 1; set < 64; set++ {
		var names []string
		for bit, name := range []string{"a", "b", "c", "d", "e", "f"} {
			if set>>bit&1 == 1 {
				names = append(names, name)
			}
		}
		situations = append(situations, SituationOf(names))
	}
	var e Enumeration
	e.Add(Options{}, Result{Interruptions: closes(situations...)})

	runs := e.Runs()
	require.Len(t, runs, len(situations))
	position := func(s Situation) int {
		return slices.IndexFunc(runs, func(o Options) bool { return o.Interruption.When == s })
	}
	const names, pairs = 9, 16
	require.Less(t, position("rare"), names)
	require.Less(t, position("x, y"), names+pairs)
}
