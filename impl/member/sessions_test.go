package member

import (
	"testing"
	"testing/synctest"

	"github.com/stretchr/testify/require"

	"multipaxos/impl/batch"
	"multipaxos/internal/await"
)

func TestClientsCannotSubmitControlEntries(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := newCluster(t, 3, nil)
		c.joined()
		for _, m := range c.nodes {
			for _, command := range []batch.Command{batch.Upgrade(2), batch.UpgradeSessions(1), batch.Mark("compare"),
				batch.OpenMemberSession(), {Session: 1 << 62, Seq: 1, Low: 1}} {
				_, err := m.Execute(await.Answer(t), command)
				require.Equal(t, ErrReservedSession, err)
			}
			_, err := m.Invoke(await.Answer(t), batch.OpenMemberSession().Input)
			require.NoError(t, err, "no input is reserved")
		}
	})
}
