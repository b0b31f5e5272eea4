package httpapi

import (
	"context"
	"net"
	"net/http"
	"net/http/httptrace"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"multipaxos/impl/batch"
	"multipaxos/impl/internal/member/call"
)

// silentURL returns the URL of a server that accepts connections and never responds.
func (e *env) silentURL() string { return "http://" + e.listen().Addr().String() }

func TestConcurrentCallsLeaveASilentServerTogether(t *testing.T) {
	withEnv(t, func(t *testing.T, e *env) {
		c := e.client(e.silentURL(), e.serve(newBank()), e.silentURL())
		read := func(want time.Duration) {
			start := time.Now()
			_, err := c.Read(t.Context(), "get-balance bob")
			assert.NoError(t, err)
			assert.Equal(t, want, time.Since(start))
		}
		var wg sync.WaitGroup
		for range 5 {
			wg.Go(func() { read(initialAttemptTimeout + retryDelay) })
		}
		wg.Wait()
		read(0)
	})
}

// A call that is late in leaving a server must not lead the others back to one that they have left.
func TestLateFailureDoesNotMoveOtherCalls(t *testing.T) {
	withEnv(t, func(t *testing.T, e *env) {
		c := e.client(e.silentURL(), deadURL, e.serve(newBank()))
		go c.Read(e.within(initialAttemptTimeout*3/2), "get-balance bob")
		time.Sleep(initialAttemptTimeout / 2)
		_, err := c.Read(e.within(initialAttemptTimeout-retryDelay), "get-balance bob")
		require.ErrorIs(t, err, context.DeadlineExceeded)
		assert.EqualValues(t, 2, c.state().current.Load())
	})
}

func TestDownloadLeavesASilentServerButAwaitsASlowOne(t *testing.T) {
	withEnv(t, func(t *testing.T, e *env) {
		slow := &slowMember{fakeMember: newFake(&echo{"state"}), delay: time.Minute}
		start := time.Now()
		state, err := e.client(e.silentURL(), e.serve(slow)).Snapshot(t.Context())
		require.NoError(t, err)
		assert.Equal(t, "state", state)
		assert.Equal(t, initialAttemptTimeout+retryDelay+slow.delay, time.Since(start))
	})
}

// Otherwise "cluster backup", whose timeout limits the time without progress, would never end.
func TestServerThatKeepsRefusingADownloadMakesNoProgress(t *testing.T) {
	withEnv(t, func(t *testing.T, e *env) {
		m := memberWithoutQuorum{newBank()}
		m.status.Leader = 0
		c, start := e.client(e.serve(m)), time.Now()
		var lastProgress time.Duration
		c.OnProgress = func() { lastProgress = time.Since(start) }
		_, err := c.Snapshot(e.within(time.Minute))
		assert.ErrorContains(t, err, "the node knows no leader")
		assert.InDelta(t, maxUnreadyTicks*progressInterval, lastProgress, float64(initialAttemptTimeout))
	})
}

// lateTimer is a context whose timer fires a little after its deadline, as on a busy machine.
type lateTimer struct{ context.Context }

const timerLag = 5 * time.Millisecond

func (c lateTimer) Deadline() (time.Time, bool) {
	deadline, ok := c.Context.Deadline()
	return deadline.Add(-timerLag), ok
}

// overloadedMember serves all commands but "late", which waits for as long as it may.
type overloadedMember struct{ *fakeMember }

func (m overloadedMember) Execute(ctx context.Context, c batch.Command) (string, error) {
	if c.Input == "late" {
		<-ctx.Done()
		return "", ctx.Err()
	}
	return m.fakeMember.Execute(ctx, c)
}

