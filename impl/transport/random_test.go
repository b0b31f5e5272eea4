package transport

import (
	"bytes"
	"encoding/binary"
	"fmt"
	"log/slog"
	"math/rand/v2"
	"slices"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"multipaxos/impl/paxos"
)

const (
	configured = 2 // N1 and N2 are in every node's options
	lastNode   = 3 // N3 is only in its own

	harnessMaxFrame = 300 << 10 // more than a connection of package memnet buffers
	harnessMaxQueue = 100 << 10

	// longestSilence is the longest that a dialer may keep a connection on which nothing arrives.
	longestSilence = maxReadTimeout + maxReadTimeout/heartbeatsPerTimeout
)

// TestRandomOperations runs transports through restarts, network faults, full queues and changes of
// membership and address. After each operation, everything that they report must follow from what
// has happened on their connections. A seed fixes the operations, but not the transports' backoff
// or the order of their goroutines, so reproducing a failure may take -count.
func TestRandomOperations(t *testing.T) {
	seeds := 100
	if testing.Short() {
		seeds = 12
	}
	reached, ran := map[string]int{}, 0
	for seed := range seeds {
		t.Run(fmt.Sprint("seed=", seed), func(t *testing.T) {
			ran++
			withNet(t, func(t *testing.T, n testNet) {
				h := &harness{testNet: n, random: rand.New(rand.NewPCG(uint64(seed), 0)), reached: reached,
					links: map[string]*link{}, owners: map[string]paxos.Address{}}
				h.run(150)
			})
		})
	}
	if ran < seeds || t.Failed() {
		return
	}
	t.Log(reached)
	for _, situation := range []string{"delivery", "full queue", "frame larger than the queue", "frame too large",
		"no connection", "queued frame dropped", "heartbeat timeout", "foreign cluster", "learned address",
		"late handshake of an earlier process"} {
		assert.NotZero(t, reached[situation], "no seed reached the situation %q", situation)
	}
}

type harness struct {
	testNet
	random *rand.Rand
	nodes  [lastNode + 1]*process

	mu      sync.Mutex
	links   map[string]*link // by the address of the dialing end
	owners  map[string]paxos.Address
	sent    []sentFrame // by the number with which the frame begins
	voted   [lastNode + 1]paxos.Slot
	reached map[string]int
}

type sentFrame struct {
	link  *link
	index int
}

// A process is a node from one start to the next.
type process struct {
	*Transport
	h                 *harness
	id                paxos.Address
	at, cluster       string
	members           paxos.Addresses
	views             [lastNode + 1]view
	accepts           int
	stopping, stopped bool
}

// check may be called from any goroutine.
func (h *harness) check(ok bool, format string, args ...any) bool {
	h.t.Helper()
	if !ok {
		h.t.Errorf(format, args...)
	}
	return ok
}

func (h *harness) locked(f func()) {
	h.mu.Lock()
	defer h.mu.Unlock()
	f()
}

func pick[T any](h *harness, choices ...T) T { return choices[h.random.IntN(len(choices))] }

func movedAddress(a paxos.Address, move int) string { return fmt.Sprint(host(a), ":", 7000+move) }

func (h *harness) run(steps int) {
	for a := paxos.Address(1); a <= lastNode; a++ {
		for move := range 3 {
			h.owners[movedAddress(a, move)] = a
		}
	}
	defer func() {
		for _, p := range h.nodes[1:] {
			p.stop()
		}
		assert.Zero(h.t, h.OpenConns(), "connections remain after Close")
	}()
	for a := paxos.Address(1); a <= lastNode; a++ {
		h.restart(a)
	}
	for range steps {
		h.verify()
		h.step()
	}
	h.requireRecovery()
}

