package peers

import (
	"math"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"multipaxos/impl/internal/member/base"
	"multipaxos/impl/internal/member/membertest"
	"multipaxos/impl/internal/member/outbox"
	"multipaxos/impl/internal/member/peermsg"
	"multipaxos/impl/paxos"
)

// A linkTest has the Monitor of N1, and acts as its links.
type linkTest struct {
	*Monitor
	membertest.Network
	env      *base.Env
	outbox   *outbox.Outbox
	down     bool
	received uint64
}

func newLinkTest() *linkTest {
	l := &linkTest{env: membertest.Env()}
	l.outbox = outbox.New(l.env, outbox.Config{Network: l, MaxFrame: math.MaxInt, PingNumber: membertest.PingNumber})
	l.Monitor = NewMonitor(l.env, l.outbox, 1000)
	return l
}

func (l *linkTest) Connected(paxos.NodeID) bool  { return !l.down }
func (l *linkTest) Received(paxos.NodeID) uint64 { return l.received }
func (l *linkTest) wait(d time.Duration)         { l.env.Now = l.env.Now.Add(d) }

func (l *linkTest) hear(from paxos.NodeID, c peermsg.Condition) {
	l.HandleCondition(from, peermsg.PongCondition{Number: peermsg.UrgentPing | l.PingNumber(), Condition: c})
}

// probes reports whether a follower probes in this turn.
func (l *linkTest) probes(t *testing.T) bool {
	l.Tick(membertest.ThreeMembers, false)
	return len(l.Drain(t, l.outbox)) > 0
}

func TestResponseToAnEarlierProcessIsIgnored(t *testing.T) {
	l := newLinkTest()
	require.False(t, l.HandleCondition(2, peermsg.PongCondition{Number: peermsg.UrgentPing | 5000}))
	require.Zero(t, l.Health(2))
}

func TestConditionIsNotTakenForThatOfALaterProbe(t *testing.T) {
	l := newLinkTest()
	l.hear(2, peermsg.Condition{BulkSilent: true})

	l.HandleLatency(2, peermsg.PongLatency{Number: peermsg.UrgentPing | l.PingNumber()})
	_, known := l.ConditionOf(2)
	require.False(t, known)
	require.False(t, l.HasLostBulk(2, l.env.Now.Add(-time.Hour)))
}

func TestOneSlowResponseDoesNotMakeALinkSlow(t *testing.T) {
	l := newLinkTest()
	for _, delay := range []time.Duration{time.Millisecond, time.Second} {
		pong := peermsg.PongLatency{Number: peermsg.UrgentPing | l.PingNumber(), Latency: peermsg.Latency{Fsync: delay}}
		l.wait(delay)
		l.HandleLatency(2, pong)
		require.Equal(t, pong.Latency, l.Health(2).Latency)
		require.Equal(t, time.Millisecond, l.LongestDelay(membertest.ThreeMembers))
	}
}

// A checkpoint keeps the log from the lowest recoverable slot. Keeping less costs a snapshot, and
// keeping more fills the disk.
func TestLowestRecoverableSlotCoversExpectedAndRespondingPeers(t *testing.T) {
	l := newLinkTest()
	require.Equal(t, base.NoSlot, l.LowestRecoverable(paxos.AddressesOf(1)))
	l.hear(2, peermsg.Condition{Recoverable: 9})
	l.hear(4, peermsg.Condition{Recoverable: 7})
	require.EqualValues(t, 7, l.LowestRecoverable(paxos.AddressesOf(1, 2)))
	require.Zero(t, l.LowestRecoverable(membertest.ThreeMembers))
}

func TestFollowerProbesWhenItsLogHasGrownMuch(t *testing.T) {
	l := newLinkTest()
	for _, step := range []struct {
		size int
		want bool
	}{{1, false}, {1 << 30, true}, {1 << 30, false}, {1, false}, {1 << 29, true}} {
		l.ObserveLogSize(step.size)
		require.Equal(t, step.want, l.probes(t), step)
	}
}

// A slow link must not cause an election, and a broken one must not prevent it.
func TestDataCountsAsMovingUntilThereIsEvidenceAgainstIt(t *testing.T) {
	starved := func(l *linkTest) { l.hear(2, peermsg.Condition{BulkSilent: true}) }
	for name, test := range map[string]struct {
		setup          func(*linkTest)
		atFirst, later bool
	}{
		"responding":   {func(l *linkTest) { l.hear(2, peermsg.Condition{}) }, true, true},
		"silent":       {func(*linkTest) {}, true, false},
		"starved":      {starved, true, false},
		"disconnected": {func(l *linkTest) { l.down = true }, false, false},
	} {
		l := newLinkTest()
		test.setup(l)
		require.Equal(t, test.atFirst, l.IsReceiving(2, l.env.Now), name)
		require.Equal(t, test.later, l.IsReceiving(2, l.env.Now.Add(-time.Minute)), name)
		require.Equal(t, !l.down, l.probes(t), name)
	}
}

func TestBulkConnectionIsSilentIfItsCountHasStoodStill(t *testing.T) {
	l := newLinkTest()
	uncounted := NewMonitor(l.env, outbox.New(l.env, outbox.Config{Network: &l.Network}), 1000)
	for l.received = range 2 {
		require.False(t, l.IsBulkSilent(2))
		l.wait(time.Minute)
		require.True(t, l.IsBulkSilent(2))
		require.False(t, uncounted.IsBulkSilent(2))
	}
}

func TestLostDataCanBeRepeatedAfterAProbeAndABulkPing(t *testing.T) {
	l := newLinkTest()
	for range 2 {
		l.outbox.SendMessage(2, membertest.AcceptOfSize(1, 10), nil)
		require.Len(t, l.Drain(t, l.outbox), 1)
		l.wait(time.Minute)
		l.hear(2, peermsg.Condition{})
		l.outbox.Flush()
		l.HandleLatency(2, peermsg.PongLatency{Number: l.PingNumber()})
	}
}
