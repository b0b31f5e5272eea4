package proposer

import (
	"runtime"
	"strings"
	"testing"
	"time"
	"unsafe"
	"weak"

	"github.com/stretchr/testify/require"

	"multipaxos/impl/batch"
	"multipaxos/impl/internal/member/base"
	"multipaxos/impl/internal/member/call"
	"multipaxos/impl/internal/member/membertest"
	"multipaxos/impl/paxos"
)

// A loadTest has a proposer with its clock.
type loadTest struct {
	*Proposer
	env *base.Env
}

func newLoadTest() loadTest {
	env := membertest.Env()
	return loadTest{New(env, 7, 0, 0), env}
}

// start proposes one command of the given size.
func (p loadTest) start(size int) Batch {
	return p.StartBatch(func(calls []*call.Call, _ int) []*call.Call {
		return append(calls, &call.Call{Command: batch.Command{Input: strings.Repeat("x", size)}})
	})
}

// fill proposes batches of one command for as long as the turn allows.
func (p loadTest) fill(size int) (batches []Batch) {
	for len(batches) < base.MaxProposals && p.CanProposeFull() {
		batches = append(batches, p.start(size))
	}
	return batches
}

func (p loadTest) complete(after time.Duration, batches ...Batch) {
	p.env.Now = p.env.Now.Add(after)
	for _, b := range batches {
		p.CompleteBatch(answerTo(b), func(*call.Call, batch.Answer) {})
	}
}

// A fast cluster would gain little from a second batch, and its load control would react later. The
// disks are idle for the same share of the time in both cases.
func TestSecondBatchIsOnlyForSlowClusters(t *testing.T) {
	for roundTrip, follows := range map[time.Duration]bool{100 * time.Microsecond: false, time.Second / 10: true} {
		p := newLoadTest()
		p.complete(roundTrip, p.start(1))
		p.start(1)
		for range 500 {
			p.EndTurn(roundTrip / 2)
		}
		p.env.Now = p.env.Now.Add(time.Second) // beyond any pacing
		require.Equal(t, follows, p.CanPropose(), roundTrip)
	}
}

func TestLoneCallerNeverWaitsAndAnIdleMemberSleeps(t *testing.T) {
	p := newLoadTest()
	idle := p.env.Now.Add(time.Hour)
	p.SetPath(0, time.Millisecond)
	for range 5 {
		b := p.start(1)
		p.EndTurn(time.Millisecond)
		p.complete(time.Millisecond, b)
		require.True(t, p.CanPropose())
		require.False(t, p.WantsOneFrame(), "no batch would follow the decision")
		require.Equal(t, idle, p.NextDeadline(idle))
	}
}

// No heartbeat leaves during an fsync.
func TestBurstOnASlowDiskIsSpreadOverTurnsWithoutAPause(t *testing.T) {
	const size, perCommand = 64 << 10, paxos.LeaderTimeout / 10
	p := newLoadTest()
	for range 5 {
		batches := p.fill(size)
		require.False(t, p.CanPropose())
		fsync := time.Duration(len(batches)) * perCommand
		require.Less(t, fsync, paxos.LeaderTimeout)
		p.EndTurn(fsync)
		require.Equal(t, p.env.Now, p.NextDeadline(p.env.Now.Add(time.Hour)))
		p.complete(fsync, batches...)
	}
}

func TestBytesInFlightGrowWithTheThroughputUpToTheLimit(t *testing.T) {
	const size = 200
	p := newLoadTest()
	limits := &p.env.Limits
	limits.MinWindow, limits.MaxWindow = 900, 4000
	for round := range 8 {
		require.False(t, p.IsStreaming())
		batches := p.fill(size)
		require.False(t, p.CanPropose())
		switch round {
		case 0:
			require.InDelta(t, limits.MinWindow, p.Stats().InFlightBytes, 2*size)
			require.False(t, p.IsStreaming())
		case 7:
			require.InDelta(t, limits.MaxWindow, p.Stats().InFlightBytes, 2*size)
			require.True(t, p.IsStreaming())
		}
		p.EndTurn(time.Microsecond)
		p.complete(time.Millisecond, batches...)
	}
}

// A leader has many turns without an fsync for each batch. A pipeline on a slow disk adds to every
// latency.
func TestTurnsWithoutAnFsyncDoNotMakeTheDiskSeemFast(t *testing.T) {
	const fsync = 10 * time.Millisecond
	p := newLoadTest()
	p.complete(fsync, p.start(1))
	p.start(1)
	for _, d := range []time.Duration{fsync, 0} {
		for range 500 {
			p.EndTurn(d)
		}
	}
	p.env.Now = p.env.Now.Add(fsync)
	require.False(t, p.CanPropose())
}

func TestPingsThatWaitForASaturatedDiskAreNoDistance(t *testing.T) {
	const fsync = 100 * time.Millisecond
	p := newLoadTest()
	p.complete(fsync, p.start(1))
	p.EndTurn(fsync)
	p.SetPath(50*fsync, time.Millisecond)
	require.GreaterOrEqual(t, p.SpareLanes(), base.MaxProposals)
}

// Smaller turns would not shorten the fsyncs of a disk with a high latency, and only lower the
// throughput.
func TestDiskWhoseLatencyHasRisenStillGetsSeveralCommandsForEachFsync(t *testing.T) {
	for latency := 10 * time.Millisecond; latency < time.Second; latency *= 2 {
		p := newLoadTest()
		p.complete(0, p.start(1))
		p.EndTurn(time.Millisecond)
		var batches []Batch
		for range 3 * base.MaxProposals {
			batches = p.fill(10)
			p.EndTurn(latency)
			p.complete(latency, batches...)
		}
		require.Greater(t, len(batches), 8, latency)
	}
}

func TestIdleMemberRetainsNoCommand(t *testing.T) {
	p := newLoadTest()
	var retained weak.Pointer[byte]
	p.complete(0, p.StartBatch(func(calls []*call.Call, _ int) []*call.Call {
		input := strings.Repeat("x", 1000)
		retained = weak.Make(unsafe.StringData(input))
		return append(calls, &call.Call{Command: batch.Command{Input: input}})
	}))
	runtime.GC()
	require.Nil(t, retained.Value())
	runtime.KeepAlive(p)
}
