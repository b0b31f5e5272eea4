package transport

import (
	"bytes"
	"context"
	"encoding/binary"
	"errors"
	"hash/crc32"
	"math"
	"multipaxos/internal/version"
	"net"
	"os"
	"strings"
	"syscall"
	"time"
)

// This file observes the connections of TestRandomOperations from outside the transport. It checks
// each write, deadline and close when it happens. The harness's mutex guards all fields.

// A link is what has happened on one connection.
type link struct {
	dialer, listener *process // dialer is nil for a stranger
	address          string   // the address that was dialed
	raw              net.Conn // the dialer's end, without the tap
	hello            hello
	helloSize        int
	validBytes       int // the offset of the first byte that the listener must reject

	// The dialer's end.
	dialing               end
	attempt               *attempt
	timeout               durationRange // of heartbeats
	mustRefuse, mayRefuse bool          // the acceptance
	replies               bytes.Buffer  // bytes of an incomplete reply
	acceptance            *reply
	established           time.Time // when it began to wait for heartbeats
	dialerClosed          time.Time
	frames                [][]byte // the frames that Send accepted for this connection
	ends                  []int    // the stream offset after each frame of which Write has seen the beginning
	rest                  []byte   // what remains to be written of the last frame
	offset                int      // bytes passed to Write
	heartbeats            int      // consecutive writes of nothing else
	inFlight              int      // bytes of the batch that is being written

	// The listener's end.
	listening          end
	order              int // position among the connections that Accept has returned
	accepted, rejected time.Time
	started            bool // it has begun to read the handshake
	superseded         bool // a later connection of the same kind has been accepted
	listenerClosed     bool
	listenerClosedAt   time.Time
	flipBit            int // if positive, selects a bit of the next read
	corrupt            bool
	read               int // bytes read before any rejection
	delivered          int // frames passed to receive
	inReceive          bool
}

func (l *link) sending() bool { return !l.established.IsZero() && l.dialerClosed.IsZero() }

// receiving includes a closed connection whose goroutine is blocked in receive.
func (l *link) receiving() bool {
	return !l.accepted.IsZero() && !l.superseded && (!l.listenerClosed || l.inReceive)
}

// queued returns the bytes in the send queue, except for a pending heartbeat.
func (l *link) queued() int {
	n := l.inFlight
	for _, frame := range l.frames[len(l.ends):] {
		n += frameHeaderSize + len(frame)
	}
	return n
}

// linkOf returns the link whose dialing end has the given address.
func (h *harness) linkOf(dialer net.Addr) *link {
	if h.links[dialer.String()] == nil {
		h.links[dialer.String()] = &link{validBytes: math.MaxInt}
	}
	return h.links[dialer.String()]
}

// An end is the state that both ends of a connection have.
type end struct {
	readBy, writeBy time.Time // deadlines
	reading         bool
	timeouts        int // consecutive reads that have timed out
	closed          bool
	failed          bool
	writeTimedOut   bool
	lastWrite       time.Time
}

// allowedWait returns the range of the time for which a read may wait. A read that has timed out is
// repeated once, with a third of the timeout.
func (e *end) allowedWait(timeout durationRange) durationRange {
	if e.timeouts > 0 {
		return durationRange{timeout.low / 3, timeout.high / 3}
	}
	return timeout
}

// finishRead records the result of a read. Only an established connection survives a timeout.
func (e *end) finishRead(err error, established bool) {
	e.reading = false
	if errors.Is(err, os.ErrDeadlineExceeded) {
		e.timeouts++
		e.failed = e.failed || !established || e.timeouts > 1
	} else if !errors.Is(err, net.ErrClosed) {
		e.timeouts, e.failed = 0, e.failed || err != nil
	}
}

func (e *end) finishWrite(err error) {
	e.lastWrite, e.writeTimedOut = time.Now(), errors.Is(err, os.ErrDeadlineExceeded)
	e.failed = e.failed || err != nil
}

