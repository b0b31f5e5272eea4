package explore

import (
	"context"
	"io"
	"math/rand/v2"
	"strings"
	"sync"
	"testing"

	"github.com/stretchr/testify/require"

	"multipaxos/checker/space"
	"multipaxos/impl/paxos"
	"multipaxos/impl/trace"
	"multipaxos/internal/testutil/testenv"
)

func mustRun(t *testing.T, o Options) Outcome {
	out, err := Run(context.Background(), io.Discard, o)
	require.NoError(t, err)
	return out
}

// fullSearches explores each model at most once for all tests, with one worker.
var fullSearches = func() map[string]func() (Outcome, error) {
	all := map[string]func() (Outcome, error){}
	for _, m := range Models {
		all[m.Name] = sync.OnceValues(func() (Outcome, error) {
			return Run(context.Background(), io.Discard, Options{Model: m})
		})
	}
	return all
}()

func fullSearch(t *testing.T, m Model) Outcome {
	out, err := fullSearches[m.Name]()
	require.NoError(t, err)
	return out
}

func findModel(t *testing.T, name string) Model {
	m, err := Find(name)
	require.NoError(t, err)
	return m
}

// The model has a client history, which the workers share.
func TestWorkersAgree(t *testing.T) {
	m := findModel(t, "read")
	m.Callers = addresses{2}
	four := mustRun(t, Options{Model: m, Workers: 4, chunk: 16})
	require.True(t, four.Complete)
	require.Empty(t, four.Violation)
	require.Equal(t, searchCounts(mustRun(t, Options{Model: m})), searchCounts(four))
}

// largeModel is the number of states from which a model is left to a long test.
const largeModel = 100_000

// The small models have no violation, and reach their required events. Neither a second worker nor
// a frontier on disk changes the result.
func TestSmallModelsPass(t *testing.T) {
	for _, m := range Models {
		if m.Slow || m.States >= largeModel || !testenv.AtLeast(testenv.CI) && m.States > 5000 {
			continue
		}
		t.Run(m.Name, func(t *testing.T) {
			out := mustRun(t, Options{Model: m, Workers: 2, chunk: 16, Frontier: 64, Seed: 7})
			requireOK(t, out)
			require.Equal(t, m.States, out.States)
			if testenv.AtLeast(testenv.CI) {
				require.Equal(t, searchCounts(fullSearch(t, m)), searchCounts(out))
			}
		})
	}
}

// The large models have no violation, and need at most 32 bytes per state.
func TestLongLargeModelsPass(t *testing.T) {
	testenv.Need(t, testenv.Release)
	for _, m := range Models {
		if m.Slow || m.States < largeModel {
			continue
		}
		t.Run(m.Name, func(t *testing.T) {
			out := fullSearch(t, m)
			requireOK(t, out)
			require.Equal(t, m.States, out.States)
			require.LessOrEqual(t, out.TableBytes, 32*out.States)
		})
	}
}

func TestReductionsKeepVerdict(t *testing.T) {
	for _, o := range []Options{{Symmetry: true}, {Reduction: true}, {Symmetry: true, Reduction: true}} {
		o.Model = findModel(t, "single")
		checkReduction(t, o)
	}
}

// The partial-order reduction does not apply to this model, so only symmetry reduces it.
func TestLongReductionsKeepVerdict(t *testing.T) {
	testenv.Need(t, testenv.Release)
	checkReduction(t, Options{Model: findModel(t, "fill"), Symmetry: true, Reduction: true})
}

// checkReduction requires that a reduced search passes, and visits no more states than the full
// one.
func checkReduction(t *testing.T, o Options) {
	out := mustRun(t, o)
	requireOK(t, out)
	require.LessOrEqual(t, out.States, o.Model.States)
	require.True(t, !o.Symmetry || out.States < o.Model.States, "symmetry removed no state")
}

// Each state under symmetry stands for its whole orbit, and the orbits add up to all states.
func TestSymmetryOrbitsCoverAllStates(t *testing.T) {
	o := Options{Model: findModel(t, "single")}
	all := fullSearch(t, o.Model)
	o.Symmetry = true
	require.Equal(t, 3, len(newRenaming(o.Model).list),
		"two clients and two passive nodes: 4 renamings with the identity")
	v, _, err := o.visit(t.Context(), io.Discard, newProtocol(o.Model, paxos.Constructors{}))
	require.NoError(t, err)
	require.Equal(t, all.States, v.StandsFor())
}

// The explorer clones nodes and memoizes their steps. Along random paths, fresh nodes that do
// neither must end in the same states.
func TestMemoizedStepsMatchFreshNodes(t *testing.T) {
	steps := 0
	for _, name := range []string{"crash", "gap", "welcome", "clients", "ballots"} {
		p := newProtocol(findModel(t, name), paxos.Constructors{})
		for seed := range uint64(20) {
			path := randomPath(t, p, seed, 60)
			x := p.newReplay(trace.NewRecorder(io.Discard, trace.Header{}), path)
			last := map[int]space.Local{}
			for _, l := range path {
				x.now++
				require.True(t, x.step(l), l.Action)
				last[l.Node] = l.Local
			}
			for n, l := range last {
				require.Equal(t, l.Key(), p.finish(x.nodes[n], &paxos.Out{}).Local.Key())
			}
			steps += len(path)
		}
	}
	require.Greater(t, steps, 3000)
}

