package outbox

import (
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"multipaxos/impl/batch"
	"multipaxos/impl/internal/member/base"
	"multipaxos/impl/internal/member/membertest"
	"multipaxos/impl/internal/member/peermsg"
	"multipaxos/impl/paxos"
)

const testMaxFrame = 256 << 10

var testStamp = peermsg.Stamp{State: peermsg.StampWithID, Value: 77}

// A link is an Outbox together with its network to N2. It checks each frame as that peer would.
type link struct {
	*Outbox
	t   *testing.T
	env *base.Env

	refusals int  // how many of the next frames the network refuses
	unsynced bool // no frame may leave
	traffic
}

// traffic is what has left an Outbox.
type traffic struct {
	urgent   []peermsg.Part
	bulk     [][]peermsg.Part // by frame, without the pings
	pinged   bool
	tooLarge int // the frames above the limit
}

func (t traffic) data() []peermsg.Part { return slices.Concat(t.bulk...) }

func newLink(t *testing.T) *link {
	l := &link{t: t, env: membertest.Env()}
	l.Outbox = New(l.env, Config{Network: l, MaxFrame: testMaxFrame, PingNumber: membertest.PingNumber,
		MaySend:   func() bool { return !l.unsynced },
		Oversized: func(paxos.NodeID, []byte) { l.tooLarge++ }})
	l.SetStamp(testStamp)
	return l
}

func (l *link) Send(_ paxos.NodeID, frame []byte, bulk bool) bool {
	if l.refusals > 0 {
		l.refusals--
		return false
	}
	parts, err := peermsg.Decode(1, slices.Clone(frame))
	if err != nil || frame[0] != peermsg.Version || len(frame) > testMaxFrame || parts[0].Stamp != testStamp {
		l.t.Fatalf("the peer rejects the frame %.20x of %d bytes: %v", frame, len(frame), err)
	}
	switch _, isPing := parts[0].Message.(peermsg.Ping); {
	case !bulk:
		l.urgent = append(l.urgent, parts...)
	case isPing:
		l.pinged = true
	default:
		l.bulk = append(l.bulk, parts)
	}
	return true
}

func (l *link) wait(d time.Duration) { l.env.Now = l.env.Now.Add(d) }

// turn ends a turn with some messages, and returns all that has left since the last one.
func (l *link) turn(messages ...paxos.Message) (sent traffic) {
	for _, m := range messages {
		l.SendMessage(2, m, nil)
	}
	l.ReleaseProposes(func(paxos.Propose) bool { return false })
	l.Flush()
	sent, l.traffic = l.traffic, traffic{}
	return sent
}

// pong ends a turn, requires that it has sent a ping, and responds to that.
func (l *link) pong() {
	l.t.Helper()
	require.True(l.t, l.turn().pinged, "without a ping, the wait never ends")
	l.MarkDrained(2, l.env.Now)
	l.wait(time.Minute)
}

func frameOf(m peermsg.Message) []byte {
	return m.Append(peermsg.AppendHeader(nil))
}

func commandOfSize(size int) peermsg.Command {
	return peermsg.Command{ID: 1, Command: batch.Command{Session: 1, Seq: 1, Low: 1, Input: strings.Repeat("x", size)}}
}

func responseOfSize(size int) peermsg.Response {
	return peermsg.Response{ID: 1, Answer: batch.Answer{Output: strings.Repeat("x", size)}}
}
