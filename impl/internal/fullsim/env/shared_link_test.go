package env

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"multipaxos/impl/internal/fullsim/plan"
)

func TestSendersGetEqualPartsOfASharedLink(t *testing.T) {
	w := New(plan.WithDefaults(plan.Options{SharedLinks: true}))
	t.Cleanup(w.End)
	left := map[string]time.Duration{}
	send := func(name string, from *Server, queue time.Duration) {
		w.links[3].add(w, waitingFrame{connection{from, 3}, w.links[3].clock(w.Now) + queue,
			func() { left[name] = w.Now }})
	}

	// The second sender joins in after a second, and halves the rate of the first for four seconds.
	first, second := new(Server), new(Server)
	send("short", first, 2*time.Second)
	send("long", first, 5*time.Second)
	w.At(time.Second, func() { send("other", second, 2*time.Second) })
	runUntil(t, w, func() bool { return len(left) == 3 })
	require.Equal(t, map[string]time.Duration{
		"short": 3 * time.Second, "other": 5 * time.Second, "long": 7 * time.Second,
	}, left)
}
