package peermsg

import (
	"fmt"

	"multipaxos/impl/paxos"
	"multipaxos/impl/wire"
)

// A restarted node fetches the votes of its peers; see package recovery.
type (
	// A VotesRequest asks for the receiver's votes from Slot on.
	VotesRequest struct {
		Number uint64 // differs between the sender's processes
		Disk   paxos.DiskID
		Slot   paxos.Slot // the sender's first unexecuted slot
	}

	// A VotesReport is the response to a VotesRequest.
	VotesReport struct {
		Number   uint64     // that of the request
		Nonce    uint64     // that of the sender's greetings
		Slot     paxos.Slot // the sender's first unexecuted slot
		Waits    bool       // the sender has restarted too, and is waiting for reports
		Promised paxos.Ballot
		Votes    paxos.Slots[paxos.Vote] // in the slots that neither node has executed
	}
)

func (VotesRequest) Kind() Kind { return "VotesRequest" }
func (VotesReport) Kind() Kind  { return "VotesReport" }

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
