package transport

import (
	"context"
	"log/slog"
	"net"
	"regexp"
	"slices"
	"sync"
	"sync/atomic"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"

	"multipaxos/impl/internal/server/accept"
	"multipaxos/impl/paxos"
)

// This file has the properties that TestRandomOperations checks whenever the transports are idle.

// A view is what one process is entitled to do and to report about a peer.
type view struct {
	owner           *process
	known           time.Time // when the process first had an address of the peer
	listed, learned string
	learnedAt       time.Time
	out, in         []*link
	newest          *link // the inbound connection that was accepted last
	refused         uint64
	foreign         map[string]bool  // the IDs of other clusters that have answered
	failures        map[int64]bool   // the times at which something failed
	timeouts        [2]durationRange // of the next connection's heartbeats; indexed by streamIndex
	replyDelay      time.Duration    // delays the next handshake
	reports

	attempts   []*attempt
	prompts    []time.Time // the events that may cut a backoff short
	promptedAt time.Time   // the last event that must
	unwanted   int         // dials since the last reason to dial
}

// An attempt lasts from a dial until it fails or its connection is closed.
type attempt struct {
	start, end    time.Time
	resetsBackoff bool // it was a lasting connection to a member, and the next dial has not been checked
}

func (v *view) fail() { v.failures[time.Now().UnixNano()] = true }

func (v *view) prompt() {
	v.prompts, v.promptedAt, v.unwanted = append(v.prompts, time.Now()), time.Now(), 0
}

func (v *view) addInbound(h *harness, l *link) {
	for _, other := range v.in {
		if other.hello.Bulk == l.hello.Bulk {
			other.superseded = other.superseded || other.order < l.order
			l.superseded = l.superseded || other.order > l.order
		}
	}
	if v.in = append(v.in, l); v.known.IsZero() {
		v.known = time.Now()
	}
	if !l.superseded {
		v.prompt()
	}
	if v.newest != nil && v.newest.order > l.order {
		if v.newest.dialer != l.dialer {
			h.Reach("late handshake of an earlier process")
		}
		return
	}
	if v.newest = l; l.hello.From > configured {
		v.listed = withoutLocalhost(l.hello.At)
	}
}

// wants reports whether p expects a connection to b. It also dials the other configured nodes.
func (p *process) wants(b paxos.NodeID) bool {
	v := &p.views[b]
	return !v.known.IsZero() && (p.members.Has(b) || slices.ContainsFunc(v.in, (*link).receiving))
}

// beginAttempt checks that p dials neither too often nor without a reason. The tap cannot tell
// which of the two streams dials, and each of them may try two addresses.
func (p *process) beginAttempt(b paxos.NodeID) *attempt {
	const dialsPerRound, roundsInWindow, window = 4, 16, 3 * time.Second
	v, a := &p.views[b], &attempt{start: time.Now()}
	if v.unwanted++; p.wants(b) || b <= configured {
		v.unwanted = 0
	}
	p.h.check(v.unwanted <= 3*dialsPerRound, "%v keeps dialing %v, which is neither a member nor connected", p.id, b)
	v.prompts = slices.DeleteFunc(v.prompts, func(t time.Time) bool { return time.Since(t) > window })
	v.attempts = append(v.attempts, a)
	if i := len(v.attempts) - 1 - dialsPerRound*(roundsInWindow+len(v.prompts)); i >= 0 {
		p.h.check(time.Since(v.attempts[i].start) > window, "%v dials %v without backing off", p.id, b)
	}
	return a
}

// only returns the one open link of a kind, or nil.
func (h *harness) only(links []*link, bulk bool, open func(*link) bool) (found *link) {
	for _, l := range links {
		if l.hello.Bulk == bulk && open(l) {
			h.check(found == nil, "%v has two connections of one kind to %v", l.hello.From, l.hello.To)
			found = l
		}
	}
	return found
}

// verify waits until the transports are idle, and compares their state with the views.
func (h *harness) verify() {
	synctest.Wait()
	h.mu.Lock()
	defer h.mu.Unlock()
	for _, p := range h.nodes[1:] {
		if p.stopped {
			continue
		}
		h.verifyAccepted(p)
		h.verifyLog(p)
		status := p.Status()
		for b := paxos.NodeID(1); b <= lastNode; b++ {
			if b == p.id {
				continue
			}
			p.views[b].settled = p.views[b].latest()
			h.verifyInbound(p, b)
			h.verifyOutbound(p, b)
			if p.wants(b) {
				require.NotEmpty(h.t, status, "%v omits %v", p.id, b)
				h.verifyStatus(p, b, status[0])
				status = status[1:]
			}
		}
		require.Empty(h.t, status, "%v lists a node that is neither a member nor connected", p.id)
	}
	if h.t.Failed() {
		h.t.FailNow()
	}
}