type tap struct {
	net.Conn
	h   *harness
	l   *link
	end *end
}

func (c tap) SetDeadline(t time.Time) error {
	return errors.Join(c.SetReadDeadline(t), c.SetWriteDeadline(t))
}

func (c tap) SetReadDeadline(t time.Time) error {
	c.h.locked(func() {
		// After Close, the transport ends any read by a deadline, which is not that read's timeout.
		if endsReads := c.end.closed && t.Equal(time.Now()); !endsReads {
			c.end.readBy = t
		}
	})
	return c.Conn.SetReadDeadline(t)
}

func (c tap) SetWriteDeadline(t time.Time) error {
	c.h.locked(func() { c.end.writeBy = t })
	return c.Conn.SetWriteDeadline(t)
}

type durationRange struct{ low, high time.Duration }

func exactly(d time.Duration) durationRange { return durationRange{d, d} }

func (c tap) checkWait(what string, got time.Duration, want durationRange) {
	c.h.check(want.low <= got && got <= want.high,
		"timeout of %s: got %v, want %v to %v", what, got, want.low, want.high)
}

func (p *process) claim() claim { return claim{p.process, p.h.disks[p.id].Votes} }

func (p *process) interval() interval { return interval((p.silence / 3).Milliseconds()) }

// timeoutAtPeer returns how long a peer whose own timeout is in the given range must wait for p.
func (p *process) timeoutAtPeer(own durationRange) durationRange {
	needed := min(3*time.Duration(p.interval())*time.Millisecond, 10*time.Second)
	return durationRange{max(own.low, needed), max(own.high, needed)}
}

func (p *process) dial(ctx context.Context, network, address string) (net.Conn, error) {
	h := p.h
	if h.t.Failed() {
		<-ctx.Done() // A transport that dials without a pause would stop the clock.
	}
	h.mu.Lock()
	b := h.owners[address]
	h.check(b != 0 && b != p.id, "%v dials %q", p.id, address)
	deadline, _ := ctx.Deadline()
	h.check(time.Until(deadline) == p.silence, "%v gives a dial %v", p.id, time.Until(deadline))
	view := &p.views[b]
	attempt := p.beginAttempt(b)
	h.mu.Unlock()

	c, err := h.Dialer(host(p.id))(ctx, network, address)
	h.mu.Lock()
	defer h.mu.Unlock()
	if err != nil {
		if errors.Is(err, context.DeadlineExceeded) {
			err = &net.OpError{Op: "dial", Err: os.ErrDeadlineExceeded} // as from a net.Dialer
		}
		attempt.end = time.Now()
		view.fail()
		return nil, err
	}
	l := h.linkOf(c.LocalAddr())
	l.dialer, l.address, l.raw, l.attempt, view.out = p, address, c, attempt, append(view.out, l)
	return dialerTap{tap{c, h, l, &l.dialing}, view}, nil
}

type dialerTap struct {
	tap
	view *view
}

func (c dialerTap) Write(b []byte) (int, error) {
	l, size := c.l, len(b)
	c.h.locked(func() {
		if l.offset == 0 {
			b = c.checkHello(b)
		} else {
			c.checkFrames(b)
		}
		l.offset += len(b)
	})
	n, err := c.Conn.Write(b)
	c.h.mu.Lock()
	defer c.h.mu.Unlock()
	if c.end.finishWrite(err); err != nil {
		return n, err
	}
	if len(l.rest) == 0 {
		l.inFlight = 0
	}
	return size, nil
}

// checkHello checks that a hello tells the truth.
func (c dialerTap) checkHello(b []byte) []byte {
	l, p := c.l, c.l.dialer
	c.h.check(readMessage(bytes.NewReader(b), &l.hello) == nil, "the first write is not a hello")
	want := hello{Cluster: "test", Config: 7, From: p.id, At: p.advertised, To: c.h.owners[l.address],
		Bulk: l.hello.Bulk, Interval: p.interval(), Frames: p.frames, ID: p.cluster, Release: version.Release,
		claim: p.claim()}
	c.h.check(l.hello == want, "hello:\ngot  %+v\nwant %+v", l.hello, want)
	l.helloSize, l.timeout = len(b), c.view.timeouts[streamIndex(l.hello.Bulk)]
	return b
}

