package httpapi

import (
	"context"
	"fmt"
	"net"
	"net/http"
	"net/http/httptest"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"multipaxos/impl/member"
	"multipaxos/impl/paxos"
)

// balancedClient has one endpoint, whose connections go to the URLs in turn.
func (e *env) balancedClient(keepsConnections bool, urls ...string) *Client {
	var turn atomic.Int32
	web := &http.Transport{DisableKeepAlives: !keepsConnections,
		DialContext: func(ctx context.Context, network, _ string) (net.Conn, error) {
			url := urls[int(turn.Add(1)-1)%len(urls)]
			return e.Dialer("127.0.0.2")(ctx, network, strings.TrimPrefix(url, "http://"))
		}}
	e.t.Cleanup(web.CloseIdleConnections)
	return &Client{Cluster: "test", Endpoints: []string{"http://127.0.0.1"}, HTTP: &http.Client{Transport: web}}
}

// busyNode returns a node that always has work, and so gives a client no reason to leave.
func busyNode(id paxos.NodeID, delay time.Duration) *busyMember {
	m := newBusy(delay, serving)
	m.status.Self, m.status.Members = id, []paxos.NodeID{id}
	return m
}

// The first connection leads to the slow node. The probes reach one or two idle ones.
func TestSlowCallBehindABalancerRunsOnce(t *testing.T) {
	const takes = requestTimeout / 2
	for name, call := range map[string]func(context.Context, *Client) (string, error){
		"query":    func(ctx context.Context, c *Client) (string, error) { return c.Read(ctx, "") },
		"snapshot": func(ctx context.Context, c *Client) (string, error) { return c.Snapshot(ctx) },
	} {
		for _, others := range [][]paxos.NodeID{{2}, {2, 3}} {
			withEnv(t, func(t *testing.T, e *env) {
				var idle []string
				for _, id := range others {
					m := newFake(&echo{})
					m.status.Self, m.status.Members = id, []paxos.NodeID{id}
					idle = append(idle, e.serve(m))
				}
				slow := busyNode(1, takes)
				c := e.balancedClient(false, append([]string{e.serve(slow)}, slices.Repeat(idle, 100)...)...)

				start := time.Now()
				_, err := call(e.within(takes+time.Second), c)
				require.NoError(t, err, name)
				assert.Equal(t, takes, time.Since(start), "%s, beside %v", name, others)
				assert.EqualValues(t, 1, slow.calls.Load())
			})
		}
	}
}

// This balancer does not cut off the node.
func TestHungNodeBehindABalancerCostsOneAttempt(t *testing.T) {
	withEnv(t, func(t *testing.T, e *env) {
		working := []string{e.serve(busyNode(2, 0)), e.serve(busyNode(3, 0))}
		c := e.balancedClient(true, append([]string{e.silentURL()}, slices.Repeat(working, 100)...)...)
		start := time.Now()
		_, err := c.Read(t.Context(), "")
		require.NoError(t, err)
		assert.Equal(t, requestTimeout+retryDelay, time.Since(start))
	})
}

func TestPromoteFindsItsNodeBehindABalancer(t *testing.T) {
	withEnv(t, func(t *testing.T, e *env) {
		c := e.balancedClient(true, e.serve(busyNode(1, 0)), e.serve(busyNode(2, 0)), e.serve(busyNode(3, 0)))
		require.NoError(t, c.Promote(e.within(time.Second), 3))
	})
}

func TestEndpointThatHasMovedIsTrustedAgain(t *testing.T) {
	withEnv(t, func(t *testing.T, e *env) {
		evidence := &e.client().state().evidence
		for _, node := range []string{"N1", "", "N1"} {
			evidence.recordNode("url", node)
		}
		require.False(t, evidence.isBalancer("url"))
		evidence.recordNode("url", "N2")
		require.True(t, evidence.isBalancer("url"))
		time.Sleep(balancerMemory)
		require.False(t, evidence.isBalancer("url"))
	})
}

func TestOnlyAFailureAtAnUnreadyNodeEndsTheConnection(t *testing.T) {
	for name, test := range map[string]struct {
		stalled time.Duration
		err     error
		closes  bool
	}{
		"refusal at an unready node":       {time.Minute, member.ErrRemoved, true},
		"timeout at an unready node":       {time.Minute, member.ErrUnknown, true},
		"timeout under overload":           {0, member.ErrUnknown, false},
		"timeout behind a slow command":    {3 * time.Second, member.ErrUnknown, false},
		"success after a slow command":     {time.Minute, nil, false},
		"full queue behind a slow command": {time.Minute, member.ErrBusy, false},
		"too many bodies":                  {time.Minute, errOverloaded, false},
		"the caller's mistake":             {time.Minute, member.ErrKeyReused, false},
	} {
		m, w := newFake(&echo{}), httptest.NewRecorder()
		m.status.LeaderTimeout, m.status.Stalled, m.failNext = 100*time.Millisecond, test.stalled, test.err
		Handler(m, discardLog).ServeHTTP(w, httptest.NewRequest("POST", "/execute", strings.NewReader(`{"input": "a"}`)))
		assert.Equal(t, test.err == nil, w.Code == http.StatusOK, name)
		assert.Equal(t, test.closes, w.Header().Get("Connection") == "close", name)
	}
}

