package member

import (
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"

	"multipaxos/impl/batch"
	"multipaxos/impl/paxos"
	"multipaxos/internal/testutil/await"
)

// In a healthy cluster, a call waits only for disks and links, however long the timeouts are.
func TestCallsWaitForNoTimer(t *testing.T) {
	for _, size := range []int{1, 3} {
		synctest.Test(t, func(t *testing.T) {
			c := newCluster(t, size, func(o *Options) { o.LeaderTimeout = 20 * time.Second })
			c.startAll()
			time.Sleep(3 * time.Minute)
			start := time.Now()
			for _, a := range c.first {
				require.NoError(t, c.nodes[a].TransferLeadership(await.Context(t), a))
				require.True(t, c.nodes[a].Status().Leads)
				require.NoError(t, c.load(3, 3, nil))
				c.invoke(a, "anne")
				time.Sleep(10 * time.Millisecond)
				for _, m := range c.nodes {
					require.Equal(t, c.nodes[a].Status().Slot, m.Status().Slot)
				}
			}
			if size == 1 {
				c.kill(1)
				c.start(1)
				c.invoke(1, "anne")
			}
			require.Less(t, time.Since(start), time.Second)
		})
	}
}

func TestQuarantinedLeaderIsSucceededWithoutATimeout(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c, _ := flakyCluster(t, func(*Options) {})
		go c.nodes[1].Invoke(t.Context(), "flaky")
		c.await(2, "the quarantine", func(s Status) bool { return s.Quarantined })
		start := time.Now()
		require.NotEqualValues(t, 2, c.leader())
		require.Less(t, time.Since(start), DefaultLeaderTimeout/2)
	})
}

// A member that catches up syncs all the time, and cannot start a job meanwhile.
func TestStateMachineStaysBusyDuringSlowFsyncs(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const commands, cost, fsync = 200, 5 * time.Millisecond, 40 * time.Millisecond
		s := newScript(t, withCallCost(cost))
		command, _ := s.forward("anne")
		s.disks[2].slow.Store(int64(fsync))
		var decisions []any
		for i := range uint64(commands) {
			command.Command.Seq++
			decisions = append(decisions, paxos.Decision{Slot: s.slot + paxos.Slot(i), Proposal: paxos.Proposal{
				Caller: 1, ClientID: 7, Seq: 1 + i, Input: batch.Encode([]batch.Command{command.Command})}})
		}
		start := time.Now()
		s.send(1, decisions...)
		s.await(2, "the commands", func(status Status) bool { return status.Slot >= s.slot+commands })
		require.Less(t, time.Since(start), commands*cost*5/2)
	})
}
