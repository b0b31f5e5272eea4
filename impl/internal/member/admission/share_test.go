package admission

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"multipaxos/impl/internal/member/membertest"
)

// The other members make a queue that this one cannot shorten. A window that followed only its own
// responses would serve its callers next to nothing.
func TestMemberKeepsAShareBehindTheQueueOfOthers(t *testing.T) {
	const clusterRate, rounds = 2e6, 30 // bytes a second
	for name, test := range map[string]struct{ ping, latency time.Duration }{
		"on the links":  {ping: 500 * ms, latency: 500 * ms},
		"at the leader": {ping: 100 * ms, latency: 2 * time.Second},
	} {
		env := membertest.Env()
		w := newWindow(env, ms, 0)
		for range rounds {
			respond(w, fill(w), time.Second)
		}
		require.True(t, w.IsNarrow())

		var rate float64
		for range rounds {
			calls := fill(w)
			w.ObserveLogged(int(clusterRate * test.latency.Seconds()))
			w.ObserveLinks(env.Now.Add(test.latency-test.ping), test.ping)
			respond(w, calls, test.latency)
			rate = float64(len(calls)*len(input)) / test.latency.Seconds()
		}
		require.Greater(t, rate, clusterRate/10, name)
		require.Less(t, rate, clusterRate/2, name)
	}
}

// The commands of callers who have left would fill the link, and make all later ones late too.
func TestQueueOnALinkNarrowsTheWindowOnlyIfCallersGiveUp(t *testing.T) {
	const ping, latency = 100 * ms, 2 * time.Second
	for _, giveUp := range []bool{false, true} {
		env := membertest.Env()
		w := newWindow(env, ms, 0)
		size := 0
		for range 6 {
			calls := fill(w)
			size = len(calls) * len(input)
			for _, c := range calls {
				c.Abandoned = giveUp
			}
			w.ObserveLinks(env.Now.Add(latency-ping), ping)
			respond(w, calls, latency)
		}
		require.Equal(t, giveUp, size < env.Limits.MinWindow/4, "%d bytes are out", size)
	}
}