// checkFrames checks that the connection carries exactly the frames that were queued for it, in
// order.
func (c dialerTap) checkFrames(b []byte) {
	l := c.l
	c.h.check(len(b) <= 256<<10, "%d bytes share one write timeout", len(b))
	c.checkWait("a write", time.Until(c.end.writeBy), exactly(time.Minute))
	if l.heartbeats++; len(b) != frameHeaderSize || len(l.rest) > 0 {
		l.heartbeats = 0
	}
	c.h.check(l.heartbeats < 3 || cap(b) < 1<<10, "an idle connection retains a buffer of %d bytes", cap(b))
	for offset := l.offset; len(b) > 0; {
		if len(l.rest) == 0 {
			var frame []byte
			if next := len(l.ends); next < len(l.frames) && !bytes.HasPrefix(b, make([]byte, frameHeaderSize)) {
				frame = l.frames[next]
				l.ends = append(l.ends, offset+frameHeaderSize+len(frame))
			}
			if len(frame) > l.listener.maxFrame {
				c.h.Reach("frame too large for the receiver")
				l.validBytes = min(l.validBytes, offset)
			}
			l.rest = encodeFrame(frame)
			l.inFlight += len(l.rest)
		}
		n := min(len(b), len(l.rest))
		if !c.h.check(bytes.Equal(b[:n], l.rest[:n]), "%v wrote something other than the next frame", l.dialer.id) {
			return
		}
		b, l.rest, offset = b[n:], l.rest[n:], offset+n
	}
}

// encodeFrame repeats the wire format, so that a change on both sides is noticed.
func encodeFrame(payload []byte) []byte {
	b := binary.LittleEndian.AppendUint32(nil, uint32(len(payload)))
	b = binary.LittleEndian.AppendUint32(b, crc32.Checksum(payload, crc32.MakeTable(crc32.Castagnoli)))
	return append(b, payload...)
}

func handshakeWait(heartbeatTimeout time.Duration) time.Duration {
	return min(max(heartbeatTimeout, time.Second), 5*time.Second)
}

func (c dialerTap) Read(b []byte) (int, error) {
	l, delay := c.l, time.Duration(0)
	c.h.locked(func() {
		c.end.reading = true
		if l.acceptance == nil {
			delay, c.view.replyDelay = c.view.replyDelay, 0
			c.checkWait("the dialer's handshake", c.end.readBy.Sub(l.attempt.start),
				durationRange{handshakeWait(l.timeout.low), handshakeWait(l.timeout.high)})
			return
		}
		if l.established.IsZero() {
			l.established = time.Now()
			c.view.hear(l.acceptance.Votes)
			c.h.check(!c.end.failed, "%v uses a connection after a rejection, or to another cluster", l.dialer.id)
			c.h.check(!l.mustRefuse, "%v admits the old copy %v", l.dialer.id, l.acceptance.Votes)
		}
		c.checkWait("heartbeats", time.Until(c.end.readBy), c.end.allowedWait(l.listener.timeoutAtPeer(l.timeout)))
	})
	time.Sleep(delay)
	n, err := c.Conn.Read(b)
	c.h.mu.Lock()
	defer c.h.mu.Unlock()
	c.end.finishRead(err, l.sending())
	l.replies.Write(b[:n])
	var r reply
	if readMessage(bytes.NewReader(l.replies.Bytes()), &r) != nil {
		return n, err
	}
	l.replies.Reset()
	switch foreign := differ(r.ID, l.dialer.cluster); {
	case foreign:
		c.end.failed, c.view.foreign[r.ID] = true, true
	case r.Refused != "":
		c.end.failed = true
	case l.acceptance == nil:
		l.mustRefuse, l.mayRefuse = c.view.judge(c.h, l.listener, r.Votes)
	default:
		c.view.hear(r.Votes)
	}
	if l.acceptance == nil {
		l.acceptance = &r
	}
	return n, err
}