// A client that went from one overloaded node to the next would leave a queue of doomed calls at each.
func TestCallThatRunsOutOfTimeDoesNotLeaveAServerThatServes(t *testing.T) {
	const timeout = initialAttemptTimeout / 4
	for name, lateCall := range map[string]func(*env, *Client) error{
		"the server gives up first": func(e *env, c *Client) error {
			_, err := c.Execute(lateTimer{e.within(timeout)}, "late")
			return err
		},
		"the call leaves the client at the last moment": func(e *env, c *Client) error {
			limiter := c.state().commands
			var places []*call.Call
			for range maxSessions {
				places = append(places, limiter.enter(e.t.Context()))
			}
			time.AfterFunc(timeout-time.Millisecond, func() { limiter.leave(e.t.Context(), places[0]) })
			_, err := c.Execute(e.within(timeout), "late")
			return err
		},
	} {
		t.Run(name, func(t *testing.T) {
			withEnv(t, func(t *testing.T, e *env) {
				m := overloadedMember{newFake(&echo{})}
				c := e.client(e.serve(m), e.serve(m))
				_, err := c.Execute(t.Context(), "opens a session")
				require.NoError(t, err)

				time.AfterFunc(timeout/2, func() { c.state().evidence.recordSuccess(c.Endpoints[0], commandRequest) })
				assert.ErrorIs(t, lateCall(e, c), context.DeadlineExceeded)
				assert.Zero(t, c.state().current.Load())
			})
		})
	}
}

// A dial that hangs must not be mistaken for a probe that waits for a free connection.
func TestDownloadSoonLeavesAHostThatHasLostPower(t *testing.T) {
	for name, test := range map[string]struct {
		maxConns     int
		accepted     int32 // connections before the failure
		reportsDials bool
	}{
		"before the request":      {maxConns: 1},
		"with a program's dialer": {accepted: 1},
		"with a spare connection": {maxConns: 9, accepted: 1, reportsDials: true},
	} {
		withEnv(t, func(t *testing.T, e *env) {
			failed, web := e.silentURL(), e.http.Transport.(*http.Transport)
			var dials atomic.Int32
			web.MaxConnsPerHost = test.maxConns
			web.DialContext = func(ctx context.Context, network, address string) (net.Conn, error) {
				trace := httptrace.ContextClientTrace(ctx)
				if test.reportsDials && trace != nil && trace.ConnectStart != nil {
					trace.ConnectStart(network, address)
				}
				if "http://"+address == failed && dials.Add(1) > test.accepted {
					return nil, sleepUntilDone(t.Context(), time.Hour)
				}
				return e.Dialer("127.0.0.2")(ctx, network, address)
			}
			_, err := e.client(failed, e.serve(newBank())).Snapshot(e.within(3 * initialAttemptTimeout))
			assert.NoError(t, err, name)
		})
	}
}

func TestDownloadSoonLeavesAServerThatHangsInAnError(t *testing.T) {
	withEnv(t, func(t *testing.T, e *env) {
		hanging := e.serveFunc(func(w http.ResponseWriter, r *http.Request) {
			w.WriteHeader(http.StatusBadGateway)
			w.(http.Flusher).Flush()
			<-r.Context().Done()
		})
		_, err := e.client(hanging, e.serve(newBank())).Snapshot(e.within(3 * initialAttemptTimeout))
		assert.NoError(t, err)
	})
}

// http.Transport sends a request with a key again if a kept connection breaks.
func TestProxyErrorAfterAHiddenRetryLeadsToTheNextServer(t *testing.T) {
	withEnv(t, func(t *testing.T, e *env) {
		m := newBank()
		var requests atomic.Int32
		proxy := e.serveFunc(func(w http.ResponseWriter, r *http.Request) {
			switch requests.Add(1) {
			case 1:
				Handler(m, discardLog).ServeHTTP(w, r)
			case 2:
				panic(http.ErrAbortHandler)
			default:
				w.WriteHeader(http.StatusBadGateway)
			}
		})
		output, err := e.client(proxy, e.serve(m)).Execute(e.within(time.Minute), "transfer alice bob 5")
		require.NoError(t, err)
		assert.Equal(t, "ok 95 105", output)
	})
}
