package member

import (
	"context"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"multipaxos/impl/paxos"
	"multipaxos/internal/await"
)

func TestLeadershipTransferUnderLoad(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := newCluster(t, 3, nil)
		c.joined()
		require.NoError(t, c.load(8, 5, func() {
			for i := range 6 {
				to := paxos.Address(1 + i%3)
				require.NoError(t, c.nodes[paxos.Address(1+i/2)].TransferLeadership(await.Answer(t), to))
				c.await(to, "the lead", func(s Status) bool { return s.Leads })
			}
			require.NoError(t, c.nodes[3].TransferLeadership(await.Answer(t), 0), "the quickest of the others")
			c.await(3, "the end of its lead", func(s Status) bool { return !s.Leads })
			require.NoError(t, c.nodes[3].TransferLeadership(await.Answer(t), 0), "it does not lead")
			c.kill(3)
		}))
		require.EqualError(t, c.nodes[1].TransferLeadership(await.Answer(t), 9),
			"no such member: N9 is not one of [N1 N2 N3]")
		c.startAll()
		c.finish()
	})
}

func TestLeadershipTransferErrors(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		alone := newCluster(t, 1, nil)
		alone.joined()
		require.NoError(t, alone.nodes[1].TransferLeadership(await.Answer(t), 1))
		require.Equal(t, ErrNoSuccessor, alone.nodes[1].TransferLeadership(await.Answer(t), 0))

		c := newCluster(t, 3, nil)
		c.older.Store(1)
		c.joined()
		a := c.leader()
		require.EqualError(t, c.nodes[a].TransferLeadership(await.Answer(t), a%3+1),
			ErrNoSuccessor.Error()+": "+(a%3+1).String()+" is not connected, or runs an older binary")
		require.NoError(t, c.load(8, 5, nil))

		c.older.Store(0)
		c.kill(a%3 + 1)
		ctx, cancel := context.WithTimeout(t.Context(), 1)
		defer cancel()
		require.ErrorIs(t, c.nodes[a].TransferLeadership(ctx, a%3+1), context.DeadlineExceeded)
	})
}

func TestTransferSkipsAPeerThatHasJustStopped(t *testing.T) {
	for _, stopped := range []paxos.Address{2, 3} {
		synctest.Test(t, func(t *testing.T) {
			c := ledBy(t, 1, nil)
			c.kill(stopped)
			start := time.Now()
			require.NoError(t, c.nodes[1].TransferLeadership(await.Answer(t), 0))
			require.Less(t, time.Since(start), DefaultLeaderTimeout)
			require.Equal(t, 5-stopped, c.leader())
			c.kill(1)
			require.ErrorIs(t, c.nodes[5-stopped].TransferLeadership(await.Answer(t), 0), ErrNoSuccessor)
		})
	}
}

func TestTransferWaitsForALaggingTarget(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		release := make(chan struct{})
		c := ledBy(t, 1, withHook(func(self paxos.Address, method, _ string) error {
			if self == 3 && method == "Apply" {
				<-release
			}
			return nil
		}))
		c.invoke(1, "anne")
		time.Sleep(time.Second)
		ballot := c.nodes[1].Status().Ballot
		for _, m := range c.nodes {
			ctx, cancel := context.WithTimeout(t.Context(), 3*time.Second)
			assert.ErrorContains(t, m.TransferLeadership(ctx, 3), "N3 is catching up")
			cancel()
		}
		assert.Equal(t, ballot, c.nodes[3].Status().Ballot, "N3 has not campaigned")
		close(release)
		require.NoError(t, c.nodes[1].TransferLeadership(await.Answer(t), 3))
	})
}
