package member

import (
	"testing"

	"github.com/stretchr/testify/require"

	"multipaxos/impl/paxos"
	"multipaxos/internal/member/base"
	"multipaxos/internal/member/call"
)

// Any other input wakes the event loop.
func TestInboxDefersCommandsThatCannotBeProposed(t *testing.T) {
	b := inbox{limit: defaultLimits.Queue, wake: make(chan struct{}, 1)}
	command := input{event: commandRequest{&call.Call{}}}
	woken := func() bool {
		defer func() { _, _ = b.takeAll(nil) }()
		select {
		case <-b.wake:
			return true
		default:
			return false
		}
	}
	put := func(i input) { require.NoError(t, b.put(0, i)) }

	put(command)
	require.True(t, woken(), "nothing is under way")
	b.deferCommands(true)
	put(command)
	require.False(t, woken())
	put(command)
	put(input{from: 2, message: paxos.Active{}})
	require.True(t, woken(), "a message came after the command")
	put(input{event: callCanceled{}})
	require.True(t, woken())
	put(command)
	b.deferCommands(false)
	require.True(t, woken(), "the command can be proposed now")
	b.deferCommands(false)
	require.False(t, woken(), "nothing waits")
}

func TestInboxLimitCountsOnlyQueuedFrames(t *testing.T) {
	b := inbox{limit: defaultLimits.Queue, wake: make(chan struct{}, 1)}
	for range 4 {
		for range 3 {
			require.NoError(t, b.put(base.MaxInboxBytes/2, input{from: 2, message: paxos.Stalled{}}))
		}
		items, err := b.takeAll(nil)
		require.NoError(t, err)
		require.Len(t, items, 2, "the third has no room")
	}
	require.NoError(t, b.put(2*base.MaxInboxBytes, input{from: 2, message: paxos.Stalled{}}))
	require.NoError(t, b.post(stateChecksum{}))
	items, err := b.takeAll(nil)
	require.NoError(t, err)
	require.Len(t, items, 2, "what this process says is never lost")
}
