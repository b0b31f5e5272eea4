package runs

import (
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"multipaxos/checker/linear"
	"multipaxos/impl/kv"
	"multipaxos/impl/sim"
)

func TestOnlyKnownRulesCanBeDropped(t *testing.T) {
	require.NoError(t, ValidateDropped([]string{sim.ReadsSeeAll, SlotOrder, "ReadsConfirmed", "FallsQuiet"}))
	for _, harm := range []string{Linearizability, "Agreement", "SameState", "Liveness", sim.Progress, "NoPanic"} {
		assert.ErrorContains(t, ValidateDropped([]string{harm}), "cannot drop "+harm)
	}
	for _, unknown := range []string{"ReadSeeAll", Refinement} {
		err := ValidateDropped([]string{SlotOrder, unknown})
		assert.ErrorContains(t, err, `unknown rule "`+unknown+`"; use one of AcceptorsTellTruth, `)
		assert.NotContains(t, err.Error(), "Liveness")
	}
}

func TestScheduleKeepsItsDroppedRules(t *testing.T) {
	s := Run{Machine: "kv", Nodes: 3, Clients: 1, Operations: 1, HarmOnly: true, CheckArgument: true,
		Dropped: []string{SlotOrder, sim.ReadsSeeAll}}
	again, err := ParseSchedule("s", s.String())
	require.NoError(t, err)
	assert.Equal(t, s, again)

	s.Dropped = []string{"Agreement"}
	_, err = ParseSchedule("s", s.String())
	assert.ErrorContains(t, err, "s:11: cannot drop Agreement")
}

// putAndGet returns a run in which a put and a get overlap, and are decided in that order.
func putAndGet(responseToGet string) *Outcome {
	r := linear.NewRecorder(linear.Header{Machine: "kv", Initial: kv.New().Snapshot()})
	for i, input := range []string{"put x 1", "get x"} {
		client := uint64(i + 1)
		r.Call(0, client, 1, "", input)
		r.Decided(0, client, client, 1, input)
	}
	r.Return(0, 1, 1, "", "ok 1", 1)
	r.Return(0, 2, 1, "", responseToGet, 2)
	o := &Outcome{History: r.History()}
	o.Answered = 2
	return o
}

func TestHistoryIsHarmOnlyIfNoOrderExplainsIt(t *testing.T) {
	for _, c := range []struct {
		response        string
		strict, dropped string
		rules           int
	}{
		{"ok 1", "", "", 0},
		{"refused unknown-key x", SlotOrder, "", 1},
		{"ok 2", Linearizability, Linearizability, 0},
	} {
		o := putAndGet(c.response)
		require.NoError(t, o.checkHistory(linear.Options{}))
		assert.Equal(t, c.strict, o.Property())
		assert.Equal(t, c.strict == Linearizability, o.ShowsHarm())

		o = putAndGet(c.response)
		o.Dropped = []string{SlotOrder}
		require.NoError(t, o.CheckSkippedHistory())
		assert.Equal(t, c.dropped, o.Property())
		assert.Len(t, o.Rules, c.rules)
	}
}

func TestVerdictOnlyKeepsTheHarm(t *testing.T) {
	for _, verdictOnly := range []bool{false, true} {
		o := putAndGet("ok 2")
		o.HarmOnly = true
		require.NoError(t, o.checkHistory(linear.Options{VerdictOnly: verdictOnly}))
		assert.Equal(t, Linearizability, o.Property())
		assert.Equal(t, verdictOnly, o.Report.Counterexample == nil)
	}
}

func TestHistoryWithoutVerdictIsNoHarmAndNoPass(t *testing.T) {
	o := putAndGet("ok 1")
	o.History.Events = o.History.Events[:1]
	require.NoError(t, o.checkHistory(linear.Options{}))
	assert.Equal(t, HistoryJudged, o.Property())
	assert.False(t, o.ShowsHarm())

	o.HarmOnly, o.Failures = true, nil
	require.NoError(t, o.checkHistory(linear.Options{}))
	assert.Empty(t, o.Failure())
	assert.True(t, o.Unjudged)
	assert.True(t, hasBreach(o.Breaches(), HistoryJudged))
}
