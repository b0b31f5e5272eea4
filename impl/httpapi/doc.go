// Package httpapi is the HTTP API of a cluster. A [Server] exposes one member to clients in any
// language, and a [Client] calls a cluster from Go with retries and exactly-once execution.
//
//	POST   /execute        execute a command of the state machine
//	POST   /read           query the state machine without writing to the log
//	POST   /sessions       open a session for idempotent retries
//	GET    /accounts/alice, POST /transfers, POST /deposits    the bank
//	GET    /snapshot       download the state (administrators)
//	POST   /init           create the cluster, once (administrators)
//	POST   /promote/N4     give a learner a vote (administrators)
//	DELETE /members/N3     remove a member (administrators)
//	PUT    /leader/N2      transfer leadership (administrators)
//	POST   /upgrade        activate a new state machine version (administrators)
//	GET    /status, /metrics, /healthz, /healthz/live
//
// Any node serves every route, except that only a learner can promote itself.
// docs/reference/http.md is the reference: it specifies the bodies, access control, and what each
// status code guarantees.
//
// # Retries
//
// A request that got no response may have been executed. To retry safely, a client opens a session
// and numbers its requests in ascending order, one at a time, in the header Idempotency-Key:
// SESSION/NUMBER. However often a request is repeated with the same key, at any member, the cluster
// executes it at most once and returns the same result.
package httpapi
