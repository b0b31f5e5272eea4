// Package call tracks the commands and queries of clients from their arrival to their response.
//
// Guarantees: a client gets at most one response, and none once it has given up. A result waits in
// the [ResponseQueue] until the caller flushes it, which it must do only after the log is synced.
// Only errors bypass the queue.
//
// Request IDs must only increase, so that a late response to a call that is over matches no other.
package call
