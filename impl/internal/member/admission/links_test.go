package admission

import (
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"multipaxos/impl/batch"
	"multipaxos/impl/internal/member/base"
	"multipaxos/impl/internal/member/call"
	"multipaxos/impl/internal/member/membertest"
)

// A linkRound is what happens to a full window of commands.
type linkRound struct {
	ping, latency time.Duration
	giveUp        bool
}

var (
	fullLink   = linkRound{ping: time.Second, latency: time.Second}
	queuedLink = linkRound{ping: targetDelay * 9 / 10 / jitterFactor, latency: time.Second}
	clearLink  = linkRound{ping: ms, latency: time.Second} // the commands wait for the state machine
)

func (r linkRound) wasted() linkRound { return linkRound{r.ping, r.latency, true} }

// play repeats some rounds, and reports whether the window was ever narrow.
func play(w *Window, times int, rounds ...linkRound) (wasNarrow bool) {
	for i := range times * len(rounds) {
		r, calls := rounds[i%len(rounds)], fill(w)
		for _, c := range calls {
			c.Abandoned = r.giveUp
		}
		w.ObserveLinks(w.env.Now.Add(r.latency-r.ping), r.ping)
		respond(w, calls[:1], r.latency)
		wasNarrow = wasNarrow || w.IsNarrow()
		respond(w, calls[1:], 0)
	}
	return wasNarrow
}

// sizeOf returns how many commands fit in the window.
func sizeOf(w *Window) int {
	calls := fill(w)
	for _, c := range calls {
		w.Release(c)
	}
	return len(calls)
}

// Rule 8. A narrower window starves the member, and helps only against a lasting queue on a link.
func TestWindowNarrowsOnlyForALastingOrWastefulQueue(t *testing.T) {
	for name, test := range map[string]struct {
		rounds  []linkRound
		narrows bool
	}{
		"all are late":             {[]linkRound{fullLink}, true},
		"every other round is":     {[]linkRound{fullLink, queuedLink, fullLink, clearLink.wasted()}, false},
		"a short queue":            {[]linkRound{queuedLink}, false},
		"its callers give up":      {[]linkRound{queuedLink.wasted()}, true},
		"they do so now and then":  {[]linkRound{queuedLink, queuedLink.wasted()}, true},
		"links are not the reason": {[]linkRound{queuedLink, clearLink.wasted()}, false},
	} {
		w := newWindow(membertest.Env(), ms, 0)
		require.Equal(t, test.narrows, play(w, 8/len(test.rounds), test.rounds...), name)
	}
}

// Rule 8. A burst would fill the links again.
func TestWindowStaysNarrowUntilLinksAreClearAndNothingIsWasted(t *testing.T) {
	for name, rounds := range map[string][]linkRound{
		"a queue":            {queuedLink},
		"a queue at times":   {queuedLink, clearLink},
		"a queue for some":   {queuedLink, {ping: ms, latency: ms}},
		"waste":              {clearLink.wasted()},
		"waste now and then": {clearLink, clearLink.wasted()},
	} {
		w := newWindow(membertest.Env(), ms, 0)
		play(w, 6, fullLink)
		narrow := sizeOf(w)
		for i := range 40 {
			r, c := rounds[i%len(rounds)], &call.Call{AdmittedAt: w.env.Now}
			c.Abandoned = r.giveUp
			w.Take(c)
			w.ObserveLinks(w.env.Now.Add(r.latency-r.ping), r.ping)
			respond(w, []*call.Call{c}, r.latency)
		}
		require.Less(t, sizeOf(w), 3*narrow, name)
	}
}

func TestMomentWithoutABacklogKeepsTheWindow(t *testing.T) {
	w := newWindow(membertest.Env(), ms, 0)
	play(w, 6, fullLink)
	respond(w, fill(w), time.Second)
	w.ObserveBacklog(false)
	require.True(t, w.IsNarrow(), "a response has just been late")

	w.env.Now = w.env.Now.Add(time.Minute)
	w.ObserveBacklog(true)
	w.ObserveBacklog(false)
	require.True(t, w.IsNarrow(), "a command has just waited")
}

// Rule 8. Commands that wait for the state machine take no room on a link.
func TestWindowOutgrowsItsMinimumOnClearLinks(t *testing.T) {
	env := membertest.Env()
	env.Limits.MinWindow = 100_000
	w := NewWindow(env)
	before := sizeOf(w)
	play(w, 12, clearLink)
	grown := sizeOf(w)
	require.Greater(t, grown, before*3/2)
	env.Now = env.Now.Add(time.Minute)
	w.ObserveBacklog(false)
	require.Equal(t, grown, sizeOf(w), "a pause does not shrink it")
}

// Rule 8. Small commands must neither wait behind an import nor escape all limits.
func TestSmallCommandsKeepAShareOfAFullWindow(t *testing.T) {
	env := membertest.Env()
	w := newWindow(env, ms, 0)
	small := &call.Call{Command: batch.Command{Input: input[:200]}}
	large := &call.Call{Command: batch.Command{Input: strings.Repeat("x", env.Limits.MinWindow)}}
	bytesBeside := func() int {
		w.Take(large)
		defer w.Release(large)
		require.False(t, w.FitsBeside(large))
		n := 0
		for ; n < unlimited && w.FitsBeside(small); n++ {
			w.Take(small)
		}
		for range n {
			w.Release(small)
		}
		return n * small.Size()
	}
	share := bytesBeside()
	require.InDelta(t, 0.26, float64(share)/float64(env.Limits.MinWindow), 0.25)
	for size := range 20_000 {
		c := &call.Call{Command: batch.Command{Input: large.Command.Input[:size]}}
		w.Take(c)
		w.Release(c)
	}
	require.Equal(t, share, bytesBeside(), "no size leaks a part of the share")

	env.Limits.Queue = base.Usage{Calls: 1, Bytes: 1}
	require.Zero(t, bytesBeside())
}
