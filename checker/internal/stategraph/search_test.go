package stategraph

import (
	"bytes"
	"log"
	"os"
	"path/filepath"
	"sync"
	"testing"

	"github.com/stretchr/testify/require"

	"multipaxos/checker/tlc"
	"multipaxos/internal/testutil/testenv"
)

var spec = testenv.Path("spec")

// graphDir holds the state graphs that TLC has dumped for the tests so far.
var graphDir string

func TestMain(m *testing.M) {
	var err error
	if graphDir, err = os.MkdirTemp("", "graphs-"); err != nil {
		log.Fatal(err)
	}
	code := m.Run()
	_ = os.RemoveAll(graphDir)
	os.Exit(code)
}

// quickModels returns the quick tier of testdata/models.json. TLC checks each in seconds.
func quickModels(t *testing.T) []tlc.Entry {
	entries, err := Options{Dir: "testdata"}.entries()
	require.NoError(t, err)
	return entries
}

// graphFile returns the path of TLC's state graph for a model of testdata/models.json. On first use
// it runs TLC, and requires that the Go model has the same graph.
func graphFile(t *testing.T, name string) string {
	testenv.NeedTLC(t)
	path := filepath.Join(graphDir, name+".dot")
	if _, err := os.Stat(path); err != nil {
		var out bytes.Buffer
		outcome := Equal(t.Context(), &out, Options{Dir: "testdata", Names: []string{name}, Graphs: graphDir})
		require.Equal(t, tlc.OK, outcome, out.String())
		require.Contains(t, out.String(), "equal: states and edges")
	}
	return path
}

func TestLongSmallStateGraphsEqualTLCs(t *testing.T) {
	testenv.Need(t, testenv.CI)
	require.FileExists(t, graphFile(t, "alone"))
}

func TestLongStateGraphsEqualTLCs(t *testing.T) {
	testenv.Need(t, testenv.Release)
	for _, e := range quickModels(t) {
		t.Run(e.Name, func(t *testing.T) { require.FileExists(t, graphFile(t, e.Name)) })
	}
}

func TestLongEqualComparesCountsOfLargeModels(t *testing.T) {
	testenv.Need(t, testenv.Release)
	testenv.NeedTLC(t)
	var out bytes.Buffer
	outcome := Equal(t.Context(), &out, Options{Dir: spec, Names: []string{"cancel"}, GraphUpTo: 1})
	require.Equal(t, tlc.OK, outcome, out.String())
	require.Contains(t, out.String(), "equal: counts")
}

func TestLongEqualComparesCounterexamples(t *testing.T) {
	testenv.Need(t, testenv.Release)
	testenv.NeedTLC(t)
	var out bytes.Buffer
	outcome := Equal(t.Context(), &out, Options{Dir: spec, Names: []string{"sometimes-nobodywelcomed"}})
	require.Equal(t, tlc.OK, outcome, out.String())
	require.Contains(t, out.String(), "equal: NobodyWelcomed violated in 8 states")
}

func TestEqualRejectsUnknownModel(t *testing.T) {
	var out bytes.Buffer
	require.Equal(t, tlc.BadInput, Equal(t.Context(), &out, Options{Dir: t.TempDir()}))
	require.Contains(t, out.String(), "models.json")
	require.Equal(t, tlc.BadInput, Equal(t.Context(), &out, Options{Dir: spec, Names: []string{"nope"}}))
	require.Contains(t, out.String(), `no model "nope"`)
}

// Exact counts must be renewed after each change of the protocol. That pays only where a test
// compares the Go specification with them. Any other model may be approximate.
func TestCountsAreExactWhereTheyAreCompared(t *testing.T) {
	entries, err := tlc.ReadModels(filepath.Join(spec, tlc.ModelsFile))
	require.NoError(t, err)
	for _, e := range entries {
		isCompared := e.Tier == tlc.Quick && Modelled(e)
		require.False(t, isCompared && e.Approximate, `remove "approximate" from the model %s`, e.Name)
	}
}

