package member

import (
	"testing"

	"github.com/stretchr/testify/require"

	"multipaxos/impl/internal/member/base"
	"multipaxos/impl/internal/member/call"
	"multipaxos/impl/internal/member/peermsg"
	"multipaxos/impl/paxos"
)

// Any other input wakes the event loop.
func TestInboxDefersCommandsThatCannotBeProposed(t *testing.T) {
	b := inbox{limit: base.DefaultLimits.Queue, wake: make(chan struct{}, 1)}
	woken := func() bool {
		defer func() { _, _ = b.takeAll(nil) }()
		select {
		case <-b.wake:
			return true
		default:
			return false
		}
	}
	putCommand := func() { require.NoError(t, b.postCall(&call.Call{})) }

	putCommand()
	require.True(t, woken(), "nothing is under way")
	b.deferCommands(true)
	putCommand()
	require.False(t, woken())
	putCommand()
	require.NoError(t, b.putFrame(0, []peermsg.Part{{From: 2, Paxos: paxos.Active{}}}))
	require.True(t, woken(), "a message came after the command")
	require.NoError(t, b.post(callCanceled{}))
	require.True(t, woken())
	require.NoError(t, b.postCall(&call.Call{Query: true}))
	require.True(t, woken(), "a query needs no proposal")
	require.NoError(t, b.postRequest(action(nil)))
	require.True(t, woken(), "nor does an administrative request")
	putCommand()
	b.deferCommands(true)
	require.False(t, woken(), "the command still cannot be proposed")
	putCommand()
	b.deferCommands(false)
	require.True(t, woken(), "the command can be proposed now")
	b.deferCommands(false)
	require.False(t, woken(), "nothing waits")
}

func TestInboxLimitCountsOnlyQueuedFrames(t *testing.T) {
	b := inbox{limit: base.DefaultLimits.Queue, wake: make(chan struct{}, 1)}
	frame := []peermsg.Part{{From: 2, Paxos: paxos.Stalled{}}}
	for range 4 {
		for _, want := range []error{nil, nil, errInboxFull} {
			require.Equal(t, want, b.putFrame(base.MaxInboxBytes/2, frame))
		}
		items, err := b.takeAll(nil)
		require.NoError(t, err)
		require.Len(t, items, 2, "the third has no room")
	}
	require.NoError(t, b.putFrame(2*base.MaxInboxBytes, frame))
	require.NoError(t, b.post(taskFinished(func() {})))
	items, err := b.takeAll(nil)
	require.NoError(t, err)
	require.Len(t, items, 2, "what this process says is never lost")

	b.close(ErrDisk)
	require.ErrorIs(t, b.putFrame(1, frame), ErrDisk, "a member that has failed keeps no frames")
}
