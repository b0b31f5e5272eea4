// Package asynclog keeps a slow log destination, such as a pipe that nobody reads, from stalling a
// server, and a repeated warning from flooding it.
package asynclog

import (
	"context"
	"log/slog"
	"sync"
	"time"
)

// A Queue writes log records on a goroutine, which runs only while there are any. The caller waits
// for it briefly, and not at all while it is behind. Records beyond maxQueuedRecords are dropped
// and counted. The zero value is ready for use.
type Queue struct {
	mu      sync.Mutex
	records []queuedRecord
	dropped int
	drained chan struct{} // closed when the goroutine exits; nil while there is none
	behind  bool          // a caller has given up waiting for the goroutine
}

type queuedRecord struct {
	handler slog.Handler
	record  slog.Record
}

const (
	maxQueuedRecords = 1000
	callerWait       = 10 * time.Millisecond
	flushTimeout     = time.Second
)

// Wrap returns a logger that writes to log through the queue.
func (q *Queue) Wrap(log *slog.Logger) *slog.Logger {
	return slog.New(queuedHandler{log.Handler(), q})
}

func (q *Queue) add(h slog.Handler, r slog.Record) {
	q.mu.Lock()
	if len(q.records) < maxQueuedRecords {
		q.records = append(q.records, queuedRecord{h, r.Clone()})
	} else {
		q.dropped++
	}
	if q.drained == nil {
		q.drained = make(chan struct{})
		go q.drain()
	}
	behind := q.behind
	q.mu.Unlock()
	if !behind {
		q.wait(callerWait)
	}
}

// Flush waits until all records are written, but no longer than a second.
func (q *Queue) Flush() { q.wait(flushTimeout) }

func (q *Queue) wait(timeout time.Duration) {
	q.mu.Lock()
	drained := q.drained
	q.mu.Unlock()
	if drained == nil {
		return
	}
	select {
	case <-drained:
	case <-time.After(timeout):
		q.mu.Lock()
		defer q.mu.Unlock()
		q.behind = q.drained == drained
	}
}

func (q *Queue) drain() {
	for {
		q.mu.Lock()
		records, dropped := q.records, q.dropped
		q.records, q.dropped = nil, 0
		if len(records) == 0 {
			close(q.drained)
			q.drained, q.behind = nil, false
			q.mu.Unlock()
			return
		}
		q.mu.Unlock()
		if dropped > 0 {
			notice := slog.NewRecord(time.Now(), slog.LevelWarn, "log messages dropped: the log is written too slowly", 0)
			notice.AddAttrs(slog.Int("count", dropped))
			records = append(records, queuedRecord{records[len(records)-1].handler, notice})
		}
		for _, r := range records {
			_ = r.handler.Handle(context.Background(), r.record) // slog.Logger ignores this error too
		}
	}
}

type queuedHandler struct {
	slog.Handler
	queue *Queue
}

func (h queuedHandler) Handle(_ context.Context, r slog.Record) error {
	h.queue.add(h.Handler, r)
	return nil
}

func (h queuedHandler) WithAttrs(attrs []slog.Attr) slog.Handler {
	return queuedHandler{h.Handler.WithAttrs(attrs), h.queue}
}

func (h queuedHandler) WithGroup(name string) slog.Handler {
	return queuedHandler{h.Handler.WithGroup(name), h.queue}
}
