package member

import (
	"log/slog"
	"testing"
	"testing/synctest"

	"github.com/stretchr/testify/require"

	"multipaxos/impl/batch"
	"multipaxos/impl/paxos"
	"multipaxos/impl/transfer"
	"multipaxos/impl/wire"
	"multipaxos/internal/member/call"
	"multipaxos/internal/member/peermsg"
)

func frameOf(part []byte) []byte { return append(wire.AppendNumber(nil, peermsg.Version), part...) }

func TestEventsRoundTripAndTruncatedOnesAreRejected(t *testing.T) {
	s := transfer.NewState(paxos.Welcome{Slot: 5, State: paxos.State{Machine: "a large text"}})
	want := transfer.Want{Name: s.Offer.Name()}
	forwarded := &call.Call{From: 2, ID: 9, Command: batch.Command{Session: 7, Seq: 6, Low: 5, Input: "anne"}}
	answer := batch.Answer{Status: batch.Literal, Output: "1"}
	ballot, latency := paxos.Ballot{N: 4, Leader: 3}, peermsg.Latency{Fsync: 1, Commit: 2}
	able, quarantined := peermsg.Condition{Disk: 8, Promised: ballot, CanLead: true}, peermsg.Condition{Quarantined: true, Recoverable: 6}
	hello := &peermsg.Greeting{Nonce: 1, Echo: 2, Disk: 3, Flags: peermsg.Learner, LeaderTimeout: 5, Address: "a:1",
		Others: []peermsg.AddressHint{{4, true, "b:2"}}}
	for _, test := range []struct {
		event event
		part  []byte
	}{
		{commandRequest{forwarded}, peermsg.AppendCommand(nil, forwarded)},
		{peermsg.Response{9, answer}, peermsg.AppendResponse(nil, 9, answer)},
		{peermsg.SnapshotOffer{s.Offer}, peermsg.AppendSnapshotOffer(nil, &s.Offer)},
		{peermsg.ChunkRequest{want}, peermsg.AppendChunkRequest(nil, want)},
		{peermsg.ChunkResponse{transfer.Piece{Want: want, Text: "a large text"}}, peermsg.AppendChunkResponse(nil, s, want)},
		{peermsg.LeadRequest{3}, peermsg.AppendLeadRequest(nil, 3)},
		{peermsg.Ping{9}, peermsg.AppendPing(nil, 9)},
		{peermsg.Pong{number: 9, latency: latency}, peermsg.AppendLatency(nil, 9, latency)},
		{peermsg.Pong{number: peermsg.UrgentPing | 9, condition: &able}, peermsg.AppendCondition(nil, peermsg.UrgentPing|9, able)},
		{peermsg.Pong{number: peermsg.UrgentPing | 9, condition: &quarantined}, peermsg.AppendCondition(nil, peermsg.UrgentPing|9, quarantined)},
		{peermsg.Pong{number: 9, held: peermsg.IDRanges{}}, peermsg.AppendHeld(nil, 9, nil)},
		{peermsg.Pong{number: 9, held: peermsg.IDRanges{3, 5, 700, 701}}, peermsg.AppendHeld(nil, 9, peermsg.IDRanges{3, 5, 700, 701})},
		{hello, peermsg.AppendGreeting(nil, hello)},
		{peermsg.VoteDecided{peermsg.VoteDecided{5, ballot}}, peermsg.AppendVoteDecided(nil, peermsg.VoteDecided{5, ballot})},
	} {
		frame := frameOf(test.part)
		inputs, err := peermsg.Decode(2, frame)
		require.NoError(t, err)
		require.Equal(t, []input{{from: 2, event: test.event}}, inputs)
		for n := 2; n < len(frame); n++ {
			_, err := peermsg.Decode(2, frame[:n])
			require.Error(t, err)
		}
	}
}

func TestInvalidFramesAreLoggedAndIgnored(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var log shared
		c := ledBy(t, 1, func(o *Options) { o.Log = slog.New(slog.NewTextHandler(&log, nil)) })
		s := transfer.NewState(paxos.Welcome{Slot: 1000, State: paxos.State{Machine: "text",
			Voters: c.nodes[1].Status().Voters}})
		empty, whole := s.Offer, transfer.Want{Name: s.Offer.Name()}
		empty.Size = 0
		short := wire.AppendText(appendChunkID([]byte{tagChunkResponse}, whole), "tex")
		corrupt := wire.AppendText(appendChunkID([]byte{tagChunkResponse}, whole), "test")
		for _, test := range []struct {
			frame []byte
			want  string
		}{
			{[]byte{peermsg.Version + 1}, "unsupported frame version"},
			{frameOf(peermsg.AppendCommand(nil, &call.Call{Command: batch.Command{Session: 1, Seq: 1, Low: 2}})), "frame rejected"},
			{frameOf(wire.AppendMessage([]byte{tagSnapshotOffer}, paxos.Stalled{})), "Stalled instead of a Welcome"},
			{frameOf(wire.AppendMessage(nil, paxos.Accept{})), "message rejected"},
			{frameOf(peermsg.AppendSnapshotOffer(nil, &empty)), "has 0 bytes"},
			{frameOf(peermsg.AppendSnapshotOffer(nil, &s.Offer)), ""}, // valid, so that chunks are expected
			{frameOf(short), "got 3 bytes, want 4"},
			{frameOf(corrupt), "snapshot of slot 1000 is corrupt"},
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
