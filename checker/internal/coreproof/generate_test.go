package coreproof

import (
	"flag"
	"os"
	"path/filepath"
	"reflect"
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
)

var update = flag.Bool("update", false, "rewrite the golden files")

func golden(t *testing.T, path, found string) {
	if *update {
		require.NoError(t, os.WriteFile(path, []byte(found), 0o644))
	}
	want, err := os.ReadFile(path)
	require.NoError(t, err)
	require.Equal(t, string(want), found)
}

func obligation(t *testing.T, s *Source, name string) Obligation {
	list := s.Obligations()
	i := slices.IndexFunc(list, func(o Obligation) bool { return o.String() == name })
	require.GreaterOrEqual(t, i, 0, name)
	return list[i]
}

// The golden files cover an unbounded proof obligation and a bounded query for a variant.
func TestGeneratedQueries(t *testing.T) {
	s, err := ReadFile(lockProof)
	require.NoError(t, err)
	for _, name := range []string{"step Acquire OneHolds", "variant Stay Acquire FreeIsFree"} {
		o := obligation(t, s, name)
		golden(t, filepath.Join("testdata", o.Path()), o.Text)
	}
}

// There is an obligation for every pair of action and conjunct, and every conjunct, axiom, guard,
// action and variant is shown to matter.
func TestObligationsAreComplete(t *testing.T) {
	s, err := ReadFile(realProof)
	require.NoError(t, err)
	count := map[Kind]int{}
	paths := map[string]bool{}
	obligations := s.Obligations()
	for _, o := range obligations {
		count[o.Kind]++
		paths[o.Path()] = true
		wantSat := o.Kind == Can || o.Kind == kindDrop || o.Kind == kindVariant
		require.Equal(t, wantSat, o.Want == Sat, o)
		require.Equal(t, wantSat, strings.Contains(o.Text, "get-value"), o)
	}
	actions, conjuncts := len(s.Actions), len(s.Conjuncts)
	idle := map[string]bool{} // idle marks the axioms and guards that nothing is known to need.
	for _, f := range s.Axioms {
		idle[f.Name] = f.Needs == Place{}
	}
	for _, a := range s.Actions {
		for _, g := range a.Guards {
			idle[a.Name+"."+g.Name] = g.Needs == Place{}
		}
	}
	needed := 0
	for _, alone := range idle {
		if !alone {
			needed++
		}
	}
	for _, v := range s.Variants {
		for _, f := range v.Axioms {
			idle[f] = false
		}
		for _, g := range v.Guards {
			idle[g[0]+"."+g[1]] = false
		}
	}
	for name, alone := range idle {
		require.False(t, alone, "%s is not shown to be necessary: add a needs clause, or a variant without it", name)
	}
	require.Equal(t, map[Kind]int{Init: conjuncts, Step: actions * conjuncts, Goal: len(s.Goals), Can: actions + 1,
		kindDrop: conjuncts + needed, kindVariant: len(s.Variants)}, count)
	require.Len(t, paths, len(obligations))
}

// Applying a variant must not modify the source.
func TestVariantDoesNotModifySource(t *testing.T) {
	s, err := ReadFile(realProof)
	require.NoError(t, err)
	before, err := ReadFile(realProof)
	require.NoError(t, err)
	for _, v := range s.Variants {
		require.NotEqual(t, s, v.apply(s), v.Name)
	}
	require.True(t, reflect.DeepEqual(before, s), "a variant modified the source")
}
