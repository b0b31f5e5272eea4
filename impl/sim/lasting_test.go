package sim

import (
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"multipaxos/impl/paxos"
	"multipaxos/impl/trace"
)

// Runs with long faults pass, and no message crosses a cut link. Each class that cuts links must
// lose messages and cause a change of leader.
func TestLastingFaults(t *testing.T) {
	for _, c := range []struct {
		faults          string
		cuts, elections bool
	}{
		{"deaf", true, true}, {"mute", true, true}, {"oneway-long", true, true},
		{"flap", true, true}, {"far", false, false},
		{"deaf,mute,oneway-long,flap,far,crash,partition", true, true},
	} {
		f, err := ParseFaults(c.faults)
		require.NoError(t, err)
		var total Stats
		for seed := uint64(1); seed <= 5; seed++ {
			var cuts trace.Cuts
			add(&total, observed(t, f, seed, func(e *trace.Event) { require.NoError(t, cuts.Step(e)) }))
		}
		assert.Positive(t, total.Lasting, c.faults)
		assert.Equal(t, c.cuts, total.Cut > 0, c.faults)
		assert.Equal(t, c.elections, total.Replaced > 0, c.faults)
	}
}

// A link that is cut for a part of each period loses messages only in that part. A node that a
// fault takes down restarts afterwards.
func TestScheduledFaultsFollowTheirTimes(t *testing.T) {
	o := options(3, 1<<30, Faults{})
	o.Limit = 20 * time.Second
	o.Lasting = []Lasting{
		{From: 5 * time.Second, Until: 15 * time.Second, Cut: []Link{{1, 2}}, Period: time.Second,
			For: 300 * time.Millisecond},
		{From: 5 * time.Second, Until: 15 * time.Second, Down: []paxos.NodeID{3}},
	}
	require.NoError(t, o.Validate())
	lost, crossed := 0, 0
	o.Trace = trace.NewRecorder(nil, o.Header(1, "last four", nil))
	o.Trace.Observe(func(e *trace.Event) {
		in := e.Time >= 5*time.Second && e.Time < 15*time.Second
		cut := in && e.Time%time.Second < 300*time.Millisecond
		switch {
		case e.Action == trace.Lose && e.Text == trace.CutOff:
			require.True(t, cut, "%v", e.Time)
			lost++
		case e.Message != nil && e.Node == 2 && e.Message.From == 1:
			require.False(t, cut, "%v", e.Time)
			crossed++
		case e.Message != nil && e.Node == 3:
			require.False(t, in, "%v", e.Time)
		}
	})
	s := mustRun(t, o, Seeded(1))
	assert.Equal(t, []int{1, 2}, []int{s.Crashes, s.Lasting})
	assert.Positive(t, lost)
	assert.Positive(t, crossed)
}

func TestInvalidLastingFaultsAreRejected(t *testing.T) {
	for want, l := range map[string]Lasting{
		"lasting fault: From (2s) must be non-negative and before Until (1s)": {From: 2 * time.Second,
			Until: time.Second},
		"lasting fault: For (1s) must be positive and shorter than Period (1s)": {Until: 1,
			Period: time.Second, For: time.Second},
		"lasting fault: By (-1s) must not be negative": {Until: 1, By: -time.Second},
	} {
		o := options(3, 1, Faults{})
		o.Lasting = []Lasting{l}
		assert.EqualError(t, o.Validate(), want)
	}
}

// TestPeriodicFaultPhases checks when a periodic fault cuts its links, up to its end.
func TestPeriodicFaultPhases(t *testing.T) {
	l := Lasting{From: 10, Until: 100, Period: 30, For: 10}
	for now, want := range map[time.Duration]struct {
		cut   bool
		until time.Duration
	}{10: {true, 20}, 19: {true, 20}, 20: {false, 40}, 40: {true, 50}, 99: {false, 100}} {
		cut, until := l.cutsAt(now)
		assert.Equal(t, want.cut, cut, "at %d", now)
		assert.Equal(t, want.until, until, "at %d", now)
	}
}
