package member

import (
	"strconv"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"

	"multipaxos/impl/batch"
	"multipaxos/impl/paxos"
	"multipaxos/internal/testutil/await"
)

func TestClientsCannotSubmitControlEntries(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := newCluster(t, 3, nil)
		c.joined()
		for _, m := range c.nodes {
			for _, command := range []batch.Command{batch.Upgrade(2), batch.UpgradeSessions(1), batch.Mark("compare"),
				batch.OpenMemberSession(), {Session: 1 << 62, Seq: 1, Low: 1}} {
				_, err := m.Execute(await.Context(t), command)
				require.Equal(t, ErrReservedSession, err)
			}
			_, err := m.Invoke(await.Context(t), batch.OpenMemberSession().Input)
			require.NoError(t, err, "no input is reserved")
		}
	})
}

func openSession(t *testing.T, m *Member) uint64 {
	t.Helper()
	output, err := m.Execute(await.Context(t), batch.Command{})
	require.NoError(t, err)
	session, err := strconv.ParseUint(output, 10, 64)
	require.NoError(t, err)
	return session
}

func TestKeyBelongsToOneClusterAndOneInput(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		// These clusters would issue the same IDs if IDs depended only on the log.
		seen := map[uint64]bool{}
		foreign := batch.Command{Seq: 1, Low: 1, Input: "anne"}
		for _, backup := range []string{"", "", "anne 5\n", "anne 5\n"} {
			m := newCluster(t, 1, func(o *Options) { o.Restore = backup }).start(1)
			for range 5 {
				foreign.Session = openSession(t, m)
				require.False(t, seen[foreign.Session])
				seen[foreign.Session] = true
			}
		}

		c := newCluster(t, 3, nil)
		c.joined()
		command := batch.Command{Session: openSession(t, c.nodes[1]), Seq: 1, Low: 1, Input: "anne"}
		for _, m := range c.nodes {
			output, err := m.Execute(await.Context(t), command)
			require.NoError(t, err)
			require.Equal(t, "1", output)
			_, err = m.Execute(await.Context(t), batch.Command{Session: command.Session, Seq: 1, Low: 1, Input: "ben"})
			require.Equal(t, ErrKeyReused, err)
			_, err = m.Execute(await.Context(t), foreign)
			require.ErrorIs(t, err, ErrForgotten)
		}
	})
}

// mirror returns its input.
type mirror struct{ ledger }

func (*mirror) Apply(input string) string { return input }

func TestOutputIsNotMistakenForPanic(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := newCluster(t, 3, func(o *Options) { o.Machine = func() paxos.StateMachine { return &mirror{} } })
		c.joined()
		for _, m := range c.nodes {
			output, err := m.Invoke(await.Context(t), paxos.MachineFailed)
			require.NoError(t, err)
			require.Equal(t, paxos.MachineFailed, output)
		}
	})
}

// legacyCluster returns a cluster, not yet started, that release 2 has set out to bootstrap.
func legacyCluster(t *testing.T, size int, options func(*Options)) *cluster {
	c := newCluster(t, size, options)
	name, data := LastRelease(c.optionsOf(1), 7)
	f, err := c.disks[1].Memory.Create(name)
	require.NoError(t, err)
	_, err = f.Write(data)
	require.NoError(t, err)
	return c
}

func TestSessionProtocolStartsOnceAllMembersRun(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := legacyCluster(t, 3, nil)
		c.start(1)
		c.start(2)
		command := batch.Command{Session: openSession(t, c.nodes[2]), Seq: 1, Low: 1, Input: "anne"}
		require.Less(t, command.Session, uint64(10))
		_, err := c.nodes[2].Execute(await.Context(t), command)
		require.NoError(t, err)
		time.Sleep(time.Minute)
		require.Equal(t, 1, c.nodes[1].Status().SessionProtocol, "N3 may have an old binary")

		c.joined()
		for a := range c.nodes {
			c.await(a, "session protocol 2", func(s Status) bool { return s.SessionProtocol == 2 })
		}
		output, err := c.nodes[3].Execute(await.Context(t), command)
		require.NoError(t, err)
		require.Equal(t, "1", output, "an open session survives")

		time.Sleep(time.Second)
		for a, m := range c.nodes {
			for session := range uint64(4) { // the members' former sessions
				_, _ = m.Execute(await.Context(t), batch.Command{Session: 1 + session, Seq: 1 << 63, Low: 1 << 63})
			}
			_, err := m.Invoke(await.Context(t), "ben")
			require.NoError(t, err, a)
		}
	})
}

func TestMemberLeavesSessionThatClientHasUsed(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := legacyCluster(t, 3, nil)
		m := c.start(1)
		c.start(2)
		_, err := m.Invoke(await.Context(t), "anne")
		require.NoError(t, err)
		for session := range openSession(t, m) {
			_, _ = m.Execute(await.Context(t), batch.Command{Session: 1 + session, Seq: 1 << 63, Low: 1 << 63})
		}
		_, err = m.Invoke(await.Context(t), "anne")
		require.ErrorIs(t, err, ErrWithdrawn)
		_, err = m.Invoke(await.Context(t), "anne")
		require.NoError(t, err)
	})
}

// TestBootstrapOnFullDisk has no room for the snapshot of the initial state.
func TestBootstrapOnFullDisk(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := newCluster(t, 3, func(o *Options) {
			o.Machine = func() paxos.StateMachine { return &forkingText{strings.Repeat("x", 2<<20)} }
		})
		m := c.start(1)
		c.disks[1].set(func() { c.disks[1].full = true })
		c.start(2)
		await.Receive(t, "N1 to stop", m.Done())
		require.Contains(t, m.Status().Error, "no space left on device")
		require.False(t, c.nodes[2].Status().Joined)
	})
}

type forkingText struct{ text string }

func (f *forkingText) Apply(string) string    { return "" }
func (f *forkingText) Snapshot() string       { return f.text }
func (f *forkingText) Restore(s string) error { f.text = s; return nil }
func (f *forkingText) Fork() func() string    { c := *f; return c.Snapshot }
