package outbox

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"multipaxos/impl/internal/member/base"
	"multipaxos/impl/internal/member/membertest"
)

func TestLeftoversArePingedWhenTheirPeerReturns(t *testing.T) {
	o, _ := newTestOutbox()
	o.LeaveCommands(2, base.LargeMessage)
	require.True(t, o.HasRoomForCommands(2))
	o.LeaveCommands(2, 1)
	require.False(t, o.HasRoomForCommands(2))
	o.Flush() // this ping is lost

	o.env.Now = o.env.Now.Add(time.Minute)
	o.PingInFlight(2)
	require.True(t, o.peers[2].wantsPing, "otherwise commands wait for a ping when it leads again")
}

func TestLeftoversAreGoneBeforeTheRouteReturns(t *testing.T) {
	l := newLink(t)
	l.LeaveCommands(2, membertest.MaxCommand)
	require.True(t, l.turn().pinged)
	pingedAt := l.env.Now
	l.wait(time.Second)
	l.LeaveCommands(2, 0)
	l.MarkDrained(2, pingedAt)
	require.True(t, l.HasRoomForCommands(2))
}
