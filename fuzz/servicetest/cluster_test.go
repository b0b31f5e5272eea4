package servicetest

import (
	"context"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"

	"multipaxos/impl/member"
	"multipaxos/impl/paxos"
)

func withRegistry(o *member.Options) {
	o.Machine = func() paxos.StateMachine { return newRegistry("") }
}

func TestClusterUnderFaults(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := StartCluster(t, 3, withRegistry)
		read := func(id paxos.NodeID) string {
			ctx, cancel := context.WithTimeout(t.Context(), 30*time.Second)
			defer cancel()
			output, _ := c.Member(id).Read(ctx, "?a")
			return output
		}

		old := c.Leader()
		c.Isolate(old)
		require.NotEqual(t, old, c.Leader())
		_, err := c.Member(c.Leader()).Invoke(t.Context(), "take a 0")
		require.NoError(t, err)
		c.Restart(old)
		require.Empty(t, read(old), "it is still isolated")
		c.Heal()
		require.Equal(t, "&{1 10}", read(old))

		for _, id := range c.ids() {
			c.Stop(id)
			require.Empty(t, read(id))
		}
		require.Contains(t, failureOf(t, func(t testing.TB) { c.t = t; c.Leader() }), "no majority has a leader")
		c.t = t
		c.Restart(1)
		c.Restart(3)
		require.Equal(t, "&{1 10}", read(3))
		c.Isolate(1) // must not keep the test from ending
	})
}

func TestClusterTransfersSnapshots(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var machines [4]atomic.Int64
		c := StartCluster(t, 3, func(o *member.Options) {
			o.Machine = func() paxos.StateMachine {
				machines[o.Self].Add(1)
				return newTable(nil)
			}
		})
		leader := c.Leader()
		follower := leader%3 + 1
		c.Isolate(follower)
		before := machines[follower].Load()
		time.Sleep(time.Minute)
		for range 100 {
			_, err := c.Member(leader).Invoke(t.Context(), "a=1")
			require.NoError(t, err)
		}
		time.Sleep(time.Minute)
		c.Heal()
		require.NoError(t, c.Member(follower).Barrier(t.Context()))
		require.Greater(t, machines[follower].Load(), before)
	})
}

func TestClusterWithLearners(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := StartCluster(t, 3, func(o *member.Options) {
			withRegistry(o)
			o.InitialMembers, o.Learner = []paxos.NodeID{1}, o.Self > 1
		})
		c.Stop(2)
		c.Stop(3)
		require.EqualValues(t, 1, c.Leader())
	})
}

func TestClusterInRealTime(t *testing.T) {
	for _, size := range []int{1, 5} {
		output, err := StartCluster(t, size, withRegistry).Member(paxos.NodeID(size)).Invoke(t.Context(), "take a 0")
		require.NoError(t, err)
		require.Equal(t, "token 1", output)
	}
}

func TestBadCluster(t *testing.T) {
	for want, test := range map[string]func(testing.TB){
		"needs a size":      func(t testing.TB) { StartCluster(t, 0, withRegistry) },
		"N1 does not start": func(t testing.TB) { StartCluster(t, 3, func(*member.Options) {}) },
		"but not 2":         func(t testing.TB) { StartCluster(t, 1, withRegistry).Isolate(2) },
	} {
		require.Contains(t, failureOf(t, test), want)
	}
}
