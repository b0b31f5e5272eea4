package member

import (
	"context"
	"slices"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"multipaxos/impl/internal/member/peermsg"
	"multipaxos/impl/paxos"
	"multipaxos/internal/testutil/await"
)

func TestLeadershipTransferUnderLoad(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := newCluster(t, 3, nil)
		c.joined()
		require.NoError(t, c.load(8, 5, func() {
			for i := range 6 {
				to := paxos.NodeID(1 + i%3)
				require.NoError(t, c.nodes[paxos.NodeID(1+i/2)].TransferLeadership(await.Context(t), to))
				c.await(to, "the lead", func(s Status) bool { return s.Leads })
			}
			require.NoError(t, c.nodes[3].TransferLeadership(await.Context(t), 0), "the quickest of the others")
			c.await(3, "the end of its lead", func(s Status) bool { return !s.Leads })
			require.NoError(t, c.nodes[3].TransferLeadership(await.Context(t), 0), "it does not lead")
			c.kill(3)
		}))
		require.EqualError(t, c.nodes[1].TransferLeadership(await.Context(t), 9),
			"no such member: N9 is not one of [N1 N2 N3]")
		c.startAll()
		c.finish()
	})
}

func TestLeadershipTransferErrors(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		alone := newCluster(t, 1, nil)
		alone.joined()
		require.NoError(t, alone.nodes[1].TransferLeadership(await.Context(t), 1))
		require.Equal(t, ErrNoSuccessor, alone.nodes[1].TransferLeadership(await.Context(t), 0))

		c := newCluster(t, 3, nil)
		c.joined()
		a := c.leader()
		c.kill(a%3 + 1)
		ctx, cancel := context.WithTimeout(t.Context(), 1)
		defer cancel()
		require.ErrorIs(t, c.nodes[a].TransferLeadership(ctx, a%3+1), context.DeadlineExceeded)
	})
}

func TestTransferSkipsAPeerThatHasJustStopped(t *testing.T) {
	for _, stopped := range []paxos.NodeID{2, 3} {
		synctest.Test(t, func(t *testing.T) {
			c := ledBy(t, 1, nil)
			c.kill(stopped)
			start := time.Now()
			require.NoError(t, c.nodes[1].TransferLeadership(await.Context(t), 0))
			require.Less(t, time.Since(start), DefaultLeaderTimeout)
			require.Equal(t, 5-stopped, c.leader())
			c.kill(1)
			require.ErrorIs(t, c.nodes[5-stopped].TransferLeadership(await.Context(t), 0), ErrNoSuccessor)
		})
	}
}

func TestTransferReplacesASuccessorThatLeaves(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := ledBy(t, 1, nil)
		var chosen atomic.Uint32
		c.setFilter(func(from, to paxos.NodeID, frame []byte) bool {
			parts, _ := peermsg.Decode(from, frame)
			asksToLead := slices.ContainsFunc(parts, func(p peermsg.Part) bool {
				return p.Message == peermsg.LeadRequest{Target: to}
			})
			return asksToLead && (chosen.CompareAndSwap(0, uint32(to)) || chosen.Load() == uint32(to))
		})

		done := make(chan error, 1)
		go func() { done <- c.nodes[1].TransferLeadership(await.Context(t), 0) }()
		c.await(1, "the choice of a successor", func(Status) bool { return chosen.Load() != 0 })
		require.NoError(t, c.nodes[1].Remove(await.Context(t), paxos.NodeID(chosen.Load())))
		require.NoError(t, <-done)
		require.False(t, c.nodes[1].Status().Leads)
	})
}

func TestTransferWaitsForALaggingTarget(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		release := make(chan struct{})
		c := ledBy(t, 1, withHook(func(self paxos.NodeID, method, _ string) error {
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
		require.NoError(t, c.nodes[1].TransferLeadership(await.Context(t), 3))
	})
}
