package router

import (
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"multipaxos/impl/batch"
	"multipaxos/impl/internal/member/base"
	"multipaxos/impl/internal/member/peermsg"
)

func (r *routerTest) sent(t *testing.T) (messages []peermsg.Message) {
	for _, part := range r.network.Drain(t, r.outbox) {
		messages = append(messages, part.Message)
	}
	return messages
}

func TestLeaderDropsACanceledCommandUnlessItIsProposed(t *testing.T) {
	r := newRouterTest(1, 5)
	r.Accept(2, &peermsg.Command{ID: 7}, 1)
	require.Len(t, r.batch(), 1)
	r.Accept(2, &peermsg.Command{ID: 8}, 1)
	r.Accept(3, &peermsg.Command{ID: 8, Command: batch.Command{Input: "wanted"}}, 1)

	for _, id := range []uint64{7, 8, 8, 9} {
		r.HandleCancel(2, peermsg.Cancel{ID: id})
	}
	withdrawn := &peermsg.Response{ID: 8, Answer: batch.Answer{Status: batch.Withdrawn}}
	require.Equal(t, []peermsg.Message{withdrawn}, r.sent(t))
	require.Equal(t, []batch.Command{{Input: "wanted"}}, r.batch())
}

func TestDroppedCommandIsNoProgressAndKeepsTheSession(t *testing.T) {
	r := newRouterTest(2, 5)
	c := r.invoke("x")
	r.forward(t)
	r.Cancel(c)
	require.Equal(t, []peermsg.Message{peermsg.Cancel{ID: c.ID}}, r.sent(t))

	r.HandleResponse(&peermsg.Response{ID: c.ID, Answer: batch.Answer{Status: batch.Withdrawn}})
	require.Empty(t, r.Calls())
	require.Zero(t, r.Stats().Completed)
	require.False(t, r.own.sessionTaken)
}

func TestRelayPassesOnDeadlinesAndCancellations(t *testing.T) {
	r := newRouterTest(2, 5)
	r.Accept(3, &peermsg.Command{ID: 7}, 2)
	r.forward(t)
	r.HandleDeadline(3, peermsg.Deadline{ID: 7, Remaining: time.Second})
	r.HandleCancel(3, peermsg.Cancel{ID: 7})

	id := r.Calls()[0].ID
	want := []peermsg.Message{peermsg.Deadline{ID: id, Remaining: time.Second}, peermsg.Cancel{ID: id}}
	require.Equal(t, want, r.sent(t))
}

func TestUnsentOutputsHoldBackOnlyTheirPeerUntilItIsGone(t *testing.T) {
	r := newRouterTest(1, 5)
	r.env.Limits.BacklogBytes, r.env.Limits.MaxWindow = 1000, 0
	r.Accept(2, &peermsg.Command{ID: 7}, 1)
	r.Accept(2, &peermsg.Command{ID: 8}, 1)
	proposed := r.TakeBatch(nil, base.LargeMessage)
	r.Accept(2, &peermsg.Command{ID: 9}, 1)
	r.invoke("own")
	for _, c := range proposed {
		r.Complete(c, batch.Answer{Output: strings.Repeat("y", 1000)})
	}
	require.Equal(t, peermsg.IDRanges{8, 10}, r.HeldFor(2))
	require.Len(t, r.batch(), 1)

	r.AdmitWaiting() // the peer has never answered a ping
	require.Equal(t, peermsg.IDRanges{9, 10}, r.HeldFor(2))
	require.Len(t, r.batch(), 1)
}
