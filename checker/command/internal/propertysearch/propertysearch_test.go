package propertysearch

import (
	"bytes"
	"context"
	"io"
	"math/rand/v2"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"multipaxos/checker/predicate"
	"multipaxos/checker/tlc/property"
	"multipaxos/checker/tracetlc"
	"multipaxos/fuzz/episode"
	"multipaxos/fuzz/runs"
	"multipaxos/fuzz/runs/faultyroles"
	"multipaxos/fuzz/search/sampler"
	"multipaxos/impl/paxos"
	"multipaxos/impl/sim"
	"multipaxos/impl/trace"
	"multipaxos/internal/testutil/testenv"
)

func options(t *testing.T, definitions ...string) tracetlc.Options {
	testenv.Need(t, testenv.CI)
	testenv.NeedTLC(t)
	t.Setenv(tracetlc.JavaVariable, tracetlc.JavaOptions)
	module := filepath.Join(t.TempDir(), "Mine.tla")
	text := "---- MODULE Mine ----\nEXTENDS MultiPaxos\n" + strings.Join(definitions, "\n") + "\n====\n"
	require.NoError(t, os.WriteFile(module, []byte(text), 0o644))
	added, err := property.Find(testenv.Path("spec"), module)
	require.NoError(t, err)
	return tracetlc.Options{Dir: testenv.Path("spec"), Added: &added}
}

// In smaller clusters the property has no value, and a shrinker must not take that for the
// violation.
func TestLongViolationIsShrunkAndEndsItsRun(t *testing.T) {
	o := SearchOptions{Limit: time.Hour, Seed: 1, TLC: options(t,
		`Two == Cardinality({n \in Leaders : leader[n].active}) < 2 /\ (Cardinality(Nodes) > 2 \/ scout[3] = None)`)}
	defer func(all []sampler.Sampler) { sampler.Samplers = all }(sampler.Samplers)
	sampler.Samplers = []sampler.Sampler{shortRuns(4)}
	report, err := Search(t.Context(), o)
	require.NoError(t, err)
	f := report.Findings[0]
	require.True(t, f.Violated, f.Error)
	assert.Less(t, f.Run.Clients, f.suspect.Clients)
	assert.Less(t, f.Run.Operations, f.suspect.Operations)
	assert.LessOrEqual(t, len(f.Run.Acts), int(f.Seq))
	assert.Contains(t, strings.Join(f.Values, "\n"), ".active = TRUE   (before this event: FALSE)")
	assert.Equal(t, int(f.Seq)+2, bytes.Count(f.Trace, []byte("\n")), "the header, the events and End")
}

// The search is interrupted when it draws the run after the first one with a restart.
func TestLongInterruptedSearchConfirmsItsSuspects(t *testing.T) {
	o := SearchOptions{Limit: time.Hour, Seed: 1, TLC: options(t, "Late == crashes = 0 \\/ Cardinality(msgs) < 300",
		"Fine == crashes >= 0")}
	ctx, interrupt := context.WithCancel(t.Context())
	defer interrupt()
	defer func(all []sampler.Sampler) { sampler.Samplers = all }(sampler.Samplers)
	drawn := 0
	sampler.Samplers = []sampler.Sampler{func(_ *rand.Rand, watcher predicate.NewWatcher) (*runs.Outcome, error) {
		drawn++
		if drawn > 1 {
			interrupt()
		}
		return runs.Run{Source: runs.FromSeed, Machine: "kv", Nodes: 3, Clients: 2, Operations: 100, Seed: 1,
			Faults: sim.Faults{Crash: true}, ExtraCheck: watcher}.Do(nil)
	}}
	report, err := Search(ctx, o)
	require.NoError(t, err)
	late, fine := report.Findings[0], report.Findings[1]
	require.True(t, late.Violated, late.Error)
	assert.Equal(t, int(late.Seq)+2, bytes.Count(late.Trace, []byte("\n")), "the header, the events and End")
	assert.Contains(t, strings.Join(late.Values, "\n"), "crashes = ")
	assert.True(t, fine.isOpen())
	assert.Equal(t, report.Events, fine.Events)
}