func (c dialerTap) Close() error {
	c.h.locked(func() {
		l := c.l
		if !l.dialerClosed.IsZero() {
			return
		}
		refused := l.established.IsZero() && (l.mayRefuse || l.acceptance != nil && c.view.hasRival(l.listener))
		c.h.check(c.end.failed || l.dialer.stopping || refused, "%v closed a working connection to %v", l.dialer.id,
			l.hello.To)
		if l.mustRefuse {
			c.h.Reach("old copy refused by the dialer")
		}
		c.end.closed = true
		l.dialerClosed, l.attempt.end = time.Now(), time.Now()
		l.attempt.resetsBackoff = !l.established.IsZero() && time.Since(l.attempt.start) > time.Second &&
			l.dialer.members.Has(l.hello.To)
		c.view.fail()
		c.adjustTimeout()
	})
	return c.Conn.Close()
}

// adjustTimeout follows the rule that the heartbeat timeout doubles when a short-lived connection
// times out, and is reset by one that lasts. The result is a range, because the transport counts
// from the attempt's first address, and the tap does not know which of two errors it saw first.
func (c dialerTap) adjustTimeout() {
	l, initial := c.l, c.l.dialer.silence
	next, lasted := &c.view.timeouts[streamIndex(l.hello.Bulk)], time.Since(l.attempt.start)
	double := func(d time.Duration) time.Duration { return max(initial, min(2*d, 10*time.Second)) }
	if c.end.timeouts > 0 || c.end.writeTimedOut {
		next.high = double(next.high)
	}
	switch {
	case l.established.IsZero():
	case lasted > 10*l.timeout.high:
		*next = exactly(initial)
	case lasted+max(initial, handshakeWait(l.timeout.high)) > 10*l.timeout.low:
		next.low = initial
	case c.end.timeouts > 1:
		c.h.Reach("longer heartbeat timeout")
		next.low = double(next.low)
	}
	if c.end.timeouts > 1 {
		c.h.Reach("heartbeat timeout")
	}
}

type tappedListener struct {
	net.Listener
	p *process
}

func (t tappedListener) Accept() (net.Conn, error) {
	h, fail := t.p.h, false
	h.locked(func() { fail, t.p.acceptErrors = t.p.acceptErrors > 0, max(t.p.acceptErrors-1, 0) })
	if fail {
		return nil, &net.OpError{Op: "accept", Err: syscall.EMFILE}
	}
	c, err := t.Listener.Accept()
	if err != nil {
		return nil, err
	}
	h.mu.Lock()
	defer h.mu.Unlock()
	l := h.linkOf(c.RemoteAddr())
	t.p.accepted = append(t.p.accepted, l)
	l.listener, l.order = t.p, len(t.p.accepted)
	return listenerTap{tap{c, h, l, &l.listening}}, nil
}

type listenerTap struct{ tap }

func (c listenerTap) Read(b []byte) (int, error) {
	l := c.l
	c.h.locked(func() {
		switch own := 10 * l.listener.silence; {
		case !l.rejected.IsZero():
			c.checkWait("a rejected connection", c.end.readBy.Sub(l.rejected), exactly(time.Second))
		case !l.accepted.IsZero():
			timeout := l.dialer.timeoutAtPeer(exactly(own))
			c.checkWait("frames", time.Until(c.end.readBy), c.end.allowedWait(timeout))
		case !l.started:
			c.checkWait("the listener's handshake", time.Until(c.end.readBy), exactly(5*time.Second))
		}
		c.h.check(len(b) <= 2*(64<<10+l.read), "%d bytes are allocated after only %d have arrived", len(b), l.read)
		c.end.reading, l.started = true, true
	})
	n, err := c.Conn.Read(b)
	c.h.mu.Lock()
	defer c.h.mu.Unlock()
	established := !l.accepted.IsZero() && l.rejected.IsZero()
	if c.end.finishRead(err, established); established && l.flipBit > 0 && n > 0 {
		c.h.Reach("corrupt frame")
		i := l.flipBit / 8 % n
		b[i] ^= 1 << (l.flipBit % 8)
		l.validBytes, l.flipBit, l.corrupt = min(l.validBytes, l.read+i), 0, true
	}
	if l.rejected.IsZero() {
		l.read += n
	}
	return n, err
}

