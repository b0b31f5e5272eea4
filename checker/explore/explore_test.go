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
)

func explored(t *testing.T, o Options) Outcome {
	out, err := Run(context.Background(), io.Discard, o)
	require.NoError(t, err)
	return out
}

// wholes explore the models, each once for all tests, with one worker.
var wholes = func() map[string]func() (Outcome, error) {
	all := map[string]func() (Outcome, error){}
	for _, m := range Models {
		all[m.Name] = sync.OnceValues(func() (Outcome, error) {
			return Run(context.Background(), io.Discard, Options{Model: m})
		})
	}
	return all
}()

func whole(t *testing.T, m Model) Outcome {
	out, err := wholes[m.Name]()
	require.NoError(t, err)
	return out
}

func named(t *testing.T, name string) Model {
	m, err := Find(name)
	require.NoError(t, err)
	return m
}

// TestWorkersAgree explores what clients saw with one worker and with four.
func TestWorkersAgree(t *testing.T) {
	m := named(t, "history")
	if testing.Short() { // only with four, for the race detector
		explored(t, Options{Model: m, Workers: 4, chunk: 256, MaxStates: 50_000})
		return
	}
	four := explored(t, Options{Model: m, Workers: 4, chunk: 256})
	requireOK(t, four)
	require.Equal(t, numbers(whole(t, m)), numbers(four))
}

// TestModels explores the models that take seconds: nothing is violated, and all that must happen
// does. Neither the workers nor a frontier on disk change what is found.
func TestModels(t *testing.T) {
	for _, m := range Models {
		if m.Slow || testing.Short() && m.States > 10_000 {
			continue
		}
		t.Run(m.Name, func(t *testing.T) {
			out := whole(t, m)
			requireOK(t, out)
			require.Equal(t, m.States, out.States)
			require.True(t, out.States < 100_000 || out.TableBytes <= 32*out.States, "%d bytes for %d states",
				out.TableBytes, out.States)
			if m.States < 100_000 {
				again := explored(t, Options{Model: m, Workers: 2, chunk: 16, Frontier: 64, Seed: 7})
				require.Equal(t, []int{out.States, out.Steps, out.Stutters, out.Depth, out.Terminals},
					[]int{again.States, again.Steps, again.Stutters, again.Depth, again.Terminals})
			}
		})
	}
}

// TestReductions explores with and without symmetry and reduction: the verdict is the same, what
// must happen does, and fewer states are visited.
func TestReductions(t *testing.T) {
	for _, name := range []string{"single", "fill"} {
		m := named(t, name)
		if testing.Short() && m.States > 10_000 {
			continue
		}
		all := whole(t, m)
		for _, o := range []Options{{Symmetry: true}, {Reduction: true}, {Symmetry: true, Reduction: true}} {
			o.Model = m
			out := explored(t, o)
			requireOK(t, out)
			require.LessOrEqual(t, out.States, all.States)
			require.True(t, !o.Symmetry || out.States < all.States)
			t.Logf("%s: symmetry %t, reduction %t: %d of %d states", name, o.Symmetry,
				o.Reduction, out.States, all.States)
		}
	}
}

// TestSymmetryCounts explains the number of states with symmetry: each stands for as many as there
// are names for it, and together these are all.
func TestSymmetryCounts(t *testing.T) {
	o := Options{Model: named(t, "single")}
	all := whole(t, o.Model)
	o.Symmetry = true
	require.Equal(t, 3, len(newRenaming(o.Model).list),
		"two clients and two passive nodes: 4 renamings with the identity")
	v, _, err := o.visit(t.Context(), io.Discard, newProtocol(o.Model, paxos.Constructors{}))
	require.NoError(t, err)
	require.Equal(t, all.States, v.StandsFor())
}

// TestMemo holds what is remembered of steps against the code: along random paths, nodes that are
// never copied and never remembered end in the same states.
func TestMemo(t *testing.T) {
	steps := 0
	for _, name := range []string{"crash", "gap", "welcome", "clients", "ballots"} {
		p := newProtocol(named(t, name), paxos.Constructors{})
		for seed := range uint64(20) {
			path := walk(t, p, seed, 60)
			x := p.newReplay(trace.NewRecorder(io.Discard, trace.Header{}), path)
			last := map[int]Local{}
			for _, l := range path {
				x.now++
				require.True(t, x.step(l), l.Action)
				last[l.Node] = l.Local
			}
			for n, l := range last {
				require.Equal(t, l.Key(), p.finish(x.members[n], &paxos.Out{}).Local.Key())
			}
			steps += len(path)
		}
	}
	require.Greater(t, steps, 3000)
}

