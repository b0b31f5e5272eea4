package call

import (
	"strings"
	"sync/atomic"
	"time"

	"multipaxos/impl/batch"
	"multipaxos/impl/internal/member/base"
	"multipaxos/impl/paxos"
)

// A Call is a command or query that awaits its response. It is a record that travels with the
// request: the client's goroutine fills it in, and from then on only the event loop uses its
// fields. Done is reused, so a second response would reach another call.
type Call struct {
	Stage     Stage
	Command   batch.Command // for a query, only Input is set
	ID        uint64        // request ID, assigned by the member that the client called
	Relays    *Call         // the forwarded command that this one passes on, or nil
	RelayedAs uint64        // the ID of the command that passes this one on, or 0
	From      paxos.NodeID  // the follower that forwarded the command, or 0 for a local client

	Internal      bool          // issued by the member itself; nobody awaits the response
	MemberSession bool          // uses the member's session, and joins it when first sent
	Query         bool          // read-only
	Barrier       bool          // a query that only waits until the state is recent enough
	MaxStaleness  time.Duration // how old a state the query accepts
	LastRead      uint64        // the latest quorum read that began before the query arrived

	Deadline        time.Time // zero unless the caller has stated one
	DueAt           time.Time // when the leader expects the caller to give up; zero until that is reported
	ArrivedAt       time.Time // when the event loop took it
	ResponsesBefore uint64    // how many responses its admission queue had seen by then
	AdmittedAt      time.Time // when the command was queued for the leader, or the query went to the applier
	ForwardedAt     time.Time // when it became Sent; zero once it is queued again
	Credit          int       // the bytes that it counts for in the admission.Window, or 0
	Track           Track
	SharesOutput    bool // its output is a small substring of the output of its whole batch

	Done       chan Response // buffered, so that the event loop never blocks on a client
	RecordedAs uint64        // its number in the journal, or 0
	Abandoned  bool          // its caller has given up; a command stays Sent until it is answered or due again
	responded  bool          // Done may already belong to another call
	settled    atomic.Bool
}

// A Stage is how far a call has come. A call can end at any stage.
//
//	a client's command:  New → Waiting → Admitted → Queued ⇄ Sent → Ended
//	a peer's command:    New → Queued ⇄ Sent → Ended, or New → Relayed → Ended
//	a query:             New → Reading → Waiting ⇄ Admitted → Ended
//
// A command skips Waiting and Admitted if there is capacity. A query skips Reading if it accepts
// the local state.
type Stage uint8

const (
	New      Stage = iota // no component has taken the call
	Reading               // the query waits for a quorum read
	Waiting               // the call waits for capacity, in an admission.Queue
	Admitted              // the call has left that queue; a query is with the applier
	Queued                // the command is in a Table, and has yet to be proposed or forwarded
	Sent                  // the command is proposed or forwarded; if it is lost, it is Queued again
	Relayed               // the peer's command is in a Table, and another Call passes it on
	Ended                 // the call has been completed, failed or dropped
)

// IsPending reports whether a component has taken the call, and the call has not ended.
func (c *Call) IsPending() bool { return c.Stage != New && c.Stage != Ended }

// A Track is the reason for a command's place in the leader's queue. A batch has commands of one
// track, so the time of its Apply tells what those cost.
type Track uint8

const (
	InOrder Track = iota
	Urgent        // its deadline is near
	Express       // it overtakes the backlog of another member
	NumTracks
)

// Size returns the bytes that a call counts for in a queue.
func (c *Call) Size() int { return len(c.Command.Input) }

// Settle reports whether the caller is the first to end the client's wait: either the event loop,
// which must then send a response, or the client, which gives up.
func (c *Call) Settle() bool { return c.settled.CompareAndSwap(false, true) }

// A Response is the outcome of a call.
type Response struct {
	Answer   batch.Answer
	Err      error
	IsShared bool // see Call.SharesOutput
}

// Result converts r to the results of Member.Invoke.
func (r *Response) Result() (output string, err error) {
	switch {
	case r.Err != nil:
		return "", r.Err
	case r.Answer.Status == batch.Forgotten:
		return "", base.OutcomeUnknown(base.ErrForgotten)
	case r.Answer.Status == batch.Withdrawn:
		return "", base.OutcomeUnknown(base.ErrWithdrawn)
	case r.Answer.Status == batch.KeyReused:
		return "", base.ErrKeyReused
	case r.Answer.Status != batch.Literal && r.Answer.Output == paxos.MachineFailed:
		return "", base.OutcomeUnknown(base.ErrPanicked)
	case r.IsShared:
		// A caller that kept the substring would keep the batch. The event loop has no time to copy it.
		return strings.Clone(r.Answer.Output), nil
	}
	return r.Answer.Output, nil
}

// IDBase returns where the IDs of a data directory's commands, reads and pings start. A new
// directory counts its log segments from the beginning again, so it needs a range of its own. Disk
// IDs are random; the multiplier also separates the simulator's consecutive ones, and the shift
// leaves room to count.
func IDBase(disk paxos.DiskID) uint64 { return uint64(disk) * 0x9e3779b97f4a7c15 >> 2 }
