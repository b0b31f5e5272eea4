package member

import (
"slices"
"testing"
"math"
"strings"
"log/slog"
"time"

"github.com/stretchr/testify/require"

"multipaxos/impl/paxos"
"multipaxos/internal/member/peermsg"
"multipaxos/internal/member/outbox"
"multipaxos/internal/member/base"
)


// testContext returns a context for testing a component of N1 alone.
func testContext() env *base.Env {
	return &base.Env{Self: 1, Log: slog.New(slog.DiscardHandler), Scale: 1, Now: time.Unix(1000, 0),
		Limits: defaultLimits}
}

// recordingNetwork keeps the frames that it is given.
type recordingNetwork struct{ urgent, bulk [][]byte }

func (n *recordingNetwork) Send(_ paxos.NodeID, frame []byte, bulk bool) bool {
	if bulk {
		n.bulk = append(n.bulk, slices.Clone(frame))
	} else {
		n.urgent = append(n.urgent, slices.Clone(frame))
	}
	return true
}

func (n *recordingNetwork) Close() error                  { return nil }
func (n *recordingNetwork) Understands(paxos.NodeID) int { return peermsg.Version }

// drain flushes o, and decodes all that it has sent since the last call.
func (n *recordingNetwork) drain(t *testing.T, o *outbox.Outbox) (all []input) {
	o.Flush()
	for _, frame := range append(n.urgent, n.bulk...) {
		inputs, err := peermsg.Decode(1, frame)
		require.NoError(t, err)
		all = append(all, inputs...)
	}
	*n = recordingNetwork{}
	return all
}

func newTestOutbox() (*outbox.Outbox, *recordingNetwork) {
	n := &recordingNetwork{}
	return &outbox.Outbox{env: testContext(), network: n, maxFrame: math.MaxInt, suppressed: func(paxos.NodeID) {}}, n
}

func acceptOfSize(slot paxos.Slot, size int) paxos.Accept {
	return paxos.Accept{Slot: slot,
		Proposal: paxos.Proposal{Caller: 1, ClientID: 1, Seq: 1, Input: strings.Repeat("x", size)}}
}

func TestHeartbeatDoesNotWaitBehindLargeMessages(t *testing.T) {
	o, network := newTestOutbox()
	slots := func(frames [][]byte) (slots []paxos.Slot) {
		require.Len(t, frames, 1)
		inputs, err := peermsg.Decode(1, frames[0])
		require.NoError(t, err)
		for _, in := range inputs {
			a, _ := in.message.(paxos.Accept)
			slots = append(slots, a.Slot)
		}
		return slots
	}
	for range 2 { // the second round reuses the buffers
		*network, o.env.Now = recordingNetwork{}, o.env.Now.Add(time.Hour)
		for _, m := range []paxos.Message{acceptOfSize(1, 2*base.LargeMessage), paxos.Active{},
			acceptOfSize(2, base.LargeMessage), acceptOfSize(3, 10)} {
			o.SendMessage(2, m, nil)
		}
		o.Flush()
		require.Equal(t, []paxos.Slot{1, 2}, slots(network.bulk))
		require.Equal(t, []paxos.Slot{0, 3}, slots(network.urgent))
	}
}

func TestLargeMessageIsNotRepeatedWhileInFlight(t *testing.T) {
	o, network := newTestOutbox()
	send := func() int {
		o.SendMessage(2, acceptOfSize(1, base.LargeMessage), nil)
		return len(network.drain(t, o))
	}
	require.Equal(t, 1, send())
	require.Zero(t, send())
	o.env.Now = o.env.Now.Add(o.transitTime(2 * base.LargeMessage))
	require.Equal(t, 1, send())
	o.ForgetInFlight(2)
	require.Equal(t, 1, send())
}

type disconnectedNetwork struct{ recordingNetwork }

func (*disconnectedNetwork) Send(paxos.NodeID, []byte, bool) bool { return false }

func TestDroppedFrameIsNotInFlight(t *testing.T) {
	o := &outbox.Outbox{env: testContext(), network: &disconnectedNetwork{}, maxFrame: math.MaxInt}
	o.SendMessage(2, acceptOfSize(1, base.LargeMessage), nil)
	require.True(t, o.HasInFlight(2))
	o.Flush()
	require.False(t, o.HasInFlight(2))
}

func TestOldestMessagesAreAssumedToHaveArrived(t *testing.T) {
	for size, limit := range map[int]paxos.Slot{2 * dedupMessage: maxInFlightMessages, MaxCommand: 3} {
		o, network := newTestOutbox()
		for slot := range limit + 1 {
			o.SendMessage(2, acceptOfSize(1+slot, size), nil)
		}
		require.Len(t, network.drain(t, o), int(limit+1))
		o.env.Now = o.env.Now.Add(o.transitTime(size * 3 / 2)) // The second waits behind the first.
		for slot, want := range []int{0, 1} {
			o.SendMessage(2, acceptOfSize(paxos.Slot(2-slot), size), nil)
			require.Len(t, network.drain(t, o), want)
		}
	}
}

func TestOutboxReportsWhatIsQueuedUntilItIsFlushed(t *testing.T) {
	o, network := newTestOutbox()
	o.SendMessage(2, paxos.Active{}, nil)
	require.False(t, o.HasBulk() || o.HasDecision())
	o.SendMessage(2, acceptOfSize(1, base.LargeMessage), nil)
	o.SendMessage(2, paxos.Decision{Slot: 1}, nil)
	require.True(t, o.HasBulk() && o.HasDecision())
	require.Len(t, network.drain(t, o), 3)
	require.False(t, o.HasBulk() || o.HasDecision())
}

func TestProposeIsDroppedIfItsSlotIsDecidedOrItsCommandIsInFlight(t *testing.T) {
	o, network := newTestOutbox()
	p := acceptOfSize(1, base.LargeMessage).Proposal
	for slot := range paxos.Slot(3) {
		o.SendMessage(2, paxos.Propose{Slot: 1 + slot, Proposal: p}, nil)
	}
	o.ReleaseProposes(func(p paxos.Propose) bool { return p.Slot == 1 })
	require.Equal(t, []input{{from: 1, message: paxos.Propose{Slot: 2, Proposal: p}}}, network.drain(t, o))
	require.Empty(t, o.proposes)
}

// A versionNetwork reports one frame version for all peers.
type versionNetwork struct {
	Network
	version int
}

func (n versionNetwork) Understands(paxos.NodeID) int { return n.version }

func TestOnlyReachablePeersMayRunAnOlderBinary(t *testing.T) {
	for network, want := range map[Network]bool{
		struct{ Network }{}: true, versionNetwork{version: 0}: false, versionNetwork{version: 3}: true,
		&bulkTest{}: true, &bulkTest{down: true}: false,
	} {
		require.Equal(t, want, (&outbox.Outbox{network: network}).MayRunOlderBinary(2), "%#v", network)
	}
}
