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
		"result":   func(c *core) { c.stepper.EndTurn(true) },
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				m := ledBy(t, 1, nil).nodes[1]
				require.NoError(t, m.inbox.post(action(func(c *core) {
					c.stepper.Rotate()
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
			c.stepper.Rotate()
			c.outbox.SendBulkNow(paxos.NodeID(2), peermsg.Ping{}.Append(peermsg.AppendHeader(nil)))
			c.stepper.Complete(func(err error) { synced <- err == nil && c.stepper.IsSynced() }, nil)
		})))
		require.True(t, <-synced)
		require.NoError(t, m.Err())
	})
}

// No bulk ping is answered here, so a Promise that the network had taken would count as in flight.
func TestPromiseThatTheNetworkHasRefusedIsSentAgain(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := newScript(t, nil)
		s.send(1, s.accept(0, 100_000))
		s.ballot.N++
		for _, refuses := range []bool{true, false} {
			before := countOf[paxos.Promise](s)
			s.set(s.cut, 1, refuses)
			s.repeat(1, 1, paxos.Prepare{BallotNum: s.ballot, Slot: s.slot})
			require.Greater(t, countOf[paxos.Promise](s), before)
		}
	})
}