// randomPath takes random steps.
func randomPath(t *testing.T, p *protocol, seed uint64, most int) []space.Taken {
	s := Options{Model: p.model}.system(p)
	s.Protocol, s.Live = struct{ space.Protocol }{p}, false // the invariants do not cover joining nodes
	k, err := s.Walker()
	require.NoError(t, err)
	return k.Path(rand.New(rand.NewPCG(seed, 1)), most)
}

func TestPathTraceCanBeReadAndDrawn(t *testing.T) {
	p := newProtocol(findModel(t, "welcome"), paxos.Constructors{})
	path := randomPath(t, p, 3, 40)
	var text, drawn strings.Builder
	require.NoError(t, p.writeTrace(&text, path))
	r, err := trace.Read(strings.NewReader(text.String()), "path")
	require.NoError(t, err)
	require.NoError(t, trace.Ladder(&drawn, r, trace.Options{Brief: true}))
	require.Greater(t, strings.Count(drawn.String(), "\n"), len(path))
	require.Contains(t, drawn.String(), "▶")
}

func TestUnreachedRequiredEventFails(t *testing.T) {
	m := findModel(t, "clients")
	m.Sometimes = append(m.Sometimes, voteSurvives)
	out := mustRun(t, Options{Model: m})
	require.True(t, out.Complete)
	require.False(t, out.OK())
	require.Equal(t, []string{voteSurvives}, out.Missing)
}

func TestStateLimitAndCancellationStopSearch(t *testing.T) {
	out := mustRun(t, Options{Model: findModel(t, "votes"), MaxStates: 50_000})
	require.False(t, out.Complete)
	require.Greater(t, out.States, 50_000)
	ctx, cancel := context.WithCancel(context.Background())
	cancel()
	out, err := Run(ctx, io.Discard, Options{Model: findModel(t, "votes")})
	require.NoError(t, err)
	require.False(t, out.Complete)
}

func TestRejectsInvalidModels(t *testing.T) {
	for want, change := range map[string]func(m *Model){
		`unknown action "Recieve"`: func(m *Model) { m.Steps = []string{"Recieve"} },
		`unknown event "peace"`:    func(m *Model) { m.Sometimes = []string{"peace"} },
		"a MaxBallot for each":     func(m *Model) { m.MaxBallot = nil },
		"node N9 is out of range":  func(m *Model) { m.Callers = addresses{9} },
		"MaxCrashes (1)":           func(m *Model) { m.MaxCrashes = 1 },
	} {
		m := findModel(t, "clients")
		change(&m)
		_, err := Run(context.Background(), io.Discard, Options{Model: m})
		require.ErrorContains(t, err, want)
	}
	_, err := Find("nothing")
	require.ErrorContains(t, err, `unknown model "nothing"`)
}

func TestRecordChecksLinearizability(t *testing.T) {
	p := newProtocol(findModel(t, "history"), paxos.Constructors{})
	record := func(events ...space.Event) (err error) {
		history := ""
		for _, e := range events {
			if history, err = p.Record(history, []space.Event{e}); err != nil {
				return err
			}
		}
		return nil
	}
	one, two := space.Event{Name: "c1#1"}, space.Event{Name: "c2#1"}
	answered := func(e space.Event, answer string) space.Event { e.Answer = answer; return e }
	require.NoError(t, record(one, two, answered(two, "c2#1 "), answered(one, "c2#1 c1#1 ")))
	require.NoError(t, record(one, two, answered(two, "c1#1 c2#1 ")),
		"c1#1 has no answer yet, but may have been executed")
	require.Error(t, record(one, answered(one, "c1#1 "), two, answered(two, "c2#1 ")), "a stale answer")
	require.Error(t, record(one, answered(one, "c2#1 c1#1 ")), "an answer from the future")
	require.Error(t, record(one, two, answered(one, "c1#1 "), answered(two, "c2#1 ")), "two branches")
	require.Error(t, record(one, answered(one, "c1#1 "), answered(one, "c1#1 c1#1 ")), "two answers")
}

// BenchmarkSearch reports distinct states per second of processor time.
func BenchmarkSearch(b *testing.B) {
	m, err := Find("lead")
	require.NoError(b, err)
	for b.Loop() {
		out, err := Run(context.Background(), io.Discard, Options{Model: m})
		require.NoError(b, err)
		b.ReportMetric(float64(out.States)/out.CPU.Seconds(), "states/CPU-s")
		b.ReportMetric(float64(out.TableBytes)/float64(out.States), "B/state")
	}
}

// requireOK fails the test unless the exploration was complete, found no violation, and saw all
// required events.
func requireOK(t *testing.T, out Outcome) {
	t.Helper()
	require.Empty(t, out.Violation, "%s", strings.Join(out.Path, "\n"))
	require.Empty(t, out.Missing, "required events did not occur")
	require.True(t, out.Complete, "exploration of model %s stopped after %d states", out.Model, out.States)
}

func TestResponseWithoutCallIsError(t *testing.T) {
	asked, err := (&protocol{}).Record("", []space.Event{{Name: "read@N1#1"}})
	require.NoError(t, err)
	_, err = (&protocol{}).Record(asked, []space.Event{{Name: "read@N1#3", Answer: readAnswerPrefix}})
	require.EqualError(t, err, "linearizability: read@N1#3 has an answer, but no call")
}