// The check is interrupted when the replay is about to confirm the second violation. The endless
// property has then been postponed, or the test would not end.
func TestLongInterruptedCheckOfARecordedRunKeepsItsResults(t *testing.T) {
	o := options(t, `Endless == \A a, b, c \in 1 .. 100000 : a + b + c > crashes`, "Fine == crashes >= 0",
		"First == Cardinality(msgs) < 9", "Second == Cardinality(msgs) < 12", "Calm == crashes < 9")
	source, err := sourceOf(runs.Run{Machine: "kv", Nodes: 3, Clients: 1, Operations: 1}, 0)
	require.NoError(t, err)
	ctx, interrupt := context.WithCancel(t.Context())
	defer interrupt()
	open, opened := source.Open, 0
	source.Open = func() (func() (trace.Event, error), error) {
		opened++
		if opened == 3 { // after the evaluator and the first confirmation
			interrupt()
		}
		return open()
	}
	verdict, err := Recorded(ctx, source, o)
	require.NoError(t, err)
	all := verdict.Added.All()
	assert.Contains(t, all[0].Text("run"), "not evaluated: Endless")
	assert.Contains(t, all[1].Text("run"), "Fine holds at each")
	assert.Contains(t, all[2].Text("run"), "VIOLATES First")
	assert.Contains(t, all[3].Text("run"), "VIOLATES Second")
	assert.Contains(t, all[4].Text("run"), "Calm holds at each")
}

// The replay evaluates a property that needs no past in every segment, and cannot abandon it there.
func TestLongReplayLeavesOutAPropertyThatBecomesSlow(t *testing.T) {
	const endless = `\A a, b, c \in 1 .. 100000 : a + b + c > 0`
	o := options(t, `State == \A n \in Members : replica[n].slot < 9 \/ `+endless,
		`Past == Cardinality(msgs) < 100 \/ `+endless)
	s := &search{TLC: o}
	require.NoError(t, s.startEvaluator(t.Context()))
	defer s.closeEvaluator()
	_, states, err := s.sample(func(_ *rand.Rand, watcher predicate.NewWatcher) (*runs.Outcome, error) {
		return runs.Run{Source: runs.FromSeed, Machine: "kv", Nodes: 3, Clients: 1, Operations: 20,
			ExtraCheck: watcher}.Do(nil)
	})
	require.NoError(t, err)
	left := s.withoutSlow(o.Added, states, batch{segment: 20, last: states.Events})
	require.Len(t, left.Properties, 1)
	assert.Equal(t, "Past", left.Properties[0].Name)
}

func TestShrinkingExceedsTheLimitByHalfAtMost(t *testing.T) {
	const limit = 2 * time.Minute
	// overtime returns how far shrinking runs of these lengths exceeds a limit that is used up.
	overtime := func(lengths ...uint64) time.Duration {
		spent := limit
		s := &search{Limit: limit, replayCost: time.Second,
			spent: func() time.Duration { return spent }}
		var left []*Finding
		for _, events := range lengths {
			left = append(left, &Finding{Seq: events})
		}
		for ; len(left) > 0; left = left[1:] {
			spent += s.shrinkingTime(left) + s.replayCost
		}
		return spent - limit
	}
	assert.Less(t, overtime(10), 2*time.Second)
	assert.Greater(t, overtime(700), 10*time.Second, "a long run gets more time")
	assert.InDelta(t, limit/2, overtime(slices.Repeat([]uint64{20, 700, 3000}, 5)...), float64(time.Second))
}

func TestLongViolationNeedsTheReplay(t *testing.T) {
	o := options(t, "Fine == crashes >= 0")
	s := runs.Run{Machine: "kv", Nodes: 1, Clients: 1, Operations: 1}
	source, err := sourceOf(s, 3)
	require.NoError(t, err)
	r, err := confirm(t.Context(), source, o, "Fine", 2)
	require.NoError(t, err)
	assert.False(t, r.Violated)
	assert.Contains(t, r.Error, "does not confirm")
}