// walk takes random steps.
func walk(t *testing.T, p *protocol, seed uint64, most int) []space.Taken {
	s := Options{Model: p.model}.system(p)
	s.Protocol, s.Live = struct{ Protocol }{p}, false // the invariants know of no nodes outside of the cluster
	k, err := s.Walker()
	require.NoError(t, err)
	return k.Path(rand.New(rand.NewPCG(seed, 1)), most)
}

// TestTraceOfAPath reads back the trace of a path, and draws it.
func TestTraceOfAPath(t *testing.T) {
	p := newProtocol(named(t, "welcome"), paxos.Constructors{})
	path := walk(t, p, 3, 40)
	var text, drawn strings.Builder
	require.NoError(t, p.writeTrace(&text, path))
	r, err := trace.Read(strings.NewReader(text.String()), "path")
	require.NoError(t, err)
	require.NoError(t, trace.Ladder(&drawn, r, trace.Options{Brief: true}))
	require.Greater(t, strings.Count(drawn.String(), "\n"), len(path))
	require.Contains(t, drawn.String(), "▶")
}

// TestWhatNeverHappensFails gives a model something that cannot happen in it.
func TestWhatNeverHappensFails(t *testing.T) {
	m := named(t, "clients")
	m.Sometimes = append(m.Sometimes, VoteSurvives)
	out := explored(t, Options{Model: m})
	require.True(t, out.Complete)
	require.False(t, out.OK())
	require.Equal(t, []string{VoteSurvives}, out.Missing)
}

// TestEnds ends explorations before they are complete.
func TestEnds(t *testing.T) {
	out := explored(t, Options{Model: named(t, "votes"), MaxStates: 50_000})
	require.False(t, out.Complete)
	require.Greater(t, out.States, 50_000)
	ctx, cancel := context.WithCancel(context.Background())
	cancel()
	out, err := Run(ctx, io.Discard, Options{Model: named(t, "votes")})
	require.NoError(t, err)
	require.False(t, out.Complete)
}

// TestBadModels names what is wrong with a model.
func TestBadModels(t *testing.T) {
	for want, change := range map[string]func(m *Model){
		`found "Recieve"`:     func(m *Model) { m.Steps = []string{"Recieve"} },
		`found "peace"`:       func(m *Model) { m.Sometimes = []string{"peace"} },
		"with a highest":      func(m *Model) { m.MaxBallot = nil },
		"found N9":            func(m *Model) { m.Callers = addresses{9} },
		"MaxCrashes together": func(m *Model) { m.MaxCrashes = 1 },
	} {
		m := named(t, "clients")
		change(&m)
		_, err := Run(context.Background(), io.Discard, Options{Model: m})
		require.ErrorContains(t, err, want)
	}
	_, err := Find("nothing")
	require.ErrorContains(t, err, `found "nothing"`)
}

// TestUnlinearizable judges histories that no order explains, and one that an order does.
func TestUnlinearizable(t *testing.T) {
	p := newProtocol(named(t, "history"), paxos.Constructors{})
	record := func(events ...Event) (err error) {
		history := ""
		for _, e := range events {
			if history, err = p.Record(history, []Event{e}); err != nil {
				return err
			}
		}
		return nil
	}
	one, two := Event{Name: "c1#1"}, Event{Name: "c2#1"}
	answered := func(e Event, answer string) Event { e.Answer = answer; return e }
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

// requireOK holds that a model was explored whole and nothing is wrong, or else says what.
func requireOK(t *testing.T, out Outcome) {
	t.Helper()
	require.Empty(t, out.Violation, "%s", strings.Join(out.Path, "\n"))
	require.Empty(t, out.Missing, "it never happened")
	require.True(t, out.Complete, "want every state of model %s, found %d states", out.Model, out.States)
}

// An answer without a call is an error, not a panic.
func TestAnswersToNobody(t *testing.T) {
	asked, err := (&protocol{}).Record("", []Event{{Name: "read@N1#1"}})
	require.NoError(t, err)
	_, err = (&protocol{}).Record(asked, []Event{{Name: "read@N1#3", Answer: stateIs}})
	require.EqualError(t, err, "linearizability: read@N1#3 has an answer, but no call")
}