func TestRemovedNodeEndsTheConnectionWithoutAStall(t *testing.T) {
	m, w := newFake(&echo{}), httptest.NewRecorder()
	m.status.Removed, m.failNext = true, member.ErrRemoved
	Handler(m, discardLog).ServeHTTP(w, httptest.NewRequest("POST", "/execute", strings.NewReader(`{"input": "a"}`)))
	assert.Equal(t, "close", w.Header().Get("Connection"))
}

// A slow call must stay with a working balancer, although a second endpoint would respond at once.
func TestClientLeavesABalancerOnlyIfThatIsSilent(t *testing.T) {
	const takes = requestTimeout / 2
	for name, test := range map[string]struct {
		hangsAt, forbids string // paths
		isAlone, leaves  bool
		probeTakes       [2]time.Duration // at each endpoint
		maxConns         int
		queues           bool
	}{
		"healthy":                        {},
		"silent":                         {hangsAt: "/read /status", leaves: true},
		"silent, with spare connections": {hangsAt: "/read /status", maxConns: 9, leaves: true},
		"no connection for the probe":    {maxConns: 1},
		"the transport holds the probe":  {queues: true},
		"slow probe":                     {probeTakes: [2]time.Duration{initialAttemptTimeout * 6 / 10}},
		"slow probes everywhere":         {probeTakes: [2]time.Duration{takes / 2, takes / 2}},
		"forbids the probe":              {forbids: "/status"},
		"the only endpoint":              {hangsAt: "/status", isAlone: true},
	} {
		withEnv(t, func(t *testing.T, e *env) {
			removed := busyNode(2, 0)
			removed.status.Removed = true
			slow, other := Handler(busyNode(1, takes), discardLog), Handler(removed, discardLog)
			e.http.Transport.(*http.Transport).MaxConnsPerHost = test.maxConns
			serve := func(endpoint int, h http.HandlerFunc) string {
				return e.serveFunc(func(w http.ResponseWriter, r *http.Request) {
					if r.URL.Path != "/status" || sleepUntilDone(t.Context(), test.probeTakes[endpoint]) == nil {
						h(w, r)
					}
				})
			}
			var isKnown atomic.Bool
			c := e.client(serve(0, func(w http.ResponseWriter, r *http.Request) {
				switch {
				case isKnown.Load() && strings.Contains(test.hangsAt, r.URL.Path):
					<-t.Context().Done()
				case r.URL.Path == test.forbids:
					w.WriteHeader(http.StatusForbidden)
				case r.URL.Path == "/read":
					slow.ServeHTTP(w, r)
				default:
					other.ServeHTTP(w, r)
				}
			}), serve(1, Handler(busyNode(3, 0), discardLog).ServeHTTP))
			if test.queues {
				queue := queueingTransport{e.http.Transport, c.Endpoints[0], make(chan struct{}, 1)}
				c.HTTP = &http.Client{Transport: queue}
			}
			if test.isAlone {
				c.Endpoints = c.Endpoints[:1]
			}
			_, err := c.Read(t.Context(), "quick")
			require.NoError(t, err)
			_, err = c.Execute(t.Context(), "reaches the other node")
			require.NoError(t, err)

			isKnown.Store(true)
			time.Sleep(takes) // The client is idle.
			start := time.Now()
			_, err = c.Read(t.Context(), "")
			require.NoError(t, err)
			if test.leaves {
				assert.Less(t, time.Since(start), initialAttemptTimeout*3/2, name)
			} else {
				assert.Equal(t, takes, time.Since(start), name)
			}
		})
	}
}

// On a kept connection, each balancer would answer as one wrong node for ever.
func TestPromoteFindsItsNodeBehindTwoBalancers(t *testing.T) {
	withEnv(t, func(t *testing.T, e *env) {
		c := e.balancedClient(true, e.serve(busyNode(1, 0)), e.serve(busyNode(2, 0)), e.serve(busyNode(3, 0)))
		for _, second := range []string{"http://127.0.0.3", "out of order"} {
			c.Endpoints = []string{c.Endpoints[0], second}
			for _, learner := range []paxos.NodeID{3, 2, 1} {
				require.NoError(t, c.Promote(e.within(10*time.Second), learner), second)
			}
		}
	})
}