// verifyAccepted checks that each open connection is served, unless too many are in their
// handshake.
func (h *harness) verifyAccepted(p *process) {
	handshakes, waiting, limit := 0, 0, min(64, accept.MaxStrangers())
	for _, l := range p.accepted {
		switch {
		case l.listenerClosed:
			continue
		case !l.started:
			h.Reach("handshake waits")
			waiting++
			continue
		case l.accepted.IsZero():
			handshakes++
		case l.rejected.IsZero():
			h.check(time.Since(l.listening.lastWrite) <= p.silence/3, "%v sends %v no heartbeats", p.id, l.hello.From)
			h.check(!l.listening.failed, "%v keeps a failed connection from %v", p.id, l.hello.From)
		}
		h.check(!l.superseded, "%v kept an older connection of %v", p.id, l.hello.From)
		h.check(l.listening.reading || l.inReceive, "%v neither reads nor closes a connection", p.id)
	}
	h.check(handshakes == limit || handshakes < limit && waiting == 0,
		"%v has %d connections in their handshake, and %d wait", p.id, handshakes, waiting)
}

func (h *harness) verifyInbound(p *process, b paxos.NodeID) {
	v := &p.views[b]
	received := 0
	for _, l := range v.in {
		arrived, _ := slices.BinarySearch(l.ends, min(l.read, l.validBytes)+1)
		h.check(l.delivered == arrived || l.delivered < arrived && l.inReceive,
			"%v has read %d valid frames, but delivered %d", p.id, arrived, l.delivered)
		if l.hello.Bulk {
			received += l.read - l.helloSize
		}
	}
	h.check(p.Received(b) == uint64(received), "%v: Received(%v): got %d, want %d", p.id, b, p.Received(b), received)
}

func (h *harness) verifyOutbound(p *process, b paxos.NodeID) {
	v := &p.views[b]
	connected := h.only(v.out, false, (*link).sending) != nil
	h.check(p.Connected(b) == connected, "%v: Connected(%v) is not %v", p.id, b, connected)
	for _, l := range v.out {
		if l.dialerClosed.IsZero() {
			h.check(l.dialing.reading && !l.dialing.failed, "%v keeps a failed or unread connection to %v", p.id, b)
		}
		if l.sending() && l.inFlight == 0 {
			h.check(len(l.ends) == len(l.frames), "%v does not write the frames that it has queued for %v", p.id, b)
			h.check(time.Since(latest(l.established, l.dialing.lastWrite)) <= p.silence/3,
				"%v sends %v no heartbeats", p.id, b)
		}
	}
	// The longest backoff is 1.5 s. Both streams must have been active since then.
	since, active := latest(time.Now().Add(-1500*time.Millisecond), v.promptedAt), 0
	for _, a := range v.attempts {
		if a.end.IsZero() || !a.end.Before(since) {
			active++
		}
		if a.resetsBackoff && time.Since(a.end) > 30*time.Millisecond {
			a.resetsBackoff = false
			h.check(slices.ContainsFunc(v.attempts, func(next *attempt) bool {
				return !next.start.Before(a.end) && next.start.Sub(a.end) <= 30*time.Millisecond
			}), "%v did not dial %v at once after a lasting connection", p.id, b)
		}
	}
	h.check(active >= 2 || !p.wants(b) && b > configured, "%v has not dialed %v for %v", p.id, b, time.Since(since))
}

func (h *harness) verifyStatus(p *process, b paxos.NodeID, got Peer) {
	v := &p.views[b]
	want := got // The fields that may have several values are checked below.
	want.Address, want.Since, want.Voted, want.Sent, want.Dropped = b, v.known, v.latest().Last, 0, v.refused
	want.Connected = h.only(v.out, false, (*link).sending) != nil
	want.Receiving = h.only(v.in, false, (*link).receiving) != nil
	if want.Connected && h.only(v.out, true, (*link).sending) != nil {
		want.ForeignCluster = ""
	}
	var reachedAt, lostAt time.Time
	reached := "" // the address of the last handshake, unless two at that time differ
	for _, l := range v.out {
		if l.established.IsZero() {
			continue
		}
		want.Sent += uint64(len(l.ends))
		if unsent := len(l.frames) - len(l.ends); unsent > 0 && !l.sending() {
			want.Dropped += uint64(unsent)
			h.Reach("queued frame dropped")
		}
		if !l.hello.Bulk {
			want.Since = latest(want.Since, l.established, l.dialerClosed)
		}
		if lostAt = latest(lostAt, l.dialerClosed); l.established.After(reachedAt) {
			reachedAt, reached = l.established, l.address
		} else if l.established.Equal(reachedAt) && l.address != reached {
			reached = ""
		}
	}
	for _, l := range v.in {
		lostAt = latest(lostAt, l.rejected)
	}
	// The handshakes of a node that is not in the options also set the address.
	if b <= configured && (reached == v.listed || reached == v.learned && reachedAt.After(v.learnedAt)) {
		if want.At = reached; reached != v.listed {
			h.Reach("learned address")
		}
	}
	h.check(got == want, "status at %v:\ngot  %+v\nwant %+v", p.id, got, want)
	h.check(got.At != "" && (got.At == v.listed || got.At == v.learned), "%v: %v is not at %q", p.id, b, got.At)
	h.check((got.LastError == "") == got.LastErrorAt.IsZero(), "%v: an error without a time: %+v", p.id, got)
	h.check(got.LastError == "" || v.failures[got.LastErrorAt.UnixNano()], "%v: no such failure: %+v", p.id, got)
	h.check(got.LastError != net.ErrClosed.Error(), "%v reports its own close instead of the cause", p.id)
	h.check(!got.LastErrorAt.Before(lostAt), "%v lost a connection to %v without an error", p.id, b)
	if got.ForeignCluster != "" {
		h.Reach("foreign cluster")
		h.check(v.foreign[got.ForeignCluster], "%v has not heard from cluster %q", p.id, got.ForeignCluster)
	}
	if got.LastError != "" {
		// An error may go unlogged only after a warning in the last minute, and since connecting.
		since := got.LastErrorAt.Add(-time.Minute)
		if connectedAt := v.connectedAt(); connectedAt.Before(got.LastErrorAt) {
			since = latest(since, connectedAt)
		}
		h.check(!p.log.warnedAt[b].Before(since), "%v has not logged: %s", p.id, got.LastError)
	}
}

