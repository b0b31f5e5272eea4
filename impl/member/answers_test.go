package member

import (
	"context"
	"testing"
	"testing/synctest"

	"github.com/stretchr/testify/require"

	"multipaxos/impl/batch"
	"multipaxos/internal/await"
)

// TestACallWaitsWhileItsSessionIsForgotten has a client call while others open so many sessions
// that the cluster forgets the member's own. The command is executed in the next session.
func TestACallWaitsWhileItsSessionIsForgotten(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		m := newCluster(t, 1, nil).start(1)
		_, err := m.Invoke(await.Answer(t), "anne")
		require.NoError(t, err)
		var inputs []input
		for range 2 * batch.MaxSessions {
			inputs = append(inputs, input{event: commandRequest{&call{done: make(chan response, 1)}}})
		}
		wait := make(chan response, 1)
		inputs = append(inputs, input{event: commandRequest{
			&call{command: batch.Command{Input: "ben"}, memberSession: true, done: wait}}})
		require.NoError(t, m.inbox.put(0, inputs...))
		r := await.Next(t, "an answer", wait)
		output, err := r.result()
		require.NoError(t, err)
		require.Equal(t, "1", output, "of the only command of its line")
	})
}

// TestEveryCallEndsWhenTheDiskFails has a client without a deadline wait for an answer that is
// ready, but depends on a vote which the disk does not take.
func TestEveryCallEndsWhenTheDiskFails(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := newCluster(t, 1, nil)
		m := c.start(1)
		_, err := m.Invoke(await.Answer(t), "anne")
		require.NoError(t, err)
		c.disks[1].set(func() { c.disks[1].full = true })
		ended := make(chan error, 1)
		go func() {
			_, err := m.Invoke(context.Background(), "anne")
			ended <- err
		}()
		err = await.Next(t, "the call to return", ended)
		require.ErrorIs(t, err, ErrDisk)
		require.ErrorIs(t, err, ErrUnknown)
	})
}
