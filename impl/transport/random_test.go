package transport

import (
	"bytes"
	"encoding/binary"
	"flag"
	"fmt"
	"log/slog"
	"net"
	"slices"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"multipaxos/impl/internal/testutil/seeded"
	"multipaxos/impl/paxos"
)

var firstSeed = flag.Uint64("first-seed", 0, "first seed of each random test")

const (
	configured = 2 // N1 and N2 are in every node's options
	lastNode   = 3 // N3 is only in its own

	bufferSize      = 256 << 10 // the buffer size of a memnet connection
	harnessMaxQueue = 100 << 10
)

// TestRandomOperations runs transports through restarts, network faults, full queues, blocked
// receivers, invalid handshakes, old copies of a data directory, and changes of membership and
// address. Everything that they write, wait for, close, log and report must follow from what has
// happened on their connections. A seed fixes the operations, but not the transports' backoff or
// the order of their goroutines, so reproducing a failure may take -count.
func TestRandomOperations(t *testing.T) {
	seeded.Test{First: *firstSeed, Seeds: 60, Short: 6, Situations: []string{
		"delivery", "full queue", "frame larger than the queue", "frame too large", "no connection",
		"queued frame dropped", "heartbeat timeout", "longer heartbeat timeout", "foreign cluster", "learned address",
		"late handshake of an earlier process", "blocked receiver", "corrupt frame", "frame too large for the receiver",
		"handshake waits", "old copy refused by the dialer", "old copy refused by the listener", "overtaken report",
		"damaged reports", "saved report",
	}}.Run(t, func(t *testing.T, r *seeded.Run) {
		withNet(t, func(t *testing.T, n testNet) {
			h := &harness{testNet: n, Run: r, dir: t.TempDir(), links: map[string]*link{},
				owners: map[string]paxos.NodeID{}, largeFrames: r.IntN(15) == 0}
			h.run(150)
		})
	})
}

type harness struct {
	testNet
	*seeded.Run
	dir         string
	owners      map[string]paxos.NodeID
	nodes       [lastNode + 1]*process
	strangers   []net.Conn
	largeFrames bool // They are costly, so few seeds have them.

	mu    sync.Mutex
	links map[string]*link // keyed by the dialer's address
	sent  []sentFrame      // indexed by the number with which a frame begins
	disks [lastNode + 1]directory
}

type sentFrame struct {
	link  *link
	index int
}

// A process is a node from one start to the next.
type process struct {
	*Transport
	h          *harness
	id         paxos.NodeID
	at         string
	advertised string // at, as its options spell it
	silence    time.Duration
	maxFrame   int
	frames     int
	started    time.Time
	log        processLog

	// Guarded by the harness's mutex.
	cluster           string
	members           paxos.Addresses
	views             [lastNode + 1]view
	accepted          []*link
	acceptErrors      int
	blockedUntil      [2]time.Time // receive returns no earlier; indexed by streamIndex
	stopping, stopped bool
}

// check may be called from any goroutine.
func (h *harness) check(ok bool, format string, args ...any) bool {
	if !ok {
		h.t.Helper()
		h.t.Errorf(format, args...)
	}
	return ok
}

func (h *harness) locked(f func()) {
	h.mu.Lock()
	defer h.mu.Unlock()
	f()
}

func pick[T any](r interface{ IntN(int) int }, choices ...T) T { return choices[r.IntN(len(choices))] }

// movedAddress returns one of a node's three addresses. N3's last one is on N1's host.
func movedAddress(a paxos.NodeID, move int) string {
	if a == lastNode && move == 2 {
		return host(1) + ":7003"
	}
	return fmt.Sprint(host(a), ":", 7000+move)
}

func withoutLocalhost(address string) string {
	return strings.Replace(address, "localhost:", "127.0.0.1:", 1)
}

// anySpelling sometimes writes N1's host as localhost.
func (h *harness) anySpelling(address string) string {
	return strings.Replace(address, "127.0.0.1:", pick(h, "127.0.0.1:", "localhost:"), 1)
}

