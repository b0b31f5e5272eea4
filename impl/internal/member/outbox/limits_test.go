package outbox

import (
	"runtime"
	"testing"
	"unsafe"
	"weak"

	"github.com/stretchr/testify/require"

	"multipaxos/impl/internal/member/membertest"
	"multipaxos/impl/paxos"
)

func TestFrameMayHaveExactlyTheSizeOfTheLimit(t *testing.T) {
	l := newLink(t)
	overhead := len(testStamp.Append(frameOf(commandOfSize(testMaxFrame)))) - testMaxFrame
	for excess := range 2 {
		l.SendCommand(2, commandOfSize(testMaxFrame-overhead+excess))
		require.Equal(t, excess, l.turn().tooLarge)
	}
}

func TestOutputsThatFitOnTheLinkHoldNothingBack(t *testing.T) {
	for name, test := range map[string]struct{ count, size, limit int }{
		"many": {2500, 1100, 32 << 20},
		"tiny": {2500, 1, 10_000},
	} {
		l, response := newLink(t), responseOfSize(test.size)
		l.env.Limits.BacklogBytes, l.env.Limits.MaxWindow = test.limit, 0
		for range test.count {
			l.SendResponse(2, response)
		}
		l.turn()
		require.True(t, l.HasRoomForOutputs(2), name)
		require.Len(t, l.turn(membertest.AcceptOfSize(1, 1)).data(), 1, name)
	}
}

func TestProposalIsFreedOnceItHasLeft(t *testing.T) {
	l, p := newLink(t), membertest.AcceptOfSize(1, 1000).Proposal
	input := weak.Make(unsafe.StringData(p.Input))
	l.turn(paxos.Propose{Slot: 1, Proposal: p})
	runtime.GC()
	require.Nil(t, input.Value())
	runtime.KeepAlive(l)
}