// Every configuration of the specification can be read, and the small ones have the state counts
// and verdicts that TLC found. A model without exact counts has only a verdict.
func TestLongSearchMatchesPinnedResults(t *testing.T) {
	testenv.Need(t, testenv.Release)
	entries, err := tlc.ReadModels(filepath.Join(spec, tlc.ModelsFile))
	require.NoError(t, err)
	pinned, small := 0, int64(20_000)
	for _, e := range entries {
		if !Modelled(e) {
			continue
		}
		c, err := ReadConfig(filepath.Join(spec, e.Module), filepath.Join(spec, e.Cfg))
		require.NoError(t, err)
		switch {
		case e.Expect == tlc.ExpectViolates && e.Trace > 0:
			r, err := Search(t.Context(), c, 1)
			require.NoError(t, err)
			require.Equal(t, e.Property, r.Violated, e.Name)
			if !e.Approximate && !e.Unverified {
				require.Len(t, r.Trace, e.Trace, e.Name)
			}
		case e.Distinct > 0 && e.Distinct < small:
			r, err := Search(t.Context(), c, 2)
			require.NoError(t, err)
			require.Empty(t, r.Violated, "%s\n%s", e.Name, formatTrace(c, r.Trace))
			if !e.Approximate && !e.Unverified {
				require.Equal(t, []int64{e.Distinct, e.Generated}, []int64{r.Distinct, r.Generated}, e.Name)
			}
			pinned++
		}
	}
	require.Positive(t, pinned)
}

// The model is wide enough to keep all workers busy.
func TestWorkersAgree(t *testing.T) {
	c, err := ReadConfig(spec+"/MC.tla", spec+"/models/MCTwoSlots.cfg")
	require.NoError(t, err)
	several, err := Search(t.Context(), c, 5)
	require.NoError(t, err)
	if !testenv.AtLeast(testenv.CI) {
		require.Empty(t, several.Violated)
		return // the race detector has nothing to find in a single worker
	}
	one, err := Search(t.Context(), c, 1)
	require.NoError(t, err)
	require.Equal(t, one, several)
}

// Two workers add the same states, and read those that the other added first.
func TestWorkersShareGraph(t *testing.T) {
	t.Run("small", func(t *testing.T) { checkSharedGraph(t, 1<<14) })
	if testenv.AtLeast(testenv.CI) {
		t.Run("large", func(t *testing.T) { checkSharedGraph(t, 1<<19) })
	}
}

func checkSharedGraph(t *testing.T, states int) {
	g := newVisitedSet(1)
	root, _ := g.add(code{0}, noParent)
	var added [2]int
	var group sync.WaitGroup
	for i := range added {
		group.Go(func() {
			for n := range uint32(states) {
				if reference, isNew := g.add(code{n + 1}, root); isNew {
					added[i]++
				} else if s, parent := g.get(reference); s[0] != n+1 || parent != root {
					panic("the reference resolves to another state")
				}
			}
		})
	}
	group.Wait()
	require.Equal(t, states, added[0]+added[1])
}

// With two clients, symmetry reduces the number of states by at most half.
func TestSymmetryReducesStates(t *testing.T) {
	c, err := ReadConfig(spec+"/MC.tla", spec+"/models/MCReborn.cfg")
	require.NoError(t, err)
	reduced, err := Search(t.Context(), c, 2)
	require.NoError(t, err)
	c.Symmetry = false
	full, err := Search(t.Context(), c, 2)
	require.NoError(t, err)
	require.Less(t, reduced.Distinct, full.Distinct)
	require.LessOrEqual(t, full.Distinct, 2*reduced.Distinct)
	require.Equal(t, reduced.Depth, full.Depth)
}

func TestCounterexampleFormat(t *testing.T) {
	c, err := ReadConfig(spec+"/MC.tla", spec+"/models/MCNobodyWelcomed.cfg")
	require.NoError(t, err)
	r, err := Search(t.Context(), c, 2)
	require.NoError(t, err)
	require.Equal(t, "NobodyWelcomed", r.Violated)
	checkGolden(t, "testdata/counterexample.golden", formatTrace(c, r.Trace))
}
