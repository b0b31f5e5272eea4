package router

import (
	"slices"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"multipaxos/impl/internal/member/call"
	"multipaxos/impl/internal/member/peermsg"
)

// Without the report, the leader serves the command after its caller has given up.
func TestLeaderLearnsTheDeadlineOfACommandThatWaits(t *testing.T) {
	const timeout = 10 * time.Second
	r := newRouterTest(2, 5)
	r.Submit(&call.Call{MemberSession: true, Deadline: r.env.Now.Add(timeout)})
	require.Len(t, r.forward(t), 1)
	reports := func() bool {
		r.AdmitWaiting()
		return slices.ContainsFunc(r.sent(t), func(m peermsg.Message) bool {
			_, ok := m.(peermsg.Deadline)
			return ok
		})
	}
	require.False(t, reports())
	r.env.Now = r.env.Now.Add(timeout / 2)
	require.True(t, reports())
}
