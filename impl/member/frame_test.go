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
)

func frameOf(part []byte) []byte { return append(wire.AppendNumber(nil, currentFrameVersion), part...) }

func TestEventsRoundTripAndTruncatedOnesAreRejected(t *testing.T) {
	s := transfer.NewState(paxos.Welcome{Slot: 5, State: paxos.State{Machine: "a large text"}})
	want := transfer.Want{Name: s.Offer.Name()}
	forwarded := &call{from: 2, id: 9, command: batch.Command{Session: 7, Seq: 6, Low: 5, Input: "anne"}}
	answer := batch.Answer{Status: batch.Literal, Output: "1"}
	ballot, latency := paxos.Ballot{N: 4, Leader: 3}, writeLatency{fsync: 1, commit: 2}
	able, quarantined := condition{disk: 8, promised: ballot, canLead: true}, condition{quarantined: true, recoverable: 6}
	hello := &greeting{nonce: 1, echo: 2, disk: 3, flags: greetsAsLearner, leaderTimeout: 5, address: "a:1",
		others: []addressHint{{4, true, "b:2"}}}
	for _, test := range []struct {
		event event
		part  []byte
	}{
		{commandRequest{forwarded}, appendCommand(nil, forwarded)},
		{commandResponse{9, answer}, appendResponse(nil, 9, answer)},
		{snapshotOffer{s.Offer}, appendSnapshotOffer(nil, &s.Offer)},
		{chunkRequest{want}, appendChunkRequest(nil, want)},
		{chunkResponse{transfer.Piece{Want: want, Text: "a large text"}}, appendChunkResponse(nil, s, want)},
		{leadRequest{3}, appendLeadRequest(nil, 3)},
		{ping{9}, appendPing(nil, 9)},
		{pong{number: 9, latency: latency}, appendLatency(nil, 9, latency)},
		{pong{number: urgentPing | 9, condition: &able}, appendCondition(nil, urgentPing|9, able)},
		{pong{number: urgentPing | 9, condition: &quarantined}, appendCondition(nil, urgentPing|9, quarantined)},
		{pong{number: 9, held: idRanges{}}, appendHeld(nil, 9, nil)},
		{pong{number: 9, held: idRanges{3, 5, 700, 701}}, appendHeld(nil, 9, idRanges{3, 5, 700, 701})},
		{hello, appendGreeting(nil, hello)},
		{voteDecided{voteID{5, ballot}}, appendVoteDecided(nil, voteID{5, ballot})},
	} {
		frame := frameOf(test.part)
		inputs, err := decodeFrame(2, frame)
		require.NoError(t, err)
		require.Equal(t, []input{{from: 2, event: test.event}}, inputs)
		for n := 2; n < len(frame); n++ {
			_, err := decodeFrame(2, frame[:n])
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
			{[]byte{currentFrameVersion + 1}, "unsupported frame version"},
			{frameOf(appendCommand(nil, &call{command: batch.Command{Session: 1, Seq: 1, Low: 2}})), "frame rejected"},
			{frameOf(wire.AppendMessage([]byte{tagSnapshotOffer}, paxos.Stalled{})), "Stalled instead of a Welcome"},
			{frameOf(wire.AppendMessage(nil, paxos.Accept{})), "message rejected"},
			{frameOf(appendSnapshotOffer(nil, &empty)), "has 0 bytes"},
			{frameOf(appendSnapshotOffer(nil, &s.Offer)), ""}, // valid, so that chunks are expected
			{frameOf(short), "got 3 bytes, want 4"},
			{frameOf(corrupt), "snapshot of slot 1000 is corrupt"},
		} {
			before := len(log.String())
			c.receive[1](2, test.frame)
			synctest.Wait()
			require.Contains(t, log.String()[before:], test.want)
		}
		before := len(log.String())
		c.receive[1](2, []byte{currentFrameVersion + 1})
		synctest.Wait()
		require.Empty(t, log.String()[before:], "a warning is not repeated within a minute")
		require.Equal(t, "1", c.invoke(1, "anne"))
		c.finish()
	})
}
