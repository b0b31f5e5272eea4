package member

import (
	"log/slog"
	"math"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"multipaxos/impl/paxos"
)

// testContext returns a context for testing a component of N1 alone.
func testContext() *nodeContext {
	return &nodeContext{self: 1, log: slog.New(slog.DiscardHandler), scale: 1, now: time.Unix(1000, 0),
		limits: defaultLimits}
}

// recordingNetwork keeps the frames that it is given.
type recordingNetwork struct{ urgent, bulk [][]byte }

func (n *recordingNetwork) Send(_ paxos.Address, frame []byte, bulk bool) bool {
	if bulk {
		n.bulk = append(n.bulk, slices.Clone(frame))
	} else {
		n.urgent = append(n.urgent, slices.Clone(frame))
	}
	return true
}

func (n *recordingNetwork) Close() error                  { return nil }
func (n *recordingNetwork) Understands(paxos.Address) int { return currentFrameVersion }

// drain flushes o, and decodes all that it has sent since the last call.
func (n *recordingNetwork) drain(t *testing.T, o *outbox) (all []input) {
	o.flush()
	for _, frame := range append(n.urgent, n.bulk...) {
		inputs, err := decodeFrame(1, frame)
		require.NoError(t, err)
		all = append(all, inputs...)
	}
	*n = recordingNetwork{}
	return all
}

func newTestOutbox() (*outbox, *recordingNetwork) {
	n := &recordingNetwork{}
	return &outbox{nodeContext: testContext(), network: n, maxFrame: math.MaxInt, suppressed: func(paxos.Address) {}}, n
}

func acceptOfSize(slot paxos.Slot, size int) paxos.Accept {
	return paxos.Accept{Slot: slot,
		Proposal: paxos.Proposal{Caller: 1, ClientID: 1, Seq: 1, Input: strings.Repeat("x", size)}}
}

func TestHeartbeatDoesNotWaitBehindLargeMessages(t *testing.T) {
	o, network := newTestOutbox()
	slots := func(frames [][]byte) (slots []paxos.Slot) {
		require.Len(t, frames, 1)
		inputs, err := decodeFrame(1, frames[0])
		require.NoError(t, err)
		for _, in := range inputs {
			a, _ := in.message.(paxos.Accept)
			slots = append(slots, a.Slot)
		}
		return slots
	}
	for range 2 { // the second round reuses the buffers
		*network, o.now = recordingNetwork{}, o.now.Add(time.Hour)
		for _, m := range []paxos.Message{acceptOfSize(1, 2*largeMessage), paxos.Active{},
			acceptOfSize(2, largeMessage), acceptOfSize(3, 10)} {
			o.sendMessage(2, m, nil)
		}
		o.flush()
		require.Equal(t, []paxos.Slot{1, 2}, slots(network.bulk))
		require.Equal(t, []paxos.Slot{0, 3}, slots(network.urgent))
	}
}

func TestLargeMessageIsNotRepeatedWhileInFlight(t *testing.T) {
	o, network := newTestOutbox()
	send := func() int {
		o.sendMessage(2, acceptOfSize(1, largeMessage), nil)
		return len(network.drain(t, o))
	}
	require.Equal(t, 1, send())
	require.Zero(t, send())
	o.now = o.now.Add(o.transitTime(2 * largeMessage))
	require.Equal(t, 1, send())
	o.forgetInFlight(2)
	require.Equal(t, 1, send())
}

type disconnectedNetwork struct{ recordingNetwork }

func (*disconnectedNetwork) Send(paxos.Address, []byte, bool) bool { return false }

func TestDroppedFrameIsNotInFlight(t *testing.T) {
	o := &outbox{nodeContext: testContext(), network: &disconnectedNetwork{}, maxFrame: math.MaxInt}
	o.sendMessage(2, acceptOfSize(1, largeMessage), nil)
	require.True(t, o.hasInFlight(2))
	o.flush()
	require.False(t, o.hasInFlight(2))
}

func TestOldestMessagesAreAssumedToHaveArrived(t *testing.T) {
	for size, limit := range map[int]paxos.Slot{2 * dedupMessage: maxInFlightMessages, MaxCommand: 3} {
		o, network := newTestOutbox()
		for slot := range limit + 1 {
			o.sendMessage(2, acceptOfSize(1+slot, size), nil)
		}
		require.Len(t, network.drain(t, o), int(limit+1))
		o.now = o.now.Add(o.transitTime(size * 3 / 2)) // The second waits behind the first.
		for slot, want := range []int{0, 1} {
			o.sendMessage(2, acceptOfSize(paxos.Slot(2-slot), size), nil)
			require.Len(t, network.drain(t, o), want)
		}
	}
}

func TestOutboxReportsWhatIsQueuedUntilItIsFlushed(t *testing.T) {
	o, network := newTestOutbox()
	o.sendMessage(2, paxos.Active{}, nil)
	require.False(t, o.hasBulk() || o.hasDecision())
	o.sendMessage(2, acceptOfSize(1, largeMessage), nil)
	o.sendMessage(2, paxos.Decision{Slot: 1}, nil)
	require.True(t, o.hasBulk() && o.hasDecision())
	require.Len(t, network.drain(t, o), 3)
	require.False(t, o.hasBulk() || o.hasDecision())
}

func TestProposeIsDroppedIfItsSlotIsDecidedOrItsCommandIsInFlight(t *testing.T) {
	o, network := newTestOutbox()
	p := acceptOfSize(1, largeMessage).Proposal
	for slot := range paxos.Slot(3) {
		o.sendMessage(2, paxos.Propose{Slot: 1 + slot, Proposal: p}, nil)
	}
	o.releaseProposes(func(p paxos.Propose) bool { return p.Slot == 1 })
	require.Equal(t, []input{{from: 1, message: paxos.Propose{Slot: 2, Proposal: p}}}, network.drain(t, o))
	require.Empty(t, o.proposes)
}

// A versionNetwork reports one frame version for all peers.
type versionNetwork struct {
	Network
	version int
}

func (n versionNetwork) Understands(paxos.Address) int { return n.version }

func TestOnlyReachablePeersMayRunAnOlderBinary(t *testing.T) {
	for network, want := range map[Network]bool{
		struct{ Network }{}: true, versionNetwork{version: 0}: false, versionNetwork{version: 3}: true,
		&bulkTest{}: true, &bulkTest{down: true}: false,
	} {
		require.Equal(t, want, (&outbox{network: network}).mayRunOlderBinary(2), "%#v", network)
	}
}
