package httpapi

import (
	"context"
	"sync"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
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