func (h *harness) run(steps int) {
	for a := paxos.NodeID(1); a <= lastNode; a++ {
		for move := range 3 {
			h.owners[movedAddress(a, move)] = a
		}
	}
	defer func() {
		for _, p := range h.nodes[1:] {
			p.stop()
		}
		h.closeStrangers()
		assert.Zero(h.t, h.OpenConns(), "connections remain after Close")
	}()
	for a := paxos.NodeID(1); a <= lastNode; a++ {
		h.restart(a)
	}
	for range steps {
		h.verify()
		h.step()
	}
	h.verify()
	h.requireRecovery()
}

func (h *harness) step() {
	a := paxos.NodeID(1 + h.IntN(lastNode))
	b := 1 + (a+paxos.NodeID(h.IntN(lastNode-1)))%lastNode
	p, bulk := h.nodes[a], pick(h, false, true)
	switch n := h.IntN(120); {
	case n < 25:
		h.send(p, b, bulk, pick(h, 0, 4, 5, 100, 3000, 70<<10, 70<<10+1, p.maxFrame, p.maxFrame+1))
	case n < 30:
		// Fill the connection's buffer, and then the queue up to its last byte.
		h.Block(host(a), host(b))
		h.send(p, b, bulk, pick(h, 300<<10, bufferSize-frameHeaderSize))
		h.send(p, b, bulk, 40<<10)
		h.send(p, b, bulk, 100)
		h.send(p, b, bulk, harnessMaxQueue-40<<10-100-3*frameHeaderSize+pick(h, -8, 0, 1))
		if pick(h, false, true) {
			h.Heal()
		}
	case n < 54:
		time.Sleep(pick(h, time.Millisecond, 30*time.Millisecond, 400*time.Millisecond, 1500*time.Millisecond))
	case n < 55:
		time.Sleep(pick(h, 6*time.Second, 15*time.Second))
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
	case n < 81:
		h.restart(a)
	case n < 83:
		// Restart a node while its handshakes are in flight, and let the new ones overtake them.
		h.SetLatency(400 * time.Millisecond)
		h.restart(a)
		h.verify()
		h.SetLatency(0)
		h.restart(a)
	case n < 88:
		h.setMembers(p, pick(h, []paxos.NodeID{a}, []paxos.NodeID{a, b}, []paxos.NodeID{1, 2, 3})...)
	case n < 96:
		h.setAddress(p, b, pick(h, h.nodes[b].at, h.nodes[b].at, movedAddress(b, h.IntN(3))))
	case n < 104:
		h.vote(a)
	case n < 106:
		h.overtakeHandshake(p, b, bulk)
	case n < 108:
		h.locked(func() {
			h.nodes[b].blockedUntil[streamIndex(bulk)] = time.Now().Add(pick(h, 2*time.Second, 12*time.Second))
		})
		h.send(p, b, bulk, 100)
		h.send(p, b, bulk, pick(h, 100, p.maxFrame))
	case n < 110:
		h.locked(func() {
			if l := h.only(p.views[b].out, bulk, (*link).sending); l != nil {
				l.flipBit = 1 + h.IntN(1000)
			}
		})
		h.send(p, b, bulk, pick(h, 0, 4, 100))
	case n < 113:
		h.dialAsStranger(p)
	case n < 115:
		h.passInvalidArguments(p, b)
	case n < 118:
		h.locked(func() {
			if p.cluster == "" {
				p.cluster = pick(h, "ours", "theirs")
			}
		})
	case n < 119:
		h.locked(func() { p.acceptErrors++ })
	default:
		h.obstructSaving(a, b)
	}
}

func (p *process) stop() {
	if p == nil || p.stopped {
		return
	}
	synctest.Wait()
	p.keepReports()
	p.h.locked(func() { p.stopping = true })
	assert.NoError(p.h.t, p.Close())
	p.h.locked(func() {
		p.stopped = true
		p.h.check(!slices.ContainsFunc(p.accepted, func(l *link) bool { return !l.listenerClosed }),
			"%v has an open connection after Close", p.id)
	})
	assert.NoError(p.h.t, p.Close(), "the second Close")
	synctest.Wait()
}

