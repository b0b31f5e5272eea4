package peermsg

import (
	"encoding/hex"
	"testing"

	"github.com/stretchr/testify/require"

	"multipaxos/impl/batch"
	"multipaxos/impl/paxos"
	"multipaxos/impl/transport/chunked"
)

// A sample is a message in the form that Decode returns, with its bytes in hexadecimal.
type sample struct {
	message Message
	golden  string
}

var (
	snapshotState = chunked.NewState(paxos.Welcome{Slot: 5, State: paxos.State{Machine: "a large text"}})
	snapshotWant  = chunked.Want{Name: snapshotState.Offer.Name()}
	frameState    = chunked.NewState(paxos.Welcome{State: paxos.State{Machine: "a frame"}})
	frameWant     = chunked.Want{Name: frameState.Offer.Name()}
	ballot        = paxos.Ballot{N: 4, Leader: 3}
)

func oneVote() (votes paxos.Slots[paxos.Vote]) {
	votes.Put(6, paxos.Vote{BallotNum: ballot})
	return votes
}

// samples has every type of Message. Members of different releases run in one cluster, so add
// samples, but never change these bytes.
var samples = []sample{
	{&Command{9, batch.Command{Session: 7, Seq: 6, Low: 5, Input: "anne"}}, "800907060504616e6e65"},
	{&Response{9, batch.Answer{Status: batch.Literal, Output: "1"}}, "8109040131"},
	{Deadline{9, 5}, "810006020905"},
	{Cancel{9}, "8100070109"},
	{VotesRequest{9, 7, 5}, "81000803090705"},
	{VotesReport{Number: 9, Nonce: 8, Slot: 5, Waits: true, Promised: ballot, Votes: oneVote()},
		"81000911090805010d040301060403000000000000"},
	{VotesSummary{Number: 9, Nonce: 8, Slot: 5, Waits: true, Promised: ballot, Votes: []VoteRange{{6, 7, ballot}}},
		"81000a0b0908050104030106070403"},
	{VoteDecided{5, ballot}, "88050403"},
	{LeadRequest{3}, "8503"},

	{SnapshotOffer{snapshotState.Offer}, "820f00000005000c9adaf9fd18"},
	{ChunkRequest{snapshotWant}, "83050c9adaf9fd0800"},
	{ChunkRequest{chunked.Want{Name: snapshotWant.Name, Offset: 2}}, "83050c9adaf9fd0802"},
	{Chunk{chunked.Piece{Want: snapshotWant, Text: "a large text"}}, "84050c9adaf9fd08000c61206c617267652074657874"},
	{ChunkRequest{chunked.Want{Name: snapshotWant.Name, Offset: 2, Length: 3}}, "83050c9adaf9fd3802"},
	{SnapshotPreparing{5}, "8100040105"},
	{ChunkInFlight{5}, "8100030105"},
	{SnapshotWithdrawn{5}, "8100050105"},
	{LogRequest{5}, "8305000000"},
	{LogRequest{0}, "8300000000"},

	{FrameOffer{frameState.Offer}, "820f000000000007f685b38611"},
	{FrameChunkRequest{frameWant}, "830007f685b3860100"},
	{FrameChunk{chunked.Piece{Want: frameWant, Text: "a frame"}}, "840007f685b38601000761206672616d65"},

	{Ping{9}, "8609"},
	{PongLatency{9, Latency{Fsync: 1, Commit: 2}}, "87090102"},
	{PongCondition{UrgentPing | 9, Condition{Disk: 8, Promised: ballot, CanLead: true}},
		"89898080808080808080010804030500"},
	{PongCondition{UrgentPing | 9, Condition{Quarantined: true, Recoverable: 6}}, "89898080808080808080010000000606"},
	{PongCondition{UrgentPing | 9, Condition{KnowsDeadlines: true}}, "89898080808080808080010000004400"},
	{PongCondition{UrgentPing | 9, Condition{Backlogged: true}}, "89898080808080808080010000000c00"},
	{PongCondition{UrgentPing | 9, Condition{BulkSilent: true}}, "89898080808080808080010000001400"},
	{PongCondition{UrgentPing | 9, Condition{Ahead: true}}, "89898080808080808080010000002400"},
	{PongHeld{9, nil}, "810002020900"},
	{PongHeld{9, IDRanges{3, 5, 700, 701}}, "8100020709040302b70501"},

	{&Greeting{Nonce: 1, Echo: 2, Disk: 3, Flags: Learner, LeaderTimeout: 5, Address: "a:1",
		Others: []AddressHint{{4, true, "b:2"}}}, "810001120101020303613a3101040103623a32050004"},
	{&Greeting{Others: []AddressHint{{Node: 63}}}, "8100010c0000000000013f0000000004"},
	{&Greeting{Flags: Bootstrapping}, "81000109020000000000000004"},
	{&Greeting{Flags: Restoring}, "81000109040000000000000004"},
	{&Greeting{Flags: Behind}, "81000109080000000000000004"},
	{&Greeting{Flags: Quarantined}, "81000109100000000000000004"},
	{&Greeting{Flags: Barred}, "81000109200000000000000004"},
	{&Greeting{Flags: Joining}, "81000109400000000000000004"},
	{&Greeting{LeaderTimeout: 5, Priority: 9}, "81000109000000000000050904"},
	{&Greeting{LeaderTimeout: 5, Priority: -1}, "8100011200000000000005ffffffffffffffffff0104"},
	{&Greeting{LeaderTimeout: 5, Hears: paxos.AddressesOf(2, 3)}, "8100010a0000000000000500040c"},

	{Stamp{StampEmpty, 7, 0}, "810000110107000000000000000000000000000000"},
	{Stamp{StampWithID, 7, 8}, "810000110207000000000000000800000000000000"},
	{Stamp{StampWithoutID, 7, 8}, "810000110307000000000000000800000000000000"},
}

// frame returns a frame whose only part is the sample's golden bytes.
func (s sample) frame(t *testing.T) []byte {
	frame, err := hex.AppendDecode(AppendHeader(nil), []byte(s.golden))
	require.NoError(t, err)
	return frame
}
