package member

import (
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"

	"multipaxos/impl/batch"
	"multipaxos/impl/paxos"
	"multipaxos/internal/testutil/await"
)

// With other initial members, the node would count other majorities.
func TestStartRejectsOtherInitialMembers(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := newCluster(t, 1, nil)
		c.joined()
		c.kill(1)
		c.first = []paxos.NodeID{1, 2}
		require.Error(t, errorOf(Start(c.optionsOf(1))))
	})
}

func TestInvalidArgumentsAreRefusedWithoutACluster(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		m, ctx := newCluster(t, 1, onlyJoin).start(1), await.Context(t)
		invalid := batch.Command{Session: 1, Seq: 1, Low: 5}
		require.Error(t, invalid.Validate())
		require.Equal(t, invalid.Validate(), errorOf(m.Execute(ctx, invalid)))
		require.ErrorIs(t, m.Bootstrap(ctx, 0), ErrNoMember)
	})
}

func TestBackupInTheOptionsMattersOnlyUntilTheClusterExists(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := newCluster(t, 2, func(o *Options) { o.RestoreFrom = strings.NewReader("anne 4\n") })
		require.ErrorContains(t, c.start(2).Bootstrap(await.Context(t)), "state of the backup")
		c.joined()
		require.ErrorIs(t, c.nodes[2].Bootstrap(await.Context(t)), ErrClusterExists)
	})
}

// The operator may list a node before removing it. Until then it serves as before.
func TestListingANodeAsRemovedDoesNotRemoveIt(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := ledBy(t, 1, nil)
		c.kill(2)
		c.options = func(o *Options) { o.Removed = []paxos.NodeID{3} }
		s := c.start(2).Status()
		require.EqualValues(t, 2, s.Self, "even before the first turn")
		time.Sleep(2 * time.Second)
		require.False(t, c.nodes[3].Status().Removed)
	})
}

// An application's own network needs no addresses.
func TestNodeThatListsOnlyItselfAsksTheInitialMembers(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := newCluster(t, 1, func(o *Options) { o.Members = map[paxos.NodeID]string{o.Self: "in memory"} })
		c.joined()
		c.addrs[2] = "in memory"
		c.joined()
	})
}

func TestEmptyNodeJoinsThroughAMemberThatItDoesNotList(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := ledBy(t, 1, nil)
		c.wipe(3)
		c.options = func(o *Options) { o.Members = map[paxos.NodeID]string{3: "in memory", 9: "gone"} }
		c.joined()
	})
}
