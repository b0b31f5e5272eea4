package httpapi

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net/http"
	"slices"
	"strconv"
	"strings"
	"sync"
	"testing/iotest"
	"time"

	"github.com/stretchr/testify/assert"

	"multipaxos/impl/member"
	"multipaxos/impl/paxos"
	"multipaxos/internal/system/pki"
)

// This file checks each response against what the test has done to the cluster. A refusal needs a
// reason in the table refusals, and some reasons demand their refusal.

// facts is what the test knows about the cluster, whatever the nodes believe.
type facts struct {
	mu        sync.Mutex
	created   bool                       // the cluster has been bootstrapped
	learner   paxos.NodeID               // until its promotion is complete
	disturbed period                     // faults are injected, or the cluster recovers from them
	down      map[paxos.NodeID]period    // the node's last stop
	isolated  map[paxos.NodeID]period    // the last time for which all of its links to peers were cut
	removing  map[paxos.NodeID]bool      // the operator has asked for its removal
	revokedAt map[int]time.Time          // by client
	sent      map[string][]*exchange     // by route, for the routes whose requests affect each other
	bodies    map[string]map[string]bool // the bodies sent under each idempotency key
	audited   map[string]int             // the log messages that the responses so far imply
}

func newFacts() *facts {
	return &facts{down: map[paxos.NodeID]period{}, isolated: map[paxos.NodeID]period{},
		removing: map[paxos.NodeID]bool{}, revokedAt: map[int]time.Time{},
		sent: map[string][]*exchange{}, bodies: map[string]map[string]bool{}, audited: map[string]int{}}
}

func (f *facts) update(change func()) {
	f.mu.Lock()
	defer f.mu.Unlock()
	change()
}

// A period is empty without a start, and still lasts without an end.
type period struct{ start, end time.Time }

func startingNow() period         { return period{start: time.Now()} }
func (p period) endedNow() period { return period{p.start, time.Now()} }

func (p period) lastedUntil(t time.Time) bool {
	return !p.start.IsZero() && (p.end.IsZero() || !p.end.Before(t))
}

// An exchange is one request and its response.
type exchange struct {
	*facts
	period
	client  *testClient
	request *http.Request
	body    string
	route   string // the pattern, which lacks the method if that is wrong
	access  accessLevel
	node    paxos.NodeID // the server
	target  paxos.NodeID // the member in the path, if any
}

// accessOf repeats docs/reference/http.md, so that the oracle does not trust the table of routes.
func accessOf(route string) accessLevel {
	switch route {
	case "GET /healthz", "GET /healthz/live", "GET /metrics":
		return publicAccess
	case "GET /snapshot", "DELETE /members/{member}", "PUT /leader/{member}", "POST /upgrade", "POST /init",
		"POST /promote/{member}":
		return adminAccess
	}
	return applicationAccess
}

// An effect says whether a refused request may have taken effect.
type effect int

const (
	noEffect effect = iota
	unknownEffect
)

