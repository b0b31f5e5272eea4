package member

import (
	"log/slog"
	"testing"
	"testing/synctest"

	"github.com/stretchr/testify/require"

	"multipaxos/impl/batch"
	"multipaxos/impl/internal/member/membertest"
	"multipaxos/impl/internal/member/peermsg"
	"multipaxos/impl/paxos"
	"multipaxos/impl/transport/chunked"
	"multipaxos/impl/wire"
)

func frameOf(part []byte) []byte { return append(peermsg.AppendHeader(nil), part...) }

// stamp returns a stamp that every member of the cluster admits.
func (c *cluster) stamp() peermsg.Stamp {
	o := Options{Cluster: "test", InitialMembers: c.first}
	return peermsg.Stamp{State: peermsg.StampWithoutID, Config: o.config().ID}
}

func (c *cluster) frameOf(part []byte) []byte { return c.stamp().Append(frameOf(part)) }

func TestInvalidFramesAreLoggedAndIgnored(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var log shared
		c := ledBy(t, 1, func(o *Options) { o.Log = slog.New(slog.NewTextHandler(&log, nil)) })
		s := chunked.NewState(paxos.Welcome{Slot: 1000, State: paxos.State{Machine: "text",
			Voters: c.nodes[1].Status().Voters}})
		empty, whole := s.Offer, membertest.FirstWant(s.Offer)
		empty.Size = 0
		short := peermsg.Chunk{Piece: chunked.Piece{Want: whole, Text: "tex"}}.Append(nil)
		corrupt := peermsg.Chunk{Piece: chunked.Piece{Want: whole, Text: "test"}}.Append(nil)
		offer := peermsg.SnapshotOffer{Offer: s.Offer}.Append(nil)
		invalid := peermsg.Command{Command: batch.Command{Session: 1, Seq: 1, Low: 2}}
		for _, test := range []struct {
			frame []byte
			want  string
		}{
			{[]byte{peermsg.Version + 1}, "unsupported frame version"},
			{c.frameOf(invalid.Append(nil)), "frame rejected"},
			{c.frameOf(wire.AppendMessage([]byte{offer[0]}, paxos.Stalled{})), "Stalled instead of a Welcome"},
			{c.frameOf(wire.AppendMessage(nil, paxos.Accept{})), "message rejected"},
			{c.frameOf(peermsg.SnapshotOffer{Offer: empty}.Append(nil)), "size of 0 bytes"},
			{c.frameOf(offer), ""}, // valid, so that chunks are expected
			{c.frameOf(short), "got 3 bytes, want 4"},
			{c.frameOf(corrupt), "snapshot of slot 1000 is corrupt"},
		} {
			before := len(log.String())
			c.receive[1](2, test.frame)
			synctest.Wait()
			require.Contains(t, log.String()[before:], test.want)
		}
		before := len(log.String())
		c.receive[1](2, []byte{peermsg.Version + 1})
		synctest.Wait()
		require.Empty(t, log.String()[before:], "a warning is not repeated within a minute")
		require.Equal(t, "1", c.invoke(1, "anne"))
		c.finish()
	})
}
