package member

import (
	"context"
	"sync/atomic"
	"testing"
	"testing/synctest"

	"github.com/stretchr/testify/require"

	"multipaxos/impl/batch"
	"multipaxos/impl/internal/member/call"
	"multipaxos/impl/internal/member/peermsg"
	"multipaxos/impl/paxos"
	"multipaxos/internal/testutil/await"
)

// Other clients open so many sessions that the cluster evicts the member's own.
func TestCommandWaitsForANewSessionAfterEviction(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		m := newCluster(t, 1, nil).start(1)
		_, err := m.Invoke(await.Context(t), "anne")
		require.NoError(t, err)
		wait := make(chan call.Response, 1)
		inOneTurn := action(func(c *core) {
			for id := range uint64(2 * batch.MaxSessions) {
				c.router.Accept(2, &peermsg.Command{ID: id}, 1)
			}
			c.submitCommand(&call.Call{Command: batch.Command{Input: "ben"}, MemberSession: true, Done: wait})
		})
		require.NoError(t, m.inbox.post(inOneTurn))
		r := await.Receive(t, "a response", wait)
		m.wakeups.done()
		output, err := r.Result()
		require.NoError(t, err)
		require.Equal(t, "1", output, "of the only command of its line")
	})
}

// The client has no deadline, so only the member can end its wait.
func TestCommandWhoseFsyncFailsIsNeitherAppliedNorReported(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var applied atomic.Int64
		c := newCluster(t, 1, withHook(func(_ paxos.NodeID, method, _ string) error {
			if method == "Apply" {
				applied.Add(1)
			}
			return nil
		}))
		m := c.start(1)
		c.invoke(1, "anne")
		synctest.Wait()
		votes := m.durableVotes()

		c.disks[1].set(func() { c.disks[1].full = true })
		ended := inBackground(func() error { return errorOf(m.Invoke(context.Background(), "anne")) })
		err := await.Receive(t, "the call to return", ended)
		require.ErrorIs(t, err, ErrDisk)
		require.ErrorIs(t, err, ErrUnknown)
		require.ErrorIs(t, m.Err(), ErrDisk)
		require.EqualValues(t, 1, applied.Load())
		require.Equal(t, votes, m.durableVotes())
		require.False(t, m.Status().Leads)
	})
}
