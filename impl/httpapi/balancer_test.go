package httpapi

import (
	"context"
	"net"
	"net/http"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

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
	return &Client{Endpoints: []string{"http://127.0.0.1"}, HTTP: &http.Client{Transport: web}}
}

// busyNode returns a node that always has work, and so gives a client no reason to leave.
func busyNode(id paxos.NodeID, delay time.Duration) *busyMember {
	m := newBusy(delay, serving)
	m.status.Self, m.status.Members = id, []paxos.NodeID{id}
	return m
}

func TestClientLeavesAHungNodeBehindABalancer(t *testing.T) {
	for _, keepsConnections := range []bool{true, false} {
		withEnv(t, func(t *testing.T, e *env) {
			c := e.balancedClient(keepsConnections, e.silentURL(), e.serve(busyNode(2, 0)), e.serve(busyNode(3, 0)))
			var first time.Duration
			var wg sync.WaitGroup
			for i := range 20 {
				wg.Go(func() {
					start := time.Now()
					_, err := c.Read(t.Context(), "")
					assert.NoError(t, err)
					if i == 0 {
						first = time.Since(start)
					}
				})
				time.Sleep(130 * time.Millisecond)
			}
			wg.Wait()
			// The retry may meet the hung node again.
			once, twice := initialAttemptTimeout+retryDelay, 3*initialAttemptTimeout+2*retryDelay
			assert.Contains(t, []time.Duration{once, twice}, first)
		})
	}
}

func TestDownloadLeavesAHungNodeBehindABalancer(t *testing.T) {
	withEnv(t, func(t *testing.T, e *env) {
		hung := busyNode(1, time.Hour)
		second, third := e.serve(busyNode(2, 0)), e.serve(busyNode(3, 0))
		c := e.balancedClient(false, e.serve(hung), second, third, second, third, second, third, second, third)
		_, err := c.Snapshot(e.within(3 * time.Second))
		require.NoError(t, err)
		assert.EqualValues(t, 1, hung.calls.Load())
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
