package member

import (
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"

	"multipaxos/impl/disk"
	"multipaxos/impl/internal/member/divergence"
	"multipaxos/impl/paxos"
	"multipaxos/internal/testutil/await"
	"multipaxos/internal/testutil/memnet"
)

// A quarantined member sends no snapshot, and does not lead. These tests check that its peers can
// still go on.

// An upperStore is to a store what an upperLedger is to a ledger.
type upperStore struct{ Store }

func (s upperStore) Apply(input string) string { return s.Store.Apply(strings.ToUpper(input)) }

func TestPeerCatchesUpFromTheLogOfAQuarantinedStore(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := newStoreCluster(t, 3, func(o *Options) {
			withShortLog(o)
			o.CompareEvery = time.Second
			if open := o.Store; o.Self == 2 {
				o.Store = func(dir string) (Store, error) {
					s, err := open(dir)
					return upperStore{s}, err
				}
			}
		})
		c.joined()
		time.Sleep(5 * time.Second) // until the states are confirmed
		c.invoke(1, "anne")
		c.awaitDiffer(2)

		stoppedAt := c.nodes[3].Status().Slot
		c.kill(3)
		c.truncateLogs()
		c.truncateLogs()
		require.Greater(t, c.nodes[2].Status().Checkpoint, stoppedAt+2)

		c.kill(1)
		c.start(3)
		require.Equal(t, "2", c.invoke(3, "anne"))
		require.True(t, c.nodes[2].Status().Quarantined)
	})
}

func TestNodeJoinsThroughAQuarantinedContact(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c, hosts := hostedCluster{t, memnet.New(), t.TempDir()}, map[paxos.NodeID]int{1: 1, 2: 2, 3: 3}
		options := func(o *Options) {
			withDivergentN2(o)
			o.files = new(disk.Memory)
		}
		n1, n2, n3 := c.start(1, hosts, options), c.start(2, hosts, options), c.start(3, hosts, options)
		require.NoError(t, n1.Bootstrap(await.Context(t)))
		c.awaitVotes(n1, n2, n3)
		time.Sleep(5 * time.Second) // until the states are confirmed
		_, err := n1.Invoke(await.Context(t), "anne")
		require.NoError(t, err)
		await.Until(t, "the quarantine", func() bool { return n2.Status().Quarantined })

		c.awaitVotes(c.start(4, map[paxos.NodeID]int{2: 2, 4: 4}, options))
	})
}

// A gatedForker finishes no checksum until its gate is closed.
type gatedForker struct {
	paxos.StateMachine
	gate <-chan struct{}
}

func (m *gatedForker) Fork() func() string {
	snapshot := m.Snapshot()
	return func() string {
		<-m.gate
		return snapshot
	}
}

// The newcomer cannot lead until its vote has taken effect, so only the quarantined member can
// decide the slots before that.
func TestQuarantinedSoleMemberLeadsUntilANewcomerVotes(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := newCluster(t, 1, func(o *Options) { o.Learner = o.Self == 2 })
		c.joined()
		c.addrs[2] = "in memory 2"
		c.start(2)
		c.invoke(2, "anne")
		time.Sleep(5 * time.Second) // until the states are confirmed

		c.kill(1)
		_, err := c.disks[1].Memory.Create(divergence.QuarantineStateFile) // an empty one is a quarantine
		require.NoError(t, err)
		gate := make(chan struct{})
		defer close(gate)
		c.options = func(o *Options) {
			o.Machine = func() paxos.StateMachine { return &gatedForker{newLedger(), gate} }
		}
		c.start(1)

		require.NoError(t, c.nodes[2].Promote(await.Context(t)))
		require.Equal(t, "2", c.invoke(2, "anne"))
		require.True(t, c.nodes[1].Status().Quarantined)
	})
}
