package journal

import (
	"time"

	"multipaxos/impl/wire"
)

// This file records the calls of a node's clients, and the responses that they got. A replay of
// the node needs neither. A checker derives from them the history that the clients have seen.

// Call is a client's command or query, as the node received it.
type Call struct {
	Number    uint64 // Number counts the calls in a journal, from 1.
	RequestID uint64 // RequestID is the ID under which the node forwards a command; 0 for a query.
	Query     bool
	Input     string
}

// Response is the result that the node returned for a call. A call that failed has none.
type Response struct {
	Number       uint64 // Number is that of the Call.
	Session, Seq uint64 // Session and Seq identify a command, as in package batch.
	Status       uint8  // Status is a batch.Status.
	Output       string
}

// Called records a call, and returns the number that it assigns to it. That is 0 if nothing is
// recorded.
func (r *Recorder) Called(at time.Time, c Call) (number uint64) {
	if !r.beginRecord(called, at) {
		return 0
	}
	r.calls++
	r.block = wire.AppendNumber(wire.AppendNumber(r.block, r.calls), c.RequestID)
	r.block = wire.AppendText(append(r.block, flagIf(c.Query, 1)), c.Input)
	r.finishRecord()
	return r.calls
}

// Responded records a response as it is sent. It is written with the next Flush, so a crash may
// leave a call without its response, but never records a response that was not sent.
func (r *Recorder) Responded(at time.Time, response Response) {
	if response.Number != 0 && r.beginRecord(responded, at) {
		for _, n := range [...]uint64{response.Number, response.Session, response.Seq} {
			r.block = wire.AppendNumber(r.block, n)
		}
		r.block = wire.AppendText(append(r.block, response.Status), response.Output)
		r.finishRecord()
	}
}

// IncludeCalls makes Next also return the records of calls and responses, which it skips otherwise.
func (r *Reader) IncludeCalls() { r.includeCalls = true }

// IsCall reports whether the record is a call or a response, rather than an input of the roles.
func (record *Record) IsCall() bool { return record.Call != nil || record.Response != nil }
