package httpapi

import (
	"context"
	"net/http"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"multipaxos/impl/internal/member/call"
)

// A deadlineMember answers a query with the time that its caller has stated.
type deadlineMember struct{ *fakeMember }

func (deadlineMember) ReadWithin(ctx context.Context, _ string, _ time.Duration) (string, error) {
	if deadline := call.DeadlineOf(ctx); !deadline.IsZero() {
		return time.Until(deadline).String(), nil
	}
	return "none", nil
}

func TestTimeoutHeaderStatesTheDeadline(t *testing.T) {
	withEnv(t, func(t *testing.T, e *env) {
		url := e.serve(deadlineMember{newFake(&echo{})})
		e.do(url, "POST /read {}").expect(t, http.StatusOK, `"none"`)
		huge := strings.Repeat("9", 30)
		for value, want := range map[string]string{"250": "250ms", "0": "0s", "10001": "10s", huge: "10s"} {
			e.do(url, "POST /read {}", timeoutHeader, value).expect(t, http.StatusOK, `"`+want+`"`)
		}

		for _, value := range []string{"", "2s", "-1", "1.5", "1, 2", huge + "x"} {
			r := e.do(url, "POST /read {}", timeoutHeader, value)
			r.expect(t, http.StatusBadRequest, "use a whole number of milliseconds")
			assert.Equal(t, "no", r.header.Get(executedHeader))
		}
	})
}

func TestClientStatesHowLongItWillWait(t *testing.T) {
	withEnv(t, func(t *testing.T, e *env) {
		url := e.serve(deadlineMember{newFake(&echo{})})
		c := e.client(url)
		stated := func(ctx context.Context) string {
			output, err := c.Read(ctx, "")
			require.NoError(t, err)
			return output
		}
		assert.Equal(t, "none", stated(t.Context()))
		assert.Equal(t, "3.001s", stated(e.within(3*time.Second)))
		var sent struct{ Output string }
		require.NoError(t, c.Send(e.within(3*time.Second), url, "POST", "/read", "", struct{}{}, &sent))
		assert.Equal(t, "3.001s", sent.Output)

		c.state().evidence.recordNode(url, "N2")
		assert.Equal(t, "3.001s", stated(e.within(3*time.Second)), "behind a balancer")
	})
}

// The pool needs four fifths of its timeout. One of its calls takes longer than that.
func TestPoolOfWorkersRecoversFromAPause(t *testing.T) {
	withEnv(t, func(t *testing.T, e *env) {
		const workers, timeout = 8, time.Second
		c := e.client(e.serve(reorderingMember{newFake(&echo{})}))
		c.state().commands.free = 1
		start := time.Now()
		var paused atomic.Bool
		var failures atomic.Int32
		var wg sync.WaitGroup
		for range workers {
			wg.Go(func() {
				for time.Since(start) < 10*timeout {
					input := "100ms"
					if time.Since(start) > timeout && !paused.Swap(true) {
						input = "900ms"
					}
					if _, err := c.Execute(e.within(timeout), input); err != nil {
						failures.Add(1)
						assert.Less(t, time.Since(start), 6*timeout)
					}
				}
			})
			time.Sleep(30 * time.Millisecond)
		}
		wg.Wait()
		assert.NotZero(t, failures.Load())
	})
}
