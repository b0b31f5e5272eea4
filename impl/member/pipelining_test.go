package member

import (
	"slices"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"

	"multipaxos/impl/disk"
	"multipaxos/impl/internal/member/base"
	"multipaxos/impl/paxos"
)

// With a fast network and disk, small commands wait for the batch in flight, but full batches do not.
func TestOnlyFullBatchesArePipelined(t *testing.T) {
	for _, test := range []struct{ size, clients, inFlight int }{
		{100, 64, 1},
		{base.LargeMessage / 4, 1 + 3*4, 1 + 3},
		{base.LargeMessage, 3, 3},
		{base.DefaultLimits.MinWindow / 4, 8, 4}, // the others wait for admission
	} {
		synctest.Test(t, func(t *testing.T) {
			c := newCluster(t, 3, func(o *Options) { o.files = new(disk.Memory) })
			c.joined()
			leader := c.nodes[c.leader()]
			_, err := leader.Invoke(t.Context(), "open the session")
			require.NoError(t, err)
			time.Sleep(2 * time.Second) // until the members have stopped proposing commands of their own
			before := leader.Status()
			c.set(c.cut, before.Self, true)
			var clients sync.WaitGroup
			for range test.clients {
				time.Sleep(time.Microsecond)
				clients.Go(func() { _, _ = leader.Invoke(t.Context(), strings.Repeat("x", test.size)) })
			}
			time.Sleep(DefaultLeaderTimeout / 2) // commands alone do not wake the event loop now
			require.EqualValues(t, test.inFlight, leader.Status().Proposals-before.Proposals, "%+v", test)
			c.kill(before.Self)
			clients.Wait()
		})
	}
}

// A leader holds a Decision back until its client has had the chance to send the next command.
func TestHeldDecisionIsSent(t *testing.T) {
	for _, closed := range []bool{false, true} {
		synctest.Test(t, func(t *testing.T) {
			c := newCluster(t, 3, nil)
			c.joined()
			time.Sleep(time.Second)
			leader := c.nodes[c.leader()]
			_, err := leader.Invoke(t.Context(), "x")
			require.NoError(t, err)
			if closed {
				require.NoError(t, leader.Close())
			}
			synctest.Wait() // no time passes
			var slots []paxos.Slot
			for _, m := range c.nodes {
				slots = append(slots, m.Status().Slot)
			}
			require.Equal(t, slices.Repeat([]paxos.Slot{leader.Status().Slot}, 3), slots, "closed: %v", closed)
		})
	}
}