// restart starts a node again, possibly at another address, with other options, in another
// cluster, or on another data directory.
func (h *harness) restart(a paxos.NodeID) {
	h.nodes[a].stop()
	h.changeDirectory(a)
	p := &process{h: h, id: a, at: movedAddress(a, pick(h, 0, 0, 0, 1, 2)), members: paxos.AddressesOf(1, 2, a),
		cluster:  pick(h, "ours", "ours", "ours", "ours", "ours", "", "", "theirs"),
		silence:  pick(h, time.Second, time.Second, time.Second, 600*time.Millisecond, 3*time.Second, 12*time.Second),
		maxFrame: pick(h, 300<<10, 300<<10, 300<<10, 300<<10, 70<<10, 1100<<10),
		started:  time.Now(), frames: h.IntN(100)}
	if h.largeFrames {
		p.maxFrame = 4200 << 10
	}
	o := h.options(a, configured)
	for b := range p.views {
		v := &p.views[b]
		v.owner = p
		v.foreign, v.failures = map[string]bool{}, map[int64]bool{}
		v.timeouts = [2]durationRange{exactly(p.silence), exactly(p.silence)}
		if v.listed = o.Members[paxos.NodeID(b)]; v.listed != "" {
			v.known, o.Members[paxos.NodeID(b)] = time.Now(), h.anySpelling(v.listed)
		}
	}
	p.advertised = h.anySpelling(p.at)
	o.Members[a] = pick(h, p.advertised, p.advertised, p.advertised[:len(p.advertised)-len("7000")]+"0")
	o.Dial, o.Listener, o.Log = p.dial, tappedListener{h.listen(p.at), p}, slog.New(logHandler{log: &p.log})
	o.MaxFrame, o.MaxQueue, o.Frames, o.VotesFile = p.maxFrame, harnessMaxQueue, p.frames, h.votesFile(a)
	if p.silence != defaultSilence {
		o.Silence = p.silence
	}
	o.ClusterID = func() (id string) {
		h.locked(func() { id = p.cluster })
		return id
	}
	o.Votes = func() (v Votes) {
		h.locked(func() { v = h.disks[a].Votes })
		return v
	}
	damaged := h.disturbReports(a)
	h.mu.Lock()
	defer h.mu.Unlock()
	var err error
	p.Transport, err = Start(o, p.receive)
	require.NoError(h.t, err)
	p.log.transport.Store(p.Transport)
	p.checkLoadedReports(h.nodes[a], damaged)
	h.nodes[a] = p
	assert.Equal(h.t, p.advertised, p.Address())
}

func (h *harness) setMembers(p *process, list ...paxos.NodeID) {
	members := paxos.AddressesOf(list...)
	h.locked(func() {
		for _, b := range list {
			if !p.members.Has(b) {
				p.views[b].prompt()
			}
		}
		p.members = members
	})
	p.SetMembers(members)
}

func (h *harness) setAddress(p *process, b paxos.NodeID, address string) {
	h.locked(func() {
		v := &p.views[b]
		if v.learned, v.learnedAt = address, time.Now(); v.known.IsZero() {
			v.known, v.listed = time.Now(), address
		}
		v.prompt()
	})
	require.Equal(h.t, !p.stopped, p.SetAddress(b, h.anySpelling(address)))
}

// unusableAddresses may not be given to a transport that has neither TLS nor Open.
var unusableAddresses = []string{"", "127.0.0.9", "127.0.0.9:0", "127.0.0.9:65536", "0.0.0.0:7000", ":7000",
	"192.0.2.1:7000", "node.invalid:7000", "127.0.0.9:" + strings.Repeat("0", 300) + "1"}

