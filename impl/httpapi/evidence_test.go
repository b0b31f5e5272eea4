package httpapi

import (
	"context"
	"encoding/json"
	"io"
	"net/http"
	"sync/atomic"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"multipaxos/impl/member"
	"multipaxos/impl/paxos"
)

// A call that leaves a working node runs twice, and one that stays with a failed node is late.
func TestStatusDecidesWhetherASlowCallStartsAgain(t *testing.T) {
	const takes = requestTimeout * 3 / 4
	execute := func(ctx context.Context, c *Client) error { _, err := c.Execute(ctx, ""); return err }
	readStale := func(ctx context.Context, c *Client) error { _, err := c.ReadWithin(ctx, "", time.Hour); return err }
	remove := func(ctx context.Context, c *Client) error { return c.Remove(ctx, 2) }

	type statuses []func(*member.Status, time.Duration)
	idle := func(*member.Status, time.Duration) {}
	applying := func(s *member.Status, _ time.Duration) { s.Applying = time.Millisecond }
	inOneCall := func(s *member.Status, elapsed time.Duration) { s.Stalled, s.Applying = elapsed, elapsed }
	otherNode := func(s *member.Status, _ time.Duration) { s.Self, s.Members = 2, []paxos.NodeID{2} }
	noNode := func(s *member.Status, _ time.Duration) { *s = member.Status{} }

	for name, test := range map[string]struct {
		call           func(context.Context, *Client) error
		inTurn         statuses
		probeTakes     time.Duration
		isAlone, stays bool
	}{
		"only the state machine has work":    {call: execute, inTurn: statuses{applying}, stays: true},
		"slow stale query":                   {call: readStale, inTurn: statuses{inOneCall}, stays: true},
		"command behind a stuck call":        {call: execute, inTurn: statuses{inOneCall}},
		"removal that waits for others":      {call: remove, inTurn: statuses{idle}, stays: true},
		"request lost on a kept connection":  {call: execute, inTurn: statuses{idle}, isAlone: true},
		"balancer":                           {call: execute, inTurn: statuses{idle, otherNode}, stays: true},
		"empty status beside a working node": {call: execute, inTurn: statuses{serving, noNode}, stays: true},
		"empty status beside an idle node":   {call: execute, inTurn: statuses{idle, noNode}},

		"slow probes": {call: execute, inTurn: statuses{serving}, probeTakes: initialAttemptTimeout / 3, stays: true},
	} {
		withEnv(t, func(t *testing.T, e *env) {
			start := time.Now()
			var calls, probes, probing atomic.Int32
			c := e.client(e.serveAsNode(func(w http.ResponseWriter, r *http.Request) {
				io.Copy(io.Discard, r.Body)
				if r.URL.Path != "/status" {
					if r.URL.Path != "/sessions" && calls.Add(1) == 1 {
						sleepUntilDone(r.Context(), takes)
					}
					io.WriteString(w, `{"session": 1}`)
					return
				}
				assert.EqualValues(t, 1, probing.Add(1), "probes pile up at a slow node")
				sleepUntilDone(r.Context(), test.probeTakes)
				probing.Add(-1)
				s := busyNode(1, 0).status
				test.inTurn[int(probes.Add(1)-1)%len(test.inTurn)](&s, time.Since(start))
				if s.Self != 0 {
					w.Header().Set(nodeHeader, s.Self.String())
				}
				json.NewEncoder(w).Encode(StatusOf(s))
			}))
			if !test.isAlone {
				c.Endpoints = append(c.Endpoints, e.serve(busyNode(3, 0)))
			}
			require.NoError(t, test.call(e.within(2*takes), c), name)
			assert.Equal(t, test.stays, time.Since(start) >= takes, name)
		})
	}
}

func TestSlowCallAtAReadyNodeDoesNotLoadTheOthers(t *testing.T) {
	withEnv(t, func(t *testing.T, e *env) {
		var requests atomic.Int32
		failed := e.serveFunc(func(w http.ResponseWriter, _ *http.Request) {
			requests.Add(1)
			w.WriteHeader(http.StatusBadGateway)
		})
		_, err := e.client(failed, e.serve(busyNode(1, requestTimeout/2))).Read(e.within(requestTimeout), "")
		require.NoError(t, err)
		assert.LessOrEqual(t, int(requests.Load()), 1)
	})
}
