package sim

import (
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"multipaxos/impl/paxos"
	"multipaxos/impl/trace"
)

// observed runs a cluster and calls see with each event of its trace.
func observed(t *testing.T, f Faults, seed uint64, see func(e *trace.Event)) Stats {
	o := options(5, 300, f)
	o.Trace = trace.NewRecorder(nil, o.Header(seed, "last four", nil))
	o.Trace.Observe(see)
	return mustRun(t, o, Seeded(seed))
}

// A message arrives within 50 ms, or within 300 ms more if its receiver is slow, which must happen.
func TestSlowFaultDelaysMessages(t *testing.T) {
	const most = minDelay + jitter
	var slow [6]time.Duration // for each node, until when it is slow
	sent, late := map[uint64]time.Duration{}, 0
	observed(t, Faults{Slow: true}, 2, func(e *trace.Event) {
		slow[e.Node] = max(slow[e.Node], e.Change.SlowUntil)
		for _, m := range e.Sent {
			sent[m.ID] = e.Time
		}
		if e.Message == nil {
			return
		}
		if took := e.Time - sent[e.Message.ID]; took > most {
			require.Less(t, sent[e.Message.ID], slow[e.Node], "%v receives message %d after %v, and is not slow",
				e.Node, e.Message.ID, took)
			require.LessOrEqual(t, took, most+maxSlowDelay, "%v receives message %d", e.Node, e.Message.ID)
			late++
		}
	})
	assert.Greater(t, late, 100)
}

// Timers fire according to their node's clock rate, and the runs have both fast and slow clocks.
func TestClockSkewScalesTimers(t *testing.T) {
	early, late := 0, 0
	for seed := range uint64(4) {
		rate := [6]time.Duration{0, 1000, 1000, 1000, 1000, 1000} // in thousandths
		var due [6]time.Duration
		observed(t, Faults{Skew: true}, seed, func(e *trace.Event) {
			if e.Change.Rate != 0 {
				rate[e.Node] = time.Duration(e.Change.Rate)
			}
			if e.Timer == nil || e.Timer.Kind != paxos.CheckpointTimeout {
				return
			}
			if due[e.Node] != 0 {
				require.Equal(t, due[e.Node], e.Time, "%v", e.Node)
			}
			due[e.Node] = e.Time + paxos.CatchupInterval*rate[e.Node]/1000
			if rate[e.Node] < 1000 {
				early++
			} else if rate[e.Node] > 1000 {
				late++
			}
		})
	}
	assert.Positive(t, early)
	assert.Positive(t, late)
}

// No message crosses a cut link, each partition in Stats.Partitions cuts more links than before,
// and partitions do lose messages.
func TestPartitionsDropMessages(t *testing.T) {
	var cuts trace.Cuts
	links, partitions, lost := 0, 0, 0
	s := observed(t, Faults{Partition: true, OneWay: true}, 1, func(e *trace.Event) {
		require.NoError(t, cuts.Step(e))
		if c := e.Change.Cut; c != nil {
			require.NotEqual(t, links, len(*c), "%s", e.Text)
			if len(*c) > links {
				partitions++
			}
			links = len(*c)
		}
		if e.Action == trace.Lose && e.Text == trace.CutOff {
			lost++
		}
	})
	assert.Positive(t, partitions)
	assert.Equal(t, s.Partitions, partitions)
	assert.Positive(t, lost)
	assert.Equal(t, s.Cut, lost)
}

// A partition that leaves a link between its groups fails the run. Cutting a node off from itself
// does not count as a partition.
func TestIncompletePartitionIsViolation(t *testing.T) {
	w := newWorld(options(4, 1, Faults{}), zero{})
	w.partitionBriefly("N1 does not hear N1", linksBetween(paxos.AddressesOf(1), paxos.AddressesOf(1)))
	assert.Zero(t, w.stats.Partitions)
	some, others := paxos.AddressesOf(1, 2), paxos.AddressesOf(3, 4)
	both := linksBothWays(some, others)
	w.cutLinks("a partition", both)
	assert.Equal(t, 1, w.stats.Partitions)
	assert.Len(t, w.links.listCut(), 8)
	require.Nil(t, w.verdict.violation)
	w.links.cut[3] = paxos.AddressesOf(1)
	w.links.checkCut("a partition", both)
	require.EqualError(t, w.verdict.violation, "Partition: a partition, but N3 hears N2")
}