func (h *harness) passInvalidArguments(p *process, b paxos.NodeID) {
	address, nobody := pick(h, unusableAddresses...), pick(h, 0, p.id, paxos.MaxAddress+1)
	assert.False(h.t, p.SetAddress(b, address), "SetAddress(%q)", address)
	assert.False(h.t, p.SetAddress(nobody, h.nodes[b].at), "SetAddress(%v)", nobody)
	assert.False(h.t, p.Send(nobody, []byte("frame"), false) || p.Connected(nobody))
	assert.Zero(h.t, p.Received(nobody))
}

// dialAsStranger sends a handshake that has one defect, followed by a frame. Sometimes it opens
// more silent connections than may be in their handshake at once.
func (h *harness) dialAsStranger(p *process) {
	greeting := hello{Cluster: "test", Config: 7, From: pick(h, 1+p.id%configured, 9), At: address(9), To: p.id,
		Release: oldestRelease, claim: claim{Process: 1}}
	damage, count := func(b []byte) []byte { return b }, 1
	switch h.IntN(10) {
	case 0:
		greeting.Cluster, count = pick(h, "", "Test", "test2"), pick(h, 1, 20)
	case 1:
		greeting.Config = pick[paxos.ConfigID](h, 0, 6, 8)
	case 2:
		greeting.To = pick(h, 0, 1+p.id%lastNode)
	case 3:
		greeting.From = pick(h, 0, p.id)
	case 4, 5:
		greeting.From, greeting.At = pick[paxos.NodeID](h, lastNode, 9), pick(h, unusableAddresses...)
	case 6:
		greeting.From, greeting.At = 1+p.id%configured, strings.Repeat("x", 4<<10)
	case 7, 8: // The magic, the version, the frame's header or its payload.
		damage = func(b []byte) []byte { b[pick(h, h.IntN(6), 7, 7, 8+h.IntN(50))] ^= 1 << h.IntN(8); return b }
	default:
		damage, count = func(b []byte) []byte { return b[:h.IntN(20)] }, pick(h, 1, maxHandshakes+2)
	}
	for range count {
		c, err := h.Dialer("127.0.0.99")(h.t.Context(), "tcp", p.at)
		if err != nil {
			return // The node is down.
		}
		h.strangers = append(h.strangers, c)
		var message bytes.Buffer
		require.NoError(h.t, writeMessage(&message, greeting))
		_, err = c.Write(damage(appendFrame(message.Bytes(), []byte("from a stranger"))))
		require.NoError(h.t, err)
		greeting.Cluster += "x" // Each stranger causes another error.
	}
}

func (h *harness) closeStrangers() {
	for _, c := range h.strangers {
		c.Close()
	}
}

// send sends a frame, which must be accepted unless there is a cause to refuse it.
func (h *harness) send(p *process, to paxos.NodeID, bulk bool, size int) {
	synctest.Wait()
	h.mu.Lock()
	frame := bytes.Repeat([]byte{byte(len(h.sent)), 1, 2, 3, 4, 5, 6}, size/7+1)[:size]
	copy(frame, binary.LittleEndian.AppendUint32(nil, uint32(len(h.sent))))
	v := &p.views[to]
	l := h.only(v.out, bulk, (*link).sending)
	cause := ""
	switch {
	case size == 0 || v.known.IsZero():
		cause = "no frame or no peer"
	case size > p.maxFrame:
		cause = "frame too large"
		v.fail()
	case l == nil:
		cause = "no connection"
	case l.queued() > 0:
		// A heartbeat may be waiting behind the write that is blocked.
		room := harnessMaxQueue - l.queued() - frameHeaderSize - size
		if room < 0 || room < frameHeaderSize && p.pendingHeartbeat(to, bulk, l) {
			cause = "full queue"
		}
	case size > harnessMaxQueue:
		h.Reach("frame larger than the queue")
	}
	want := cause == ""
	if want {
		h.sent = append(h.sent, sentFrame{l, len(l.frames)})
		l.frames = append(l.frames, bytes.Clone(frame))
	} else if cause != "no frame or no peer" {
		if h.Reach(cause); cause != "frame too large" {
			v.refused++
		}
	}
	h.mu.Unlock()
	require.Equal(h.t, want, p.Send(to, frame, bulk), "%v sends %d bytes to %v; cause to refuse: %q",
		p.id, size, to, cause)
	clear(frame) // Send must have copied it.
}