// refusals lists every error response that the workload can cause. The first reason that demands a
// refusal decides the status code, except that a stopping or removed node may refuse anything.
var refusals = []struct {
	code     int
	effect   effect
	reason   string
	allowed  func(*exchange) bool
	demanded func(*exchange) bool // nil if a success is right too
}{
	{403, noEffect, "the certificate is revoked", revokedFor(0), revokedFor(pki.ReloadInterval)},
	{403, noEffect, "the caller is no administrator", (*exchange).lacksRole, (*exchange).lacksRole},
	{403, noEffect, "the request is from another site", (*exchange).isCrossSite, (*exchange).isCrossSite},
	{404, noEffect, "there is no such route", (*exchange).hasNoRoute, (*exchange).hasNoRoute},
	{405, noEffect, "the method is wrong", (*exchange).hasWrongMethod, (*exchange).hasWrongMethod},
	{400, noEffect, "the request is malformed", (*exchange).isMalformed, (*exchange).isMalformed},
	{413, noEffect, "the command is too large", (*exchange).isTooLarge, (*exchange).isTooLarge},
	{421, noEffect, "another node is to be promoted", (*exchange).promotesOtherNode, (*exchange).promotesOtherNode},
	{421, noEffect, "the node is no initial member", func(e *exchange) bool {
		return e.route == "POST /init" && e.isDisturbed() && int(e.node) > len(e.client.options.InitialMembers)
	}, nil},
	{409, noEffect, "the cluster exists", (*exchange).bootstrapsAgain, (*exchange).bootstrapsAgain},
	{503, noEffect, "an empty node reaches nobody who knows the cluster", func(e *exchange) bool {
		return e.bootstrapsAgain() && e.isDisturbed() && time.Since(e.start) >= 20*member.DefaultLeaderTimeout
	}, nil},
	{400, noEffect, "the session is reserved", (*exchange).hasReservedSession, (*exchange).hasReservedSession},
	{410, unknownEffect, "the session was never opened", (*exchange).hasForgedSession, nil},
	{409, noEffect, "the key was used for another command", (*exchange).reusesKey, nil},
	{422, unknownEffect, "the command panics", func(e *exchange) bool { return strings.Contains(e.body, poison) }, nil},
	{404, noEffect, "the member does not exist", (*exchange).namesNoMember, nil},
	{409, noEffect, "an upgrade was requested before", func(e *exchange) bool {
		return e.route == "POST /upgrade" && len(e.sent[e.route]) > 1
	}, nil},
	{409, noEffect, "members that the change needs may be unreachable", func(e *exchange) bool {
		return e.target != 0 && e.request.Method != http.MethodPost && e.isDisturbed()
	}, nil},
	{503, noEffect, "the node is stopping", (*exchange).nodeStopped, nil},
	{504, unknownEffect, "the node is stopping", (*exchange).nodeStopped, nil},
	{503, noEffect, "the node is removed", func(e *exchange) bool {
		return e.removing[e.node] && e.route != "GET /healthz/live" && e.route != "GET /status"
	}, nil},
	{504, unknownEffect, "the node was removed meanwhile", func(e *exchange) bool {
		return e.removing[e.node] && e.isDisturbed() && e.mayChangeState()
	}, nil},
	{503, noEffect, "the node has been cut off", (*exchange).probesIsolatedNode, (*exchange).probesIsolatedNode},
	{503, noEffect, "the node may lack a leader or a quorum", func(e *exchange) bool {
		return e.route == "GET /healthz" && (e.isDisturbed() || e.overlapsTransfer())
	}, nil},
	{503, noEffect, "a query or the body took too long", (*exchange).timedOut, nil},
	{504, unknownEffect, "a change took too long", func(e *exchange) bool {
		return e.timedOut() && e.mayChangeState()
	}, nil},
}

func revokedFor(delay time.Duration) func(*exchange) bool {
	return func(e *exchange) bool {
		at, revoked := e.revokedAt[e.client.id]
		return revoked && e.access != publicAccess && (delay == 0 || e.start.After(at.Add(delay)))
	}
}

func (e *exchange) lacksRole() bool      { return e.client.restricted && e.access == adminAccess }
func (e *exchange) isCrossSite() bool    { return e.request.Header.Get("Sec-Fetch-Site") == "cross-site" }
func (e *exchange) hasNoRoute() bool     { return e.route == "/" }
func (e *exchange) hasWrongMethod() bool { return e.route != "/" && strings.HasPrefix(e.route, "/") }
func (e *exchange) isDisturbed() bool    { return e.disturbed.lastedUntil(e.start) }
func (e *exchange) nodeStopped() bool    { return e.down[e.node].lastedUntil(e.start) }
func (e *exchange) key() string          { return e.request.Header.Get("Idempotency-Key") }
func (e *exchange) reusesKey() bool      { return len(e.bodies[e.key()]) > 1 }

func (e *exchange) bootstrapsAgain() bool { return e.route == "POST /init" && e.created }

