package outbox

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"multipaxos/impl/internal/member/membertest"
	"multipaxos/impl/internal/member/peermsg"
	"multipaxos/impl/paxos"
	"multipaxos/impl/transport/chunked"
)

// Without a ping behind the original, a loss would cost two timeouts of the role.
func TestNextCopyPassesAfterALoss(t *testing.T) {
	offer := peermsg.SnapshotOffer{Offer: chunked.Offer{Welcome: paxos.Welcome{Slot: 1}}}
	for name, send := range map[string]func(*link){
		"promise": func(l *link) { l.SendMessage(2, paxos.Promise{}, nil); l.LeaveCommands(2, 1) },
		"offer":   func(l *link) { l.SendOffer(2, offer) },
		"accept":  func(l *link) { l.SendMessage(2, membertest.AcceptOfSize(1, 1), nil) },
	} {
		l := newLink(t)
		l.turn(membertest.AcceptOfSize(1, 1)) // a first Accept needs no ping of its own
		l.PingInFlight(2)
		l.pong()
		send(l)
		l.pong()
		send(l)
		send(l)
		require.Len(t, l.turn().data(), 1, name)
	}
}

func TestAcceptOfANewBallotIsNoCopy(t *testing.T) {
	l, accept := newLink(t), membertest.AcceptOfSize(1, 1)
	l.turn(accept)
	accept.BallotNum = paxos.Ballot{N: 2, Leader: 1}
	require.Len(t, l.turn(accept).data(), 1)
}

// Timeouts are suspended for as long as a request may be on the link.
func TestRequestIsReportedUntilItHasLeftTheLink(t *testing.T) {
	l := newLink(t)
	want := l.env.Now
	l.turn(paxos.Promise{}) // its ping is lost
	l.wait(time.Minute)
	sentAt, ok := l.RequestSentAt(2)
	require.True(t, ok)
	require.Equal(t, want, sentAt)
	require.False(t, l.DrainedAt(2).After(sentAt))

	l.pong()
	_, ok = l.RequestSentAt(2)
	require.False(t, ok)
	require.Equal(t, l.env.Now, l.DrainedAt(2))
	l.PingInFlight(2)
	require.Zero(t, l.turn(), "the link is idle")
}

func TestSilentPeerGetsBoundedDataAndResumesAfterLostPings(t *testing.T) {
	const size, fitting = 10_000, 20
	for name, send := range map[string]func(l *link, slot paxos.Slot){
		"the log": func(l *link, slot paxos.Slot) { l.SendMessage(2, membertest.AcceptOfSize(slot, size), nil) },
		"outputs": func(l *link, _ paxos.Slot) {
			if l.HasRoomForOutputs(2) {
				l.SendResponse(2, responseOfSize(size))
			}
		},
		"commands": func(l *link, _ paxos.Slot) {
			if l.HasRoomForCommands(2) {
				l.SendCommand(2, commandOfSize(size))
				l.LeaveCommands(2, size)
			}
		},
	} {
		l, slot := newLink(t), paxos.Slot(0)
		l.env.Limits.BacklogBytes, l.env.Limits.MaxWindow = fitting*size, 0
		sends := func() bool {
			slot++
			send(l, slot)
			return len(l.turn().bulk) > 0
		}
		fill := func() {
			require.True(t, sends(), name)
			for n := 0; sends(); n++ {
				require.Less(t, n, 2*fitting, name)
			}
		}
		fill()
		l.MarkDrained(2, l.env.Now.Add(-time.Second))
		require.False(t, sends(), "%s: that ping has left first", name)
		l.wait(time.Minute)
		l.turn() // all pings so far are lost
		l.wait(time.Minute)
		send(l, slot)
		l.pong()

		fill()
	}
}

// Each message is compared with the record, so its length must have a limit besides that in bytes.
func TestScatteredSlotsStopOnlyForAPeerThatAnswersNoPing(t *testing.T) {
	silent, healthy := newLink(t), newLink(t)
	for slot, isSent := paxos.Slot(1), true; isSent; slot += 2 {
		require.Less(t, slot, paxos.Slot(20_000))
		isSent = len(silent.turn(paxos.Decision{Slot: slot}).bulk) > 0
		sent := healthy.turn(paxos.Decision{Slot: slot})
		require.NotEmpty(t, sent.bulk)
		if sent.pinged {
			healthy.MarkDrained(2, healthy.env.Now)
		}
		healthy.wait(time.Millisecond)
	}
}
