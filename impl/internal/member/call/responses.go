package call

import (
	"multipaxos/impl/internal/member/base"
)

// ResponseQueue holds responses to local clients until the writes they depend on are durable.
type ResponseQueue struct {
	deliver func(c *Call, r Response)
	queued  []queuedResponse
}

type queuedResponse struct {
	call     *Call
	response Response
}

// NewResponseQueue returns a queue that passes each response to deliver.
func NewResponseQueue(deliver func(*Call, Response)) *ResponseQueue {
	return &ResponseQueue{deliver: deliver}
}

// Add queues a response until Flush.
func (q *ResponseQueue) Add(c *Call, r Response) { q.queued = append(q.queued, queuedResponse{c, r}) }

// Len returns the number of queued responses.
func (q *ResponseQueue) Len() int { return len(q.queued) }

// SendNow responds without waiting for the disk. A call gets at most one response.
func (q *ResponseQueue) SendNow(c *Call, r Response) {
	if !c.responded && !c.Internal {
		c.responded = true
		q.deliver(c, r)
	}
}

// Flush sends the queued responses.
func (q *ResponseQueue) Flush() {
	for _, r := range q.queued {
		q.SendNow(r.call, r.response)
	}
	clear(q.queued)
	q.queued = q.queued[:0]
}

// FailAll replaces the queued results by an error, because their writes will never be synced.
func (q *ResponseQueue) FailAll(cause error) {
	for i := range q.queued {
		if r := &q.queued[i].response; r.Err == nil {
			*r = Response{Err: base.OutcomeUnknown(cause)}
		}
	}
	q.Flush()
}
