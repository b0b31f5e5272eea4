package member

import (
	"strconv"
	"testing"
	"testing/synctest"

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

func TestOutputIsNotMistakenForPanic(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := newCluster(t, 3, func(o *Options) { o.Machine = func() paxos.StateMachine { return parrot{} } })
		c.joined()
		for _, m := range c.nodes {
			output, err := m.Invoke(await.Context(t), paxos.MachineFailed)
			require.NoError(t, err)
			require.Equal(t, paxos.MachineFailed, output)
		}
	})
}

type forkingText struct{ text string }

func (f *forkingText) Apply(string) string    { return "" }
func (f *forkingText) Snapshot() string       { return f.text }
func (f *forkingText) Restore(s string) error { f.text = s; return nil }
func (f *forkingText) Fork() func() string    { c := *f; return c.Snapshot }