// connectedAt returns when the peer last became connected.
func (v *view) connectedAt() (t time.Time) {
	for _, l := range v.out {
		if !l.hello.Bulk {
			t = latest(t, l.established)
		}
	}
	return t
}

func latest(times ...time.Time) time.Time { return slices.MaxFunc(times, time.Time.Compare) }

// verifyLog checks that rejected handshakes are logged, and that no warning is repeated within a
// minute, unless the peer has connected meanwhile or there are too many different ones to remember.
func (h *harness) verifyLog(p *process) {
	log := &p.log
	log.mu.Lock()
	defer log.mu.Unlock()
	for ; log.verified < len(log.warnings); log.verified++ {
		w, others := log.warnings[log.verified], 0
		log.warnedAt[w.peer] = w.at
		repeated := false
		for i, other := range log.warnings {
			if i == log.verified || other.peer != w.peer || other.at.After(w.at) ||
				!other.at.After(p.views[w.peer].connectedAt()) {
				continue
			}
			// Goroutines log after they have asked the limiter, and may overtake each other meanwhile.
			// So a warning that has filled the limiter can follow w in the log, at the same instant.
			others++
			repeated = repeated || i < log.verified && other.text == w.text && w.at.Sub(other.at) < time.Minute
		}
		h.check(!repeated || others >= 16, "%v repeats the warning %q", p.id, w.text)
	}
	p.limiter.mu.Lock()
	defer p.limiter.mu.Unlock()
	h.check(len(p.limiter.logged) <= 16, "%v remembers %d errors of strangers", p.id, len(p.limiter.logged))
	for _, l := range p.accepted {
		h.check(!l.accepted.IsZero() || l.rejected.IsZero() || l.rejected.Sub(log.warnedAt[0]) <= time.Minute,
			"%v has not logged a rejected handshake", p.id)
	}
}

// A processLog holds the warnings of a process.
type processLog struct {
	transport atomic.Pointer[Transport]
	warnedAt  [lastNode + 1]time.Time // by peer; index 0 is for the warnings about no peer
	verified  int

	mu       sync.Mutex
	warnings []warning
}

type warning struct {
	at   time.Time
	peer paxos.NodeID
	text string
}

// networkError matches the errors that one dead peer causes, which count as one.
var networkError = regexp.MustCompile(`^(connection (refused|reset by peer|closed by peer)|i/o timeout|broken pipe)$`)

type logHandler struct {
	log  *processLog
	peer paxos.NodeID
}

func (h logHandler) Enabled(context.Context, slog.Level) bool { return true }
func (h logHandler) WithGroup(string) slog.Handler            { return h }

func (h logHandler) WithAttrs(attrs []slog.Attr) slog.Handler {
	if a, _ := attrs[0].Value.Any().(paxos.NodeID); a <= lastNode {
		h.peer = a
	}
	return h
}

func (h logHandler) Handle(_ context.Context, r slog.Record) error {
	if t := h.log.transport.Load(); t != nil {
		t.Status() // This deadlocks if the transport logs while it holds a lock that health checks need.
	}
	h.log.mu.Lock()
	defer h.log.mu.Unlock()
	for a := range r.Attrs {
		if a.Key == "error" && r.Level == slog.LevelWarn {
			text := networkError.ReplaceAllString(a.Value.String(), "a network error")
			h.log.warnings = append(h.log.warnings, warning{r.Time, h.peer, text})
		}
	}
	return nil
}