func (e *exchange) promotesOtherNode() bool {
	return e.route == "POST /promote/{member}" && e.target != e.node
}

func (e *exchange) isMalformed() bool { return e.request.Context().Value(malformedKey{}) != nil }

// malformedKey marks the context of a request that the workload has made invalid.
type malformedKey struct{}

func (e *exchange) isTooLarge() bool {
	var request textRequest
	return len(e.body) > member.MaxCommand && json.Unmarshal([]byte(e.body), &request) == nil &&
		len(request.Input) > member.MaxCommand
}

func (e *exchange) session() uint64 {
	text, _, _ := strings.Cut(e.key(), "/")
	session, _ := strconv.ParseUint(text, 10, 64)
	return session
}

func (e *exchange) hasReservedSession() bool { return e.session() >= 1<<62 }

// hasForgedSession relies on the range of the sessions that package batch gives to clients.
func (e *exchange) hasForgedSession() bool { return e.key() != "" && e.session()>>52 != 1 }

func (e *exchange) namesNoMember() bool {
	return int(e.target) > len(e.client.nodes) ||
		e.route == "PUT /leader/{member}" && (e.removing[e.target] || e.target == e.learner)
}

func (e *exchange) mayChangeState() bool {
	return e.request.Method != http.MethodGet && e.route != "POST /read"
}

// overlapsTransfer reports whether another request may have been moving leadership. A transfer goes
// on for a while after its caller has given up.
func (e *exchange) overlapsTransfer() bool {
	return slices.ContainsFunc(e.sent["PUT /leader/{member}"], func(other *exchange) bool {
		return other != e && other.lastedUntil(e.start.Add(-5*member.DefaultLeaderTimeout))
	})
}

func (e *exchange) timedOut() bool {
	return time.Since(e.start) >= requestTimeout && (e.isDisturbed() || e.target != 0 && e.overlapsTransfer())
}

func (e *exchange) probesIsolatedNode() bool {
	cut := e.isolated[e.node]
	return e.route == "GET /healthz" && cut.lastedUntil(time.Now()) &&
		e.start.Sub(cut.start) > (readinessTimeouts+1)*member.DefaultLeaderTimeout
}

// A checkedTransport checks every exchange of a client.
type checkedTransport struct {
	http.RoundTripper
	client *testClient
	routes map[string]bool // those that the client has requested
}

func (t *checkedTransport) RoundTrip(request *http.Request) (*http.Response, error) {
	e := t.begin(request)
	response, err := t.RoundTripper.RoundTrip(request)
	var body []byte
	var bodyErr error
	if err == nil && response.StatusCode != http.StatusOK {
		body, bodyErr = io.ReadAll(response.Body)
		response.Body.Close()
		if response.Body = io.NopCloser(bytes.NewReader(body)); bodyErr != nil {
			response.Body = io.NopCloser(iotest.ErrReader(bodyErr))
		}
	}
	e.update(func() {
		e.end = time.Now()
		if problem := e.check(response, body, errors.Join(err, bodyErr)); problem != nil {
			assert.Failf(e.client.t, "wrong response", "%s %s at %v, sent by client %d at %s: %v", request.Method,
				request.URL.RequestURI(), e.node, e.client.id, e.start.Format("15:04:05.000"), problem)
		}
	})
	return response, err
}

func (t *checkedTransport) begin(request *http.Request) *exchange {
	c := t.client
	e := &exchange{facts: c.facts, period: startingNow(), client: c, request: request}
	_, e.route = c.mux.Handler(request)
	e.access = accessOf(e.route)
	for _, n := range c.nodes {
		if n.host() == request.URL.Hostname() {
			e.node = n.id
		}
	}
	if strings.HasSuffix(e.route, "{member}") {
		_ = e.target.UnmarshalText([]byte(request.URL.Path[strings.LastIndex(request.URL.Path, "/")+1:]))
	}
	if request.GetBody != nil {
		reader, _ := request.GetBody() // A buffer cannot fail.
		data, _ := io.ReadAll(reader)
		e.body = string(data)
	}
	e.update(func() {
		t.routes[e.route] = true
		if e.access == adminAccess && !e.lacksRole() {
			e.sent[e.route] = append(e.sent[e.route], e)
		}
		if key := e.key(); key != "" {
			if e.bodies[key] == nil {
				e.bodies[key] = map[string]bool{}
			}
			e.bodies[key][e.body] = true
		}
	})
	return e
}

