package transport

import (
	"bytes"
	"context"
	"errors"
	"net"
	"os"
	"time"

	"multipaxos/impl/paxos"
)

// This file observes the connections of TestRandomOperations from outside the transport. The
// harness's mutex guards all fields.

// A link is what has happened on one connection.
type link struct {
	dialer, listener *process
	address          string // the address that was dialed
	hello            hello
	helloSize        int

	// The dialer's end.
	replies      bytes.Buffer // bytes of an incomplete reply
	established  time.Time    // when it read the listener's acceptance
	lastHeard    time.Time
	dialerFailed bool // it has met an error or a rejection, and must close
	timedOut     bool // the last read has timed out, so it may close
	dialerClosed time.Time
	frames       [][]byte // the frames that Send accepted for this connection
	ends         []int    // the stream offset after each frame that was passed to Write
	offset       int      // bytes passed to Write
	inFlight     int      // bytes of a Write that has not returned

	// The listener's end.
	order              int // position among the accepted connections
	accepted, rejected bool
	listenerClosed     bool
	read               int // bytes read before any rejection
	delivered          int // frames passed to receive
}

func (l *link) sending() bool   { return !l.established.IsZero() && l.dialerClosed.IsZero() }
func (l *link) receiving() bool { return l.accepted && !l.listenerClosed }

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
		h.links[dialer.String()] = &link{}
	}
	return h.links[dialer.String()]
}

func (p *process) dial(ctx context.Context, network, address string) (net.Conn, error) {
	c, err := p.h.Dialer(host(p.id))(ctx, network, address)
	p.h.mu.Lock()
	defer p.h.mu.Unlock()
	view := &p.views[p.h.owners[address]]
	if err != nil {
		view.failures[time.Now().UnixNano()] = true
		return nil, err
	}
	l := p.h.linkOf(c.LocalAddr())
	l.dialer, l.address, view.out = p, address, append(view.out, l)
	return dialerTap{c, p.h, l, view}, nil
}

type dialerTap struct {
	net.Conn
	h    *harness
	l    *link
	view *view
}

// Write checks that the connection carries exactly the frames that were queued for it, in order.
func (c dialerTap) Write(b []byte) (int, error) {
	l, r := c.l, bytes.NewReader(b)
	c.h.mu.Lock()
	if l.offset == 0 {
		l.helloSize = len(b)
		c.h.check(readMessage(r, &l.hello) == nil, "the first write is not a hello")
	}
	for r.Len() > 0 {
		frame, err := readFrame(r, nil, harnessMaxFrame)
		next := len(l.ends)
		if err == nil && len(frame) == 0 {
			continue
		}
		if !c.h.check(err == nil && next < len(l.frames) && bytes.Equal(frame, l.frames[next]),
			"%v wrote something other than the next frame of the connection (%v)", l.dialer.id, err) {
			break
		}
		l.ends = append(l.ends, l.offset+len(b)-r.Len())
	}
	l.offset, l.inFlight = l.offset+len(b), len(b)
	c.h.mu.Unlock()

	n, err := c.Conn.Write(b)
	c.h.mu.Lock()
	defer c.h.mu.Unlock()
	l.inFlight, l.dialerFailed = 0, l.dialerFailed || err != nil
	return n, err
}

func (c dialerTap) Read(b []byte) (int, error) {
	n, err := c.Conn.Read(b)
	c.h.mu.Lock()
	defer c.h.mu.Unlock()
	l := c.l
	if l.timedOut = errors.Is(err, os.ErrDeadlineExceeded); l.timedOut && l.sending() {
		c.h.reached["heartbeat timeout"]++
		c.h.check(time.Since(l.lastHeard) >= DefaultSilence, "timeout after only %v", time.Since(l.lastHeard))
	}
	l.dialerFailed = l.dialerFailed || err != nil && !l.timedOut && !errors.Is(err, net.ErrClosed)
	l.replies.Write(b[:n])
	var r reply
	if readMessage(bytes.NewReader(l.replies.Bytes()), &r) != nil {
		return n, err
	}
	l.replies.Reset()
	l.lastHeard = time.Now()
	if r.Refused != "" {
		l.dialerFailed = true
		if differ(r.ID, l.dialer.cluster) {
			c.view.foreign[r.ID] = true
		}
		return n, err
	}
	if l.established.IsZero() {
		l.established = time.Now()
	}
	c.view.voted = max(c.view.voted, r.Last)
	return n, err
}

