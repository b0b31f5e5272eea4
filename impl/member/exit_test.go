package member

import (
	"testing"
	"testing/synctest"

	"github.com/stretchr/testify/require"

	"multipaxos/impl/internal/member/call"
	"multipaxos/impl/internal/member/peermsg"
	"multipaxos/impl/paxos"
)

func TestOutputBeforeTheSyncStopsTheMember(t *testing.T) {
	client := &call.Call{Done: make(chan call.Response, 1)}
	for name, leak := range map[string]func(*core){
		"frame": func(c *core) {
			c.outbox.SendUrgent(2, peermsg.Ping{})
			c.outbox.Flush()
		},
		"response": func(c *core) { c.responses.SendNow(client, call.Response{}) },
		"result":   (*core).flushResponses,
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				m := ledBy(t, 1, nil).nodes[1]
				require.NoError(t, m.inbox.post(action(func(c *core) {
					c.gate.RequireSync()
					leak(c)
				})))
				<-m.Done()
				require.ErrorContains(t, m.Err(), "output would leave before the log is synced")
			})
		})
	}
	require.ErrorIs(t, (<-client.Done).Err, ErrUnknown)
}

func TestPingsAndResultsWaitForTheSync(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		m := ledBy(t, 1, nil).nodes[1]
		synced := make(chan bool, 1)
		require.NoError(t, m.inbox.post(action(func(c *core) {
			c.gate.RequireSync()
			c.outbox.SendBulkNow(paxos.NodeID(2), peermsg.Ping{}.Append(peermsg.AppendHeader(nil, peermsg.Version)))
			c.complete(func(err error) { synced <- err == nil && c.isSynced() }, nil)
		})))
		require.True(t, <-synced)
		require.NoError(t, m.Err())
	})
}