// calmLatency is how long a request may take without faults.
const calmLatency = 2 * member.DefaultLeaderTimeout

// check returns what is wrong with a response. body is that of an error response.
func (e *exchange) check(response *http.Response, body []byte, failure error) error {
	slow := e.target != 0 && e.overlapsTransfer() || e.access == adminAccess && e.removing[e.node]
	switch took := time.Since(e.start); {
	case !e.isDisturbed() && took > calmLatency && !slow:
		return fmt.Errorf("it took %v without any fault", took)
	case !e.isDisturbed() && failure != nil && e.request.Context().Err() == nil:
		return fmt.Errorf("it failed without any fault: %w", failure)
	case failure != nil:
		return nil
	}
	code, header := response.StatusCode, response.Header
	if e.access == adminAccess && code == http.StatusForbidden {
		e.audited["administrative request denied"]++
	} else if e.access == adminAccess {
		e.audited["administrative request"]++
	}
	effect := unknownEffect
	if header.Get(executedHeader) == "no" {
		effect = noEffect
	}
	var decoded struct{ Error string }
	switch {
	case code == http.StatusOK && effect == noEffect:
		return errors.New("a success claims to have had no effect")
	case code != http.StatusOK && (json.Unmarshal(body, &decoded) != nil || decoded.Error == "" ||
		header.Get("Content-Type") != jsonType):
		return fmt.Errorf("status %d lacks a JSON error: %.100q", code, body)
	case (code == http.StatusServiceUnavailable) != (header.Get("Retry-After") != ""):
		return fmt.Errorf("status %d has Retry-After %q", code, header.Get("Retry-After"))
	case (code == http.StatusMethodNotAllowed) != (header.Get("Allow") != ""):
		return fmt.Errorf("status %d has Allow %q", code, header.Get("Allow"))
	}
	demand := ""
	for _, r := range refusals {
		// A node that is unavailable may say so before it looks at the request, but not before it
		// has authorized the caller.
		if r.code == code && r.effect == effect && r.allowed(e) && (demand == "" || code >= 500) {
			return nil
		}
		if demand == "" && r.demanded != nil && r.demanded(e) {
			if demand = fmt.Sprintf("want %d, because %s", r.code, r.reason); r.code == http.StatusForbidden {
				break
			}
		}
	}
	switch {
	case demand != "":
		return fmt.Errorf("got %d %s, %s", code, decoded.Error, demand)
	case code != http.StatusOK:
		return fmt.Errorf("nothing justifies %d (%s: %q): %s", code, executedHeader, header.Get(executedHeader),
			decoded.Error)
	}
	return nil
}

// retried checks the promise of a Client's methods: they go on until they have a final response or
// ctx is done, and no longer. It returns err.
func (c *testClient) retried(ctx context.Context, err error) error {
	if deadline, ok := ctx.Deadline(); ok {
		assert.False(c.t, time.Now().After(deadline), "the client returned after its deadline")
	}
	if refusal, ok := err.(*Refusal); ok {
		assert.Less(c.t, refusal.Code, 500, "the client did not retry after: %v", err)
	} else if err != nil && assert.Error(c.t, ctx.Err(), "the client gave up early: %v", err) {
		assert.ErrorIs(c.t, err, ctx.Err())
	}
	return err
}

// verifyAuditLog checks that the nodes have logged each administrative request that got a response.
func (c *faultCluster) verifyAuditLog() {
	log := c.log.String()
	for message, count := range c.facts.audited {
		assert.GreaterOrEqual(c.t, strings.Count(log, fmt.Sprintf("msg=%q", message)), count, message)
	}
}