func TestRetryAtTheOnlyEndpointReachesAnotherNode(t *testing.T) {
	withEnv(t, func(t *testing.T, e *env) {
		refusing := e.respond(http.StatusServiceUnavailable, `{"error": "busy"}`)
		c := e.balancedClient(true, refusing, e.serve(busyNode(1, 0)))
		_, err := c.Read(e.within(10*time.Second), "")
		require.NoError(t, err)
	})
}

func TestRetryAtAKnownBalancerReachesAnotherNode(t *testing.T) {
	withEnv(t, func(t *testing.T, e *env) {
		refusing := e.respond(http.StatusServiceUnavailable, `{"error": "busy"}`)
		c := e.balancedClient(true, e.serve(busyNode(1, 0)), e.serve(busyNode(2, 0)), refusing)
		c.Endpoints = slices.Repeat(c.Endpoints, 2)
		for range 3 {
			_, err := c.Read(e.within(10*time.Second), "")
			require.NoError(t, err)
			c.HTTP.CloseIdleConnections()
		}
	})
}

// The idle node gets all requests for the status, so only the probes of the download meet another.
func TestBalancerThatADownloadHasRevealedKeepsASlowCall(t *testing.T) {
	withEnv(t, func(t *testing.T, e *env) {
		slow, idle := Handler(busyNode(2, requestTimeout/2), discardLog), Handler(newBank(), discardLog)
		spare := busyNode(3, 0)
		c := e.client(e.serveFunc(func(w http.ResponseWriter, r *http.Request) {
			if r.URL.Path == "/status" {
				idle.ServeHTTP(w, r)
			} else {
				slow.ServeHTTP(w, r)
			}
		}), e.serve(spare))
		_, err := c.Snapshot(e.within(requestTimeout))
		require.NoError(t, err)
		_, err = c.Read(e.within(requestTimeout), "")
		require.NoError(t, err)
		assert.Zero(t, spare.calls.Load())
	})
}

// Each new connection costs a busy node a handshake, and may lead a probe to a node that hangs. The
// calls last beyond balancerMemory, and would start again if the client forgot the balancer.
func TestSlowCallsAtAKnownBalancerSeldomConnect(t *testing.T) {
	withEnv(t, func(t *testing.T, e *env) {
		const takes, calls = requestTimeout * 71 / 100, 10
		var urls []string
		for id := range paxos.NodeID(3) {
			m := busyNode(id+1, takes)
			m.describe = func(s *member.Status, _ time.Duration) { s.Stalled = time.Duration(m.pending.Load()) }
			urls = append(urls, e.serve(m))
		}
		c := e.balancedClient(true, append(urls, slices.Repeat(urls[1:], 100)...)...)
		c.Endpoints = append(c.Endpoints, "http://127.0.0.3")
		_, err := c.Read(t.Context(), "quick")
		require.NoError(t, err)

		var dials atomic.Int32
		web := c.HTTP.Transport.(*http.Transport)
		dial := web.DialContext
		web.DialContext = func(ctx context.Context, network, address string) (net.Conn, error) {
			dials.Add(1)
			return dial(ctx, network, address)
		}
		for range calls {
			_, err := c.Read(e.within(takes+retryDelay), "")
			require.NoError(t, err)
		}
		assert.Less(t, int(dials.Load()), 2*calls)
	})
}

// A queueingTransport sends one request at a time to a URL, as a program's own limiter might.
type queueingTransport struct {
	http.RoundTripper
	url  string
	turn chan struct{}
}

func (q queueingTransport) RoundTrip(r *http.Request) (*http.Response, error) {
	if "http://"+r.URL.Host == q.url {
		select {
		case q.turn <- struct{}{}:
			defer func() { <-q.turn }()
		case <-r.Context().Done():
			return nil, r.Context().Err()
		}
	}
	return q.RoundTripper.RoundTrip(r)
}

// A call that leaves a balancer cancels its probe. The other calls must not wait for a new one.
func TestAllCallsSoonLeaveASilentBalancerThroughAWrappedTransport(t *testing.T) {
	withEnv(t, func(t *testing.T, e *env) {
		c := e.client(e.silentURL(), e.serve(busyNode(3, 0)))
		c.HTTP = &http.Client{Transport: struct{ http.RoundTripper }{e.http.Transport}}
		c.state().evidence.recordNode(c.Endpoints[0], "N1")
		c.state().evidence.recordNode(c.Endpoints[0], "N2")
		var callers sync.WaitGroup
		firstLeavesAt := time.Now().Add(initialAttemptTimeout + probeInterval)
		for range 20 {
			callers.Go(func() {
				_, err := c.Read(e.within(max(time.Until(firstLeavesAt), initialAttemptTimeout)+2*retryDelay), "")
				assert.NoError(t, err)
			})
			time.Sleep(initialAttemptTimeout / 27)
		}
		callers.Wait()
	})
}

