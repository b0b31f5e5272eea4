package member

import (
	"context"
	"testing"
	"testing/synctest"

	"github.com/stretchr/testify/require"

	"multipaxos/impl/batch"
	"multipaxos/internal/member/call"
	"multipaxos/internal/testutil/await"
)

// Other clients open so many sessions that the cluster evicts the member's own.
func TestCommandWaitsForANewSessionAfterEviction(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		m := newCluster(t, 1, nil).start(1)
		_, err := m.Invoke(await.Context(t), "anne")
		require.NoError(t, err)
		var inputs []input
		for range 2 * batch.MaxSessions {
			inputs = append(inputs, input{event: commandRequest{&call.Call{Internal: true}}})
		}
		wait := make(chan call.Response, 1)
		inputs = append(inputs, input{event: commandRequest{
			&call.Call{Command: batch.Command{Input: "ben"}, MemberSession: true, Done: wait}}})
		inOneTurn := action(func(c *core) { c.handleInputs(inputs) })
		require.NoError(t, m.inbox.post(inOneTurn))
		r := await.Receive(t, "a response", wait)
		m.wakeups.done()
		output, err := r.Result()
		require.NoError(t, err)
		require.Equal(t, "1", output, "of the only command of its line")
	})
}

// The client has no deadline, so only the member can end its wait.
func TestFailedFsyncFailsPendingCalls(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := newCluster(t, 1, nil)
		m := c.start(1)
		_, err := m.Invoke(await.Context(t), "anne")
		require.NoError(t, err)
		c.disks[1].set(func() { c.disks[1].full = true })
		ended := make(chan error, 1)
		go func() {
			_, err := m.Invoke(context.Background(), "anne")
			ended <- err
		}()
		err = await.Receive(t, "the call to return", ended)
		require.ErrorIs(t, err, ErrDisk)
		require.ErrorIs(t, err, ErrUnknown)
	})
}