// pendingHeartbeat reports whether a heartbeat is queued, which cannot be seen on the connection.
func (p *process) pendingHeartbeat(to paxos.NodeID, bulk bool, l *link) bool {
	q := p.peer(to).streams[streamIndex(bulk)].sendQueue
	q.mu.Lock()
	defer q.mu.Unlock()
	return q.pending.len() == l.queued()-l.inFlight+frameHeaderSize
}

// receive checks that a frame is whole, and the next one of its connection.
func (p *process) receive(from paxos.NodeID, frame []byte) {
	h := p.h
	h.mu.Lock()
	defer h.mu.Unlock()
	if !h.check(len(frame) >= 4 && int(binary.LittleEndian.Uint32(frame)) < len(h.sent), "unknown frame %.20q", frame) {
		return
	}
	sent := h.sent[binary.LittleEndian.Uint32(frame)]
	l := sent.link
	h.check(cap(frame) <= max(4<<20, 2*len(frame)), "%v retains a buffer of %d bytes", p.id, cap(frame))
	h.check(!l.inReceive, "%v receives two frames of one connection at once", p.id)
	if wait := time.Until(p.blockedUntil[streamIndex(l.hello.Bulk)]); wait > 0 {
		h.Reach("blocked receiver")
		l.inReceive = true
		h.mu.Unlock()
		time.Sleep(wait)
		h.mu.Lock()
		l.inReceive = false
	}
	h.check(!p.stopped, "%v received a frame after Close", p.id)
	h.check(l.listener == p && l.dialer.id == from, "%v received a frame of another connection from %v", p.id, from)
	h.check(sent.index == l.delivered, "got frame %d of a connection, want %d", sent.index, l.delivered)
	h.check(bytes.Equal(frame, l.frames[sent.index]), "frame %d has changed", sent.index)
	l.delivered++
	h.Reach("delivery")
}

// requireRecovery ends all faults. Members of one cluster must then deliver each other's frames.
func (h *harness) requireRecovery() {
	h.Heal()
	h.SetLatency(0)
	h.closeStrangers()
	for _, p := range h.nodes[1:] {
		if p.stopped {
			h.restart(p.id)
		}
	}
	h.verify()
	h.locked(func() {
		for a := range h.disks {
			h.disks[a].catchUp()
		}
		for _, l := range h.links {
			// After a flipped bit in a length, the listener waits until that many bytes have
			// arrived.
			if l.flipBit = 0; l.corrupt {
				closeWrite(l.raw)
			}
		}
	})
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
		h.setMembers(p, 1, 2, 3)
		h.setAddress(p, q.id, q.at)
	})
	time.Sleep(20 * time.Second) // The longest heartbeat timeout, with its second read, is 16 s.
	eachPair(func(p, q *process) {
		foreign := ""
		if differ(p.cluster, q.cluster) {
			foreign = q.cluster
		}
		status := p.Status()
		got := status[slices.IndexFunc(status, func(s Peer) bool { return s.Address == q.id })]
		require.Equal(h.t, foreign, got.ForeignCluster, "%v about %v", p.id, q.id)
		require.True(h.t, foreign == "" || strings.Contains(got.LastError, "belongs to cluster"), got.LastError)
		for _, bulk := range []bool{false, true} {
			before := h.Count("delivery")
			h.send(p, q.id, bulk, 100)
			synctest.Wait()
			require.Equal(h.t, foreign == "", h.Count("delivery") > before,
				"delivery from %v to %v: %+v", p.id, q.id, got)
		}
	})
}