func (h *harness) step() {
	a := paxos.Address(1 + h.random.IntN(lastNode))
	b := 1 + (a+paxos.Address(h.random.IntN(lastNode-1)))%lastNode
	p, bulk := h.nodes[a], pick(h, false, true)
	switch n := h.random.IntN(100); {
	case n < 25:
		h.send(p, b, bulk, pick(h, 0, 4, 5, 100, 3000, 70<<10, harnessMaxFrame+1))
	case n < 30:
		// Fill the connection's buffer, and then the queue up to its last byte.
		h.Block(host(a), host(b))
		h.send(p, b, bulk, pick(h, harnessMaxFrame, 256<<10-frameHeaderSize))
		h.send(p, b, bulk, 40<<10)
		h.send(p, b, bulk, 100)
		h.send(p, b, bulk, harnessMaxQueue-40<<10-100-3*frameHeaderSize+pick(h, -8, 0, 1))
		if pick(h, false, true) {
			h.Heal()
		}
	case n < 55:
		time.Sleep(pick(h, time.Millisecond, 30*time.Millisecond, 400*time.Millisecond, 1500*time.Millisecond))
	case n < 57:
		h.Block(host(a), host(b))
	case n < 67:
		h.Heal()
	case n < 70:
		h.Reset(host(a))
	case n < 71:
		h.Forget(host(a))
	case n < 75:
		h.SetLatency(pick(h, 0, 0, time.Millisecond, 200*time.Millisecond))
	case n < 76:
		p.stop()
	case n < 80:
		h.restart(a)
	case n < 82:
		// Restart a node while its handshakes are in flight, and let the new ones overtake them.
		h.SetLatency(400 * time.Millisecond)
		h.restart(a)
		h.verify()
		h.SetLatency(0)
		h.restart(a)
	case n < 87:
		members := paxos.AddressesOf(pick(h, []paxos.Address{a}, []paxos.Address{a, b}, []paxos.Address{1, 2, 3})...)
		p.members = members
		p.SetMembers(members)
	case n < 95:
		h.setAddress(p, b, pick(h, h.nodes[b].at, h.nodes[b].at, movedAddress(b, h.random.IntN(3))))
	default:
		h.locked(func() { h.voted[a]++ })
	}
}

func (p *process) stop() {
	if p != nil && !p.stopped {
		p.h.locked(func() { p.stopping = true })
		assert.NoError(p.h.t, p.Close())
		p.h.locked(func() { p.stopped = true })
	}
}

// restart starts a node again, possibly at another address, in another release or in another cluster.
func (h *harness) restart(a paxos.Address) {
	h.nodes[a].stop()
	p := &process{h: h, id: a, at: movedAddress(a, pick(h, 0, 0, 0, 1, 2)),
		cluster: pick(h, "ours", "ours", "ours", "ours", "", "theirs")}
	o := h.options(a, configured)
	o.Members[a] = p.at
	for b := range p.views {
		v := &p.views[b]
		v.foreign, v.failures = map[string]bool{}, map[int64]bool{}
		if v.listed = o.Members[paxos.Address(b)]; v.listed != "" {
			v.known = time.Now()
		}
	}
	p.members = paxos.AddressesOf(1, 2, a)
	o.Dial, o.Listener, o.Log = p.dial, tappedListener{h.listen(p.at), p}, slog.New(slog.DiscardHandler)
	o.MaxFrame, o.MaxQueue, o.Frames = harnessMaxFrame, harnessMaxQueue, h.random.IntN(100)
	o.ClusterID = func() string { return p.cluster }
	o.Votes = func() (v Votes) {
		h.locked(func() { v = Votes{Disk: paxos.DiskID(a), Last: h.voted[a]} })
		return v
	}
	var err error
	p.Transport, err = Start(o, p.receive)
	require.NoError(h.t, err)
	h.nodes[a] = p
}

func (h *harness) setAddress(p *process, b paxos.Address, address string) {
	h.locked(func() {
		v := &p.views[b]
		if v.learned, v.learnedAt = address, time.Now(); v.known.IsZero() {
			v.known, v.listed = time.Now(), address
		}
	})
	require.Equal(h.t, !p.stopped, p.SetAddress(b, address))
}