// A cut run must repeat the original up to its last event, with or without the limit on its events.
func TestCutKeepsThePrefixOfEveryKindOfRun(t *testing.T) {
	random := rand.New(rand.NewPCG(1, 0))
	events := func(text []byte, n int) [][]byte { return bytes.Split(text, []byte("\n"))[1 : n+1] }
	for i := range 12 {
		o, err := sampler.Samplers[i%len(sampler.Samplers)](random, nil)
		require.NoError(t, err)
		var original bytes.Buffer
		if !o.IsRandom() {
			_, err = o.Do(&original)
		} else {
			_, err = o.Do(&original)
		}
		require.NoError(t, err)
		last := min(o.Steps/2, 300)
		f, err := recordUpTo(o.Run, uint64(last))
		require.NoError(t, err)
		require.Equal(t, events(original.Bytes(), last), events(f.Trace, last))
		require.Less(t, bytes.Count(f.Trace, []byte("\n")), last+12, "one act may cause several events")

		text, err := f.Run.Text()
		require.NoError(t, err)
		saved, err := runs.ParseRun("run.txt", text, 1)
		require.NoError(t, err)
		var again bytes.Buffer
		_, err = saved.Do(&again)
		require.NoError(t, err)
		require.Equal(t, events(original.Bytes(), last), events(again.Bytes(), last))
	}
}

func TestRunThatFailsABuiltInCheckIsKept(t *testing.T) {
	s := &search{random: rand.New(rand.NewPCG(1, 0))}
	planted := func(roles paxos.Constructors) sampler.Sampler {
		return func(random *rand.Rand, _ predicate.NewWatcher) (*runs.Outcome, error) {
			return episode.Walk{Seed: random.Uint64(), Roles: roles}.AsRun().Do(nil)
		}
	}
	for i := 0; s.Failure == nil && i < 50; i++ {
		o, _, err := s.sample(planted(faultyroles.Plants["pliant"]))
		require.NoError(t, err)
		require.Equal(t, o == nil, s.Failure != nil)
	}
	require.NotNil(t, s.Failure)
	o, err := s.Failure.Run.Do(nil)
	require.NoError(t, err)
	assert.Equal(t, s.Failure.Seq, o.WrongStep().Seq)
	_, err = trace.Read(bytes.NewReader(s.Failure.Trace), "trace")
	assert.NoError(t, err)
}

// conflicts reports whether the first events of a trace have two Promises that disagree on a slot,
// and a vote for another proposal than the one that is decided.
func conflicts(t *testing.T, source tracetlc.Source, events int) (promisesDisagree, voteLoses bool) {
	next, err := source.Open()
	require.NoError(t, err)
	reported, voted := map[paxos.Slot]paxos.Proposal{}, map[paxos.Slot][]paxos.Proposal{}
	for range events {
		e, err := next()
		if err == io.EOF {
			break
		}
		require.NoError(t, err)
		for _, sent := range e.Sent {
			switch m := sent.Message.(type) {
			case paxos.Promise:
				for slot, vote := range m.AcceptedProposals.All() {
					earlier, ok := reported[slot]
					promisesDisagree = promisesDisagree || ok && earlier != vote.Proposal
					reported[slot] = vote.Proposal
				}
			case paxos.Accepted:
				if vote, ok := e.State.Acceptor.Accepted.Get(m.Slot); ok {
					voted[m.Slot] = append(voted[m.Slot], vote.Proposal)
				}
			case paxos.Decision:
				for _, proposal := range voted[m.Slot] {
					voteLoses = voteLoses || proposal != m.Proposal
				}
			}
		}
	}
	return promisesDisagree, voteLoses
}

// Without the evaluator there is time for only about a hundred runs, so the conflicts of Paxos must
// be common in the part of a run where the replay evaluates properties of messages.
func TestShortRunsContestSlotsEarly(t *testing.T) {
	random := rand.New(rand.NewPCG(1, 0))
	var total, disagreements, lostVotes int
	for batch := range sampler.SmallClusters {
		for range 12 {
			o, err := shortRuns(batch)(random, nil)
			require.NoError(t, err)
			source, err := sourceOf(o.Run, 0)
			require.NoError(t, err)
			total++
			promisesDisagree, voteLoses := conflicts(t, source, shortReplay)
			if promisesDisagree {
				disagreements++
			}
			if voteLoses {
				lostVotes++
			}
		}
	}
	t.Logf("of %d runs, %d have Promises that disagree, and %d a vote that loses", total, disagreements, lostVotes)
	assert.Greater(t, disagreements, total/20)
	assert.Greater(t, lostVotes, total/20)
}

// This test runs only before a release, so that it does not fail in the checkout of a user who
// edits.
func TestLongReleasedDigestIsCurrent(t *testing.T) {
	testenv.Need(t, testenv.Release)
	digest, err := builtIn.Inputs(testenv.Path("spec"))
	require.NoError(t, err)
	assert.Equal(t, releasedDigest, digest, "update releasedDigest")
}