func (c dialerTap) Close() error {
	c.h.mu.Lock()
	if l := c.l; l.dialerClosed.IsZero() {
		c.h.check(l.dialerFailed || l.timedOut || l.dialer.stopping, "%v closed a working connection", l.dialer.id)
		l.dialerClosed = time.Now()
		c.view.failures[time.Now().UnixNano()] = true
	}
	c.h.mu.Unlock()
	return c.Conn.Close()
}

type tappedListener struct {
	net.Listener
	p *process
}

func (t tappedListener) Accept() (net.Conn, error) {
	c, err := t.Listener.Accept()
	if err != nil {
		return nil, err
	}
	h := t.p.h
	h.mu.Lock()
	defer h.mu.Unlock()
	l := h.linkOf(c.RemoteAddr())
	t.p.accepts++
	l.listener, l.order = t.p, t.p.accepts
	return listenerTap{c, h, l}, nil
}

type listenerTap struct {
	net.Conn
	h *harness
	l *link
}

func (c listenerTap) Read(b []byte) (int, error) {
	n, err := c.Conn.Read(b)
	c.h.mu.Lock()
	defer c.h.mu.Unlock()
	if l := c.l; !l.rejected {
		l.read += n
		if err != nil && l.accepted {
			l.listener.views[l.dialer.id].failures[time.Now().UnixNano()] = true
		}
	}
	return n, err
}

// Write checks that the listener accepts a complete hello if and only if the clusters match.
func (c listenerTap) Write(b []byte) (int, error) {
	n, err := c.Conn.Write(b)
	c.h.mu.Lock()
	defer c.h.mu.Unlock()
	l := c.l
	var r reply
	c.h.check(readMessage(bytes.NewReader(b), &r) == nil, "the listener wrote something other than a reply")
	if !l.accepted && !l.rejected && l.read > 0 {
		c.h.check((r.Refused != "") == differ(l.dialer.cluster, l.listener.cluster),
			"cluster %q answered cluster %q with the refusal %q", l.listener.cluster, l.dialer.cluster, r.Refused)
		if l.accepted = r.Refused == "" && err == nil; l.accepted {
			l.listener.views[l.dialer.id].addInbound(c.h, l)
		}
	}
	l.rejected = l.rejected || r.Refused != ""
	return n, err
}

func (c listenerTap) Close() error {
	c.h.mu.Lock()
	c.l.listenerClosed = true
	c.h.mu.Unlock()
	return c.Conn.Close()
}

// A view is what one process is entitled to report about a peer.
type view struct {
	known           time.Time // when the process first had an address of the peer
	listed, learned string
	learnedAt       time.Time
	out, in         []*link
	newest          *link // the inbound connection that was accepted last
	refused         uint64
	voted           paxos.Slot
	foreign         map[string]bool // the IDs of other clusters that have answered
	failures        map[int64]bool  // the times at which something failed
}

func (v *view) addInbound(h *harness, l *link) {
	if v.in = append(v.in, l); v.known.IsZero() {
		v.known = time.Now()
	}
	if v.newest != nil && v.newest.order > l.order {
		if v.newest.dialer != l.dialer {
			h.reached["late handshake of an earlier process"]++
		}
		return
	}
	if v.newest = l; l.hello.From > configured {
		v.listed = l.hello.At
	}
}

func differ(cluster, other string) bool { return cluster != "" && other != "" && cluster != other }