// send sends a frame, which must be accepted unless there is a cause to refuse it.
func (h *harness) send(p *process, to paxos.Address, bulk bool, size int) {
	synctest.Wait()
	h.mu.Lock()
	frame := bytes.Repeat([]byte{byte(len(h.sent))}, size)
	copy(frame, binary.LittleEndian.AppendUint32(nil, uint32(len(h.sent))))
	v := &p.views[to]
	l := h.only(v.out, bulk, (*link).sending)
	cause := ""
	switch {
	case size == 0 || v.known.IsZero():
		cause = "no frame or no peer"
	case size > harnessMaxFrame:
		cause = "frame too large"
		v.failures[time.Now().UnixNano()] = true
	case l == nil:
		cause = "no connection"
	case l.queued() > 0:
		// A heartbeat may be waiting behind the write that is blocked.
		room := harnessMaxQueue - l.queued() - frameHeaderSize - size
		if room < 0 || room < frameHeaderSize && p.pendingHeartbeat(to, bulk, l) {
			cause = "full queue"
		}
	case size > harnessMaxQueue:
		h.reached["frame larger than the queue"]++
	}
	want := cause == ""
	if want {
		h.sent = append(h.sent, sentFrame{l, len(l.frames)})
		l.frames = append(l.frames, bytes.Clone(frame))
	} else if cause != "no frame or no peer" {
		if h.reached[cause]++; cause != "frame too large" {
			v.refused++
		}
	}
	h.mu.Unlock()
	require.Equal(h.t, want, p.Send(to, frame, bulk), "%v sends %d bytes to %v; cause to refuse: %q",
		p.id, size, to, cause)
	clear(frame) // Send must have copied it.
}

// pendingHeartbeat reports whether a heartbeat is queued, which cannot be seen on the connection.
func (p *process) pendingHeartbeat(to paxos.Address, bulk bool, l *link) bool {
	q := p.peer(to).streams[streamIndex(bulk)].sendQueue
	q.mu.Lock()
	defer q.mu.Unlock()
	return len(q.pending) == l.queued()-l.inFlight+frameHeaderSize
}

