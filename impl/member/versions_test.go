package member

import (
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"multipaxos/impl/batch"
	"multipaxos/impl/internal/member/peermsg"
	"multipaxos/impl/paxos"
	"multipaxos/internal/testutil/await"
)

// growing is a ledger with versions, which encode commands in different ways.
type growing struct {
	ledger
	version, highest uint64
}

func (g *growing) Versions() (lowest, highest uint64) { return 1, g.highest }
func (g *growing) Begin(version uint64)               { g.version = version }
func (g *growing) Apply(input string) string {
	return g.ledger.Apply(strings.Repeat("v", int(g.version)) + input)
}

// TestStateMachineUpgrade restarts the members one by one with a new binary, and then activates its
// version under load.
func TestStateMachineUpgrade(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		highest := map[paxos.NodeID]uint64{1: 1, 2: 1, 3: 1}
		c := newCluster(t, 3, func(o *Options) {
			highest := highest[o.Self]
			o.Machine = func() paxos.StateMachine { return &growing{ledger{}, 0, highest} }
		})
		c.joined()
		invoke := func() {
			for i := range 6 {
				_, err := c.any(i).Invoke(await.Context(t), "anne")
				require.NoError(t, err)
			}
		}
		restart := func(a paxos.NodeID, knows uint64) {
			c.kill(a)
			highest[a] = knows
			c.start(a)
		}
		for a := range paxos.NodeID(3) {
			invoke()
			_, err := c.nodes[1].Upgrade(await.Context(t))
			require.ErrorIs(t, err, ErrNoUpgrade)
			require.ErrorContains(t, err, "version 1 is active, and they support ")
			require.ErrorContains(t, err, "N3 up to 1")
			restart(a+1, 3)
		}
		version, err := c.nodes[2].Upgrade(await.Context(t))
		require.NoError(t, err)
		require.Equal(t, uint64(3), version, "the highest that all know")
		invoke()
		restart(1, 4) // from a log with both versions
		invoke()
		c.await(3, "version 3", func(s Status) bool { return s.Version == 3 })

		c.kill(1)
		highest[1] = 2
		m, err := Start(c.optionsOf(1))
		if err == nil { // the disk has an earlier state, and the log that leads to version 3
			await.Receive(t, "the member to end", m.Done())
			assert.Contains(t, m.Status().Error,
				"state machine version 3 is not supported: this binary supports versions 1 to 2")
			require.NoError(t, m.Close())
		} else {
			assert.ErrorContains(t, err, "version 3 is not supported")
		}
		highest[1] = 3
		c.start(1)
		state := c.finish()
		assert.Contains(t, state, "vanne")
		assert.Contains(t, state, "vvvanne")
		assert.NotContains(t, state, "vvvvanne")
	})
}

// TestMemberStopsAtUnsupportedVersion activates a version that one member's binary does not
// support.
func TestMemberStopsAtUnsupportedVersion(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		highest := map[paxos.NodeID]uint64{1: 2, 2: 2, 3: 1}
		c := newCluster(t, 3, func(o *Options) {
			small(o)
			highest := highest[o.Self]
			o.Machine = func() paxos.StateMachine { return &growing{ledger{}, 0, highest} }
		})
		c.joined()
		c.invoke(1, "anne") // elects a leader
		// A forwarded entry bypasses the poll of the members, as if N3 were rolled back after it.
		for _, m := range c.nodes {
			require.NoError(t, m.inbox.post(action(func(m *core) {
				m.router.Accept(1+m.env.Self%3, &peermsg.Command{Command: batch.Upgrade(2)}, m.leader.Confirmed())
			})))
		}
		for range 20 {
			c.invoke(1, "anne")
		}
		await.Receive(t, "N3 to end", c.nodes[3].Done())
		assert.Contains(t, c.nodes[3].Status().Error,
			"state machine version 2 is not supported: this binary supports versions 1 to 1")
		c.kill(3)
		highest[3] = 2
		c.start(3)
		c.finish()
	})
}

// retired has dropped version 1.
type retired struct{ growing }

func (*retired) Versions() (lowest, highest uint64) { return 2, 2 }

func TestUpgradeForcesCheckpoint(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		machine := func() paxos.StateMachine { return &growing{ledger{}, 0, 2} }
		c := newCluster(t, 3, func(o *Options) { o.Machine = machine })
		c.joined()
		time.Sleep(time.Minute) // for the checkpoints of the last change of voters
		_, err := c.nodes[1].Upgrade(await.Context(t))
		require.NoError(t, err)
		machine = func() paxos.StateMachine { return &retired{growing{ledger: ledger{}}} }
		c.kill(1)
		c.start(1)
		time.Sleep(time.Second)
		c.kill(2)
		c.start(2)
		c.wipe(3)
		c.start(3)
		c.await(3, "a vote for the new data directory", func(s Status) bool { return s.Votes })
	})
}

func TestStatusListsTheMembersForWhichAnUpgradeWaits(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := ledBy(t, 1, nil)
		c.kill(2)
		m := c.nodes[1]
		go m.Upgrade(t.Context())
		time.Sleep(time.Second)
		require.Equal(t, []paxos.NodeID{2}, m.Status().Unversioned)
	})
}
