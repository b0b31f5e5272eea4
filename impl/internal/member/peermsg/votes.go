package peermsg

import (
	"fmt"

	"multipaxos/impl/paxos"
	"multipaxos/impl/wire"
)

// A restarted node cannot tell whether its data directory is an old copy, which has forgotten
// votes. So it fetches the votes of its peers with these messages before it joins a quorum; see
// package recovery. The method Append encodes a message at the end of a frame.
type (
	// A VotesRequest asks for the receiver's votes from Slot on.
	VotesRequest struct {
		Number uint64 // differs between the sender's processes
		Disk   paxos.DiskID
		Slot   paxos.Slot // the sender's first unexecuted slot
	}

	// A VotesReport is the response to a VotesRequest.
	VotesReport struct {
		Number   uint64     // the Number of the request
		Nonce    uint64     // the nonce of the sender's greetings, which changes when it restarts
		Slot     paxos.Slot // the sender's first unexecuted slot
		Waits    bool       // the sender has restarted too, and is waiting for reports
		Promised paxos.Ballot
		Votes    paxos.Slots[paxos.Vote] // in the slots that neither node has executed
	}

	// A VotesSummary travels ahead of a VotesReport, on the urgent connection. It has the same
	// fields, but only names the votes. Builds that lack this message skip it.
	VotesSummary struct {
		Number, Nonce uint64
		Slot          paxos.Slot
		Waits         bool
		Promised      paxos.Ballot
		Votes         []VoteRange
	}
)

// A VoteRange names votes of one ballot, in the slots from First to Last.
type VoteRange struct {
	First, Last paxos.Slot
	BallotNum   paxos.Ballot
}

// maxRanges keeps a summary so short that it delays no heartbeat.
const maxRanges = 100

// Summary returns the summary of a report. If the votes need too many ranges, the last range covers
// all the rest with their highest ballot. That can only make the receiver wait for the report.
func (m VotesReport) Summary() VotesSummary {
	var ranges []VoteRange
	for slot, vote := range m.Votes.All() {
		n := len(ranges)
		continues := n > 0 && ranges[n-1].Last+1 == slot && ranges[n-1].BallotNum == vote.BallotNum
		if !continues && n < maxRanges {
			ranges = append(ranges, VoteRange{slot, slot, vote.BallotNum})
			continue
		}
		last := &ranges[n-1]
		last.Last = slot
		if last.BallotNum.Less(vote.BallotNum) {
			last.BallotNum = vote.BallotNum
		}
	}
	return VotesSummary{m.Number, m.Nonce, m.Slot, m.Waits, m.Promised, ranges}
}

func (VotesRequest) Kind() Kind { return "VotesRequest" }
func (VotesReport) Kind() Kind  { return "VotesReport" }
func (VotesSummary) Kind() Kind { return "VotesSummary" }

func (m VotesRequest) Append(frame []byte) []byte {
	body := wire.AppendNumber(nil, m.Number)
	body = wire.AppendNumber(body, uint64(m.Disk))
	body = wire.AppendNumber(body, uint64(m.Slot))
	return appendExtension(frame, extensionVotesRequest, body)
}

// Append encodes the promise and the votes as a paxos.Promise.
func (m VotesReport) Append(frame []byte) []byte {
	body := wire.AppendNumber(nil, m.Number)
	body = wire.AppendNumber(body, m.Nonce)
	body = wire.AppendNumber(body, uint64(m.Slot))
	body = append(body, bitsIf(m.Waits, 1))
	body = wire.AppendMessage(body, paxos.Promise{BallotNum: m.Promised, AcceptedProposals: m.Votes})
	return appendExtension(frame, extensionVotesReport, body)
}

func (m VotesSummary) Append(frame []byte) []byte {
	body := wire.AppendNumber(nil, m.Number)
	body = wire.AppendNumber(body, m.Nonce)
	body = wire.AppendNumber(body, uint64(m.Slot))
	body = wire.AppendBallot(append(body, bitsIf(m.Waits, 1)), m.Promised)
	body = wire.AppendNumber(body, uint64(len(m.Votes)))
	for _, v := range m.Votes {
		body = wire.AppendNumber(wire.AppendNumber(body, uint64(v.First)), uint64(v.Last))
		body = wire.AppendBallot(body, v.BallotNum)
	}
	return appendExtension(frame, extensionVotesSummary, body)
}

func decodeVotesRequest(body string) (VotesRequest, error) {
	r := wire.NewReader([]byte(body))
	m := VotesRequest{Number: r.Number(), Disk: paxos.DiskID(r.Number()), Slot: paxos.Slot(r.Number())}
	return m, r.Err()
}

func decodeVotesReport(body string) (VotesReport, error) {
	r := wire.NewReader([]byte(body))
	m := VotesReport{Number: r.Number(), Nonce: r.Number(), Slot: paxos.Slot(r.Number()), Waits: r.Byte()&1 != 0}
	message := r.Message()
	promise, ok := message.(paxos.Promise)
	if !ok && r.Err() == nil {
		return m, fmt.Errorf("report of votes contains %v instead of a Promise", message)
	}
	m.Promised, m.Votes = promise.BallotNum, promise.AcceptedProposals
	return m, r.Err()
}

func decodeVotesSummary(body string) (VotesSummary, error) {
	r := wire.NewReader([]byte(body))
	m := VotesSummary{Number: r.Number(), Nonce: r.Number(), Slot: paxos.Slot(r.Number()), Waits: r.Byte()&1 != 0,
		Promised: r.Ballot()}
	for count := r.Number(); count > 0 && r.Err() == nil; count-- {
		m.Votes = append(m.Votes, VoteRange{paxos.Slot(r.Number()), paxos.Slot(r.Number()), r.Ballot()})
	}
	return m, r.Err()
}