// receive checks that a frame is whole, and the next one of its connection.
func (p *process) receive(from paxos.Address, frame []byte) {
	h := p.h
	h.mu.Lock()
	defer h.mu.Unlock()
	if !h.check(len(frame) >= 4 && int(binary.LittleEndian.Uint32(frame)) < len(h.sent), "unknown frame %.20q", frame) {
		return
	}
	sent := h.sent[binary.LittleEndian.Uint32(frame)]
	l := sent.link
	h.check(!p.stopped, "%v received a frame after Close", p.id)
	h.check(l.listener == p && l.dialer.id == from, "%v received a frame of another connection from %v", p.id, from)
	h.check(sent.index == l.delivered, "got frame %d of a connection, want %d", sent.index, l.delivered)
	h.check(bytes.Equal(frame, l.frames[sent.index]), "frame %d has changed", sent.index)
	l.delivered++
	h.reached["delivery"]++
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

// verify waits until the transports are idle, and compares their reports with the views.
func (h *harness) verify() {
	synctest.Wait()
	h.mu.Lock()
	defer h.mu.Unlock()
	for _, p := range h.nodes[1:] {
		if p.stopped {
			continue
		}
		status := p.Status()
		for b := paxos.Address(1); b <= lastNode; b++ {
			if b == p.id {
				continue
			}
			v := &p.views[b]
			h.verifyInbound(p, b)
			connected := h.only(v.out, false, (*link).sending) != nil
			h.check(p.Connected(b) == connected, "%v: Connected(%v) is not %v", p.id, b, connected)
			if v.known.IsZero() || !p.members.Has(b) && !slices.ContainsFunc(v.in, (*link).receiving) {
				continue
			}
			require.NotEmpty(h.t, status, "%v omits %v", p.id, b)
			h.verifyStatus(p, b, status[0])
			status = status[1:]
		}
		require.Empty(h.t, status, "%v lists a node that is neither a member nor connected", p.id)
	}
	if h.t.Failed() {
		h.t.FailNow()
	}
}

func (h *harness) verifyInbound(p *process, b paxos.Address) {
	v := &p.views[b]
	received, understands := 0, 0
	var newest [2]int
	for _, l := range v.in {
		arrived, _ := slices.BinarySearch(l.ends, l.read+1)
		h.check(l.delivered == arrived, "%v has read %d frames, but delivered %d", p.id, arrived, l.delivered)
		if l.hello.Bulk {
			received += l.read - l.helloSize
		}
		newest[streamIndex(l.hello.Bulk)] = max(newest[streamIndex(l.hello.Bulk)], l.order)
	}
	for _, bulk := range []bool{false, true} {
		l := h.only(v.in, bulk, (*link).receiving)
		h.check(l == nil || l.order == newest[streamIndex(bulk)], "%v kept an older connection of %v", p.id, b)
	}
	if v.newest != nil {
		understands = v.newest.dialer.options.Frames
	}
	h.check(p.Received(b) == uint64(received), "%v: Received(%v): got %d, want %d", p.id, b, p.Received(b), received)
	h.check(p.Understands(b) == understands, "%v: Understands(%v): got %d, want %d",
		p.id, b, p.Understands(b), understands)
}

func (h *harness) verifyStatus(p *process, b paxos.Address, got Peer) {
	v := &p.views[b]
	want := got // The fields that may have several values are checked below.
	want.Address, want.Since, want.Voted, want.Sent, want.Dropped = b, v.known, v.voted, 0, v.refused
	want.Connected = h.only(v.out, false, (*link).sending) != nil
	want.Receiving = h.only(v.in, false, (*link).receiving) != nil
	var reachedAt, lostAt time.Time
	reached := "" // the address of the last handshake, unless two at that time differ
	for _, l := range v.out {
		if l.established.IsZero() {
			continue
		}
		want.Sent += uint64(len(l.ends))
		if l.sending() {
			h.check(time.Since(l.lastHeard) <= longestSilence, "%v keeps a silent connection to %v", p.id, b)
			h.check(!l.dialerFailed, "%v keeps a failed connection to %v", p.id, b)
		} else if unsent := len(l.frames) - len(l.ends); unsent > 0 {
			want.Dropped += uint64(unsent)
			h.reached["queued frame dropped"]++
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
	// The handshakes of a node that is not in the options also set the address.
	if b <= configured && (reached == v.listed || reached == v.learned && reachedAt.After(v.learnedAt)) {
		if want.At = reached; reached != v.listed {
			h.reached["learned address"]++
		}
	}
	h.check(got == want, "status at %v:\ngot  %+v\nwant %+v", p.id, got, want)
	h.check(got.At != "" && (got.At == v.listed || got.At == v.learned), "%v: %v is not at %q", p.id, b, got.At)
	h.check((got.LastError == "") == got.LastErrorAt.IsZero(), "%v: an error without a time: %+v", p.id, got)
	h.check(got.LastError == "" || v.failures[got.LastErrorAt.UnixNano()], "%v: no such failure: %+v", p.id, got)
	h.check(!got.LastErrorAt.Before(lostAt), "%v lost a connection to %v without an error", p.id, b)
	if got.ForeignCluster != "" {
		h.reached["foreign cluster"]++
		h.check(v.foreign[got.ForeignCluster], "%v has not heard from cluster %q", p.id, got.ForeignCluster)
	}
}

func latest(times ...time.Time) time.Time { return slices.MaxFunc(times, time.Time.Compare) }

// requireRecovery ends all faults. Members of one cluster must then deliver each other's frames.
func (h *harness) requireRecovery() {
	h.Heal()
	h.SetLatency(0)
	for _, p := range h.nodes[1:] {
		if p.stopped {
			h.restart(p.id)
		}
	}
	eachPair := func(f func(p, q *process)) {
		for _, p := range h.nodes[1:] {
			for _, q := range h.nodes[1:] {
				if p != q {
					h.verify()
					f(p, q)
				}
			}
		}
	}
	eachPair(func(p, q *process) {
		p.members = paxos.AddressesOf(1, 2, 3)
		p.SetMembers(p.members)
		h.setAddress(p, q.id, q.at)
	})
	time.Sleep(longestSilence + handshakeTimeout)
	eachPair(func(p, q *process) {
		foreign := ""
		if differ(p.cluster, q.cluster) {
			foreign = q.cluster
		}
		status := p.Status()
		got := status[slices.IndexFunc(status, func(s Peer) bool { return s.Address == q.id })]
		require.Equal(h.t, foreign, got.ForeignCluster, "%v about %v", p.id, q.id)
		for _, bulk := range []bool{false, true} {
			var before, after int
			h.locked(func() { before = h.reached["delivery"] })
			h.send(p, q.id, bulk, 100)
			synctest.Wait()
			h.locked(func() { after = h.reached["delivery"] })
			require.Equal(h.t, foreign == "", after > before, "delivery from %v to %v: %+v", p.id, q.id, got)
		}
	})
}