// Write checks that a reply tells the truth, and that each acceptance and rejection is justified.
func (c listenerTap) Write(b []byte) (int, error) {
	l, p, size := c.l, c.l.listener, len(b)
	var r reply
	c.h.locked(func() {
		c.h.check(readMessage(bytes.NewReader(b), &r) == nil, "the listener wrote something other than a reply")
		c.checkWait("a reply", time.Until(c.end.writeBy), durationRange{0, max(10*time.Second, p.silence)})
		want := reply{Refused: r.Refused, ID: p.cluster}
		if r.Refused == "" {
			if want.claim = p.claim(); l.accepted.IsZero() {
				want.Interval, want.At, want.Release = p.interval(), p.advertised, version.Release
			}
		}
		if strings.Contains(r.Refused, "is an old copy") {
			want.Remembered = r.Remembered
			c.h.check(isOlder(l.hello.Votes, r.Remembered), "%v remembers no later report: %+v", p.id, r)
		}
		c.h.check(r == want, "reply of %v:\ngot  %+v\nwant %+v", p.id, r, want)
		c.checkDecision(r.Refused)
	})
	n, err := c.Conn.Write(b)
	c.h.mu.Lock()
	defer c.h.mu.Unlock()
	if c.end.finishWrite(err); r.Refused != "" {
		l.rejected = time.Now()
	} else if err == nil && l.accepted.IsZero() && l.dialer != nil {
		l.accepted = time.Now()
		p.views[l.dialer.id].addInbound(c.h, l)
	}
	if err == nil {
		n = size
	}
	return n, err
}

func (c listenerTap) checkDecision(refusal string) {
	l, p := c.l, c.l.listener
	must, may := false, c.end.failed || p.stopping
	switch {
	case l.dialer == nil:
		must = true
	case !l.accepted.IsZero():
		if may = may || l.read > l.validBytes; refusal != "" {
			p.views[l.dialer.id].fail()
		}
	case differ(l.hello.ID, p.cluster):
		must = true
	case !may:
		v := &p.views[l.dialer.id]
		if must, may = v.judge(c.h, l.dialer, l.hello.Votes); must {
			c.h.Reach("old copy refused by the listener")
		}
		// The listener remembers a node of its cluster that it rejects, so that the status says why.
		if refusal != "" && v.known.IsZero() {
			v.known, v.listed = time.Now(), withoutLocalhost(l.hello.At)
		}
	}
	c.h.check(refusal != "" || !must, "%v accepted the hello %+v", p.id, l.hello)
	c.h.check(refusal == "" || must || may, "%v rejected %v without a cause: %s", p.id, l.hello.From, refusal)
}

// Close does not take a rejection as a cause: the dialer must get time to read the reason.
func (c listenerTap) Close() error {
	c.h.locked(func() {
		l, p := c.l, c.l.listener
		displaced := !l.accepted.IsZero() && p.views[l.dialer.id].hasRival(l.dialer)
		c.h.check(l.listenerClosed || c.end.failed || p.stopping || l.superseded || displaced,
			"%v closed a working connection from %v", p.id, l.hello.From)
		c.end.closed = true
		l.listenerClosed, l.listenerClosedAt = true, time.Now()
	})
	return c.Conn.Close()
}

func differ(cluster, other string) bool { return cluster != "" && other != "" && cluster != other }