// A large response can fill the link, so that no probe gets through.
func TestBalancerThatHasJustFinishedAResponseIsNotSilent(t *testing.T) {
	withEnv(t, func(t *testing.T, e *env) {
		var reads atomic.Int32
		spare := busyNode(3, 0)
		c := e.client(e.serveFunc(func(w http.ResponseWriter, r *http.Request) {
			if r.URL.Path == "/status" {
				<-t.Context().Done()
				return
			}
			n := reads.Add(1)
			w.Header().Set(nodeHeader, paxos.NodeID(n).String())
			w.(http.Flusher).Flush()
			sleepUntilDone(t.Context(), time.Duration(n)*initialAttemptTimeout*8/10)
			w.Write([]byte("{}"))
		}), e.serve(spare))
		var callers sync.WaitGroup
		for range 2 {
			callers.Go(func() {
				_, err := c.Read(e.within(requestTimeout), "")
				assert.NoError(t, err)
			})
		}
		callers.Wait()
		assert.Zero(t, spare.calls.Load())
	})
}

// fillPool leaves the client with ten idle connections to a node that takes a while to respond.
func (e *env) fillPool(c *Client) {
	c.HTTP.Transport.(*http.Transport).MaxIdleConnsPerHost = 10
	var calls sync.WaitGroup
	for range 10 {
		calls.Go(func() {
			_, err := c.Read(e.t.Context(), "")
			assert.NoError(e.t, err)
		})
	}
	calls.Wait()
	time.Sleep(2 * initialAttemptTimeout)
}

func TestDeadPoolCostsOneCall(t *testing.T) {
	for _, clientTimeout := range []time.Duration{0, 890 * time.Millisecond} {
		withEnv(t, func(t *testing.T, e *env) {
			c := e.balancedClient(true, e.serve(busyNode(1, time.Millisecond)), e.serve(busyNode(2, time.Millisecond)))
			c.HTTP.Timeout = clientTimeout
			e.fillPool(c)
			e.Forget("127.0.0.2")
			_, err := c.Read(e.within(900*time.Millisecond), "")
			require.Error(t, err)
			_, err = c.Read(e.within(300*time.Millisecond), "")
			require.NoError(t, err, "with an http.Client.Timeout of %v", clientTimeout)
		})
	}
}

func TestShortCallsTogetherFindADeadPool(t *testing.T) {
	withEnv(t, func(t *testing.T, e *env) {
		c := e.balancedClient(true, e.serve(busyNode(1, time.Millisecond)))
		e.fillPool(c)
		e.Forget("127.0.0.2")
		for i := range 4 {
			_, err := c.Read(e.within(300*time.Millisecond), "")
			require.Equal(t, i < 3, err != nil, "call %d: %v", i, err)
		}
	})
}

// An idle client has heard nothing only because it has asked nothing.
func TestShortCallAfterAPauseKeepsThePool(t *testing.T) {
	withEnv(t, func(t *testing.T, e *env) {
		c := e.balancedClient(true, e.serve(busyNode(1, 400*time.Millisecond)))
		for range 2 {
			e.fillPool(c)
			before := e.OpenConns()
			_, err := c.Read(e.within(300*time.Millisecond), "")
			require.Error(t, err)
			time.Sleep(time.Second)
			require.Equal(t, before-2, e.OpenConns(), "only the call may end its connection")
		}
	})
}

func TestTimeoutAtANodeThatRespondsKeepsThePool(t *testing.T) {
	withEnv(t, func(t *testing.T, e *env) {
		c := e.balancedClient(true, e.serve(busyNode(1, time.Second)))
		e.fillPool(c)
		before := e.OpenConns()
		_, err := c.Read(e.within(600*time.Millisecond), "")
		require.Error(t, err)
		time.Sleep(time.Second)
		require.Equal(t, before-2*2, e.OpenConns(), "only the call and its probe may end their connections")
	})
}

// Some balancers refuse a GET or a DELETE that has a body.
func TestGetAndDeleteHaveOnlyTheCallersBody(t *testing.T) {
	withEnv(t, func(t *testing.T, e *env) {
		url := e.serveAsNode(func(w http.ResponseWriter, r *http.Request) { fmt.Fprint(w, r.ContentLength != 0) })
		for _, method := range []string{http.MethodGet, http.MethodDelete} {
			for _, body := range []any{nil, "text"} {
				var hasBody bool
				require.NoError(t, e.client().Send(t.Context(), url, method, "/", "", body, &hasBody))
				assert.Equal(t, body != nil, hasBody, "%s with %v", method, body)
			}
		}
	})
}
