package loadtest

import (
	"math/rand/v2"
	"slices"
	"strconv"
	"strings"
	"sync"
	"time"

	"multipaxos/impl/disk"
	"multipaxos/impl/internal/member/base"
	"multipaxos/impl/member"
	"multipaxos/impl/paxos"
)

// This file has the links, the disks and the state machine. Each takes virtual time.

// sendQueueBytes is the default limit of package transport.
const sendQueueBytes = 64 << 20

func timeFor(bytes int, perSecond float64) time.Duration {
	return time.Duration(float64(bytes) / perSecond * float64(time.Second))
}

// A network has an urgent and a bulk connection from each node to each other, as package transport
// does. Both have the full rate of their link. The bulk connections of a node may share an uplink.
type network struct {
	workload *workload
	uplinks  map[paxos.NodeID]chan struct{} // each is full while it carries a packet

	mu          sync.Mutex
	connections map[route]*connection
	receivers   map[paxos.NodeID]func(paxos.NodeID, []byte)
	cutUntil    map[paxos.NodeID]time.Time // frames wait, as they do in TCP; node 0 stands for all
	mutedUntil  map[paxos.NodeID]time.Time // the node's frames are lost
	bytes       int
	deliveries  sync.WaitGroup
}

type route struct {
	from, to paxos.NodeID
	bulk     bool
}

type connection struct {
	rate     float64 // bytes per second
	delay    time.Duration
	idleAt   time.Time
	frames   []frame
	ready    chan struct{}
	received int
}

type frame struct {
	arrival time.Time
	data    []byte
}

// newNetwork returns a network that delivers frames until done is closed.
func newNetwork(w *workload, done <-chan struct{}) *network {
	n := &network{workload: w, connections: map[route]*connection{},
		receivers: map[paxos.NodeID]func(paxos.NodeID, []byte){}, uplinks: map[paxos.NodeID]chan struct{}{},
		cutUntil: map[paxos.NodeID]time.Time{}, mutedUntil: map[paxos.NodeID]time.Time{}}
	for _, from := range w.ids() {
		n.uplinks[from] = make(chan struct{}, 1)
		for _, to := range w.ids() {
			for _, r := range []route{{from, to, false}, {from, to, true}} {
				c := &connection{rate: w.rates.of(from, to) * 1e6 / 8, delay: w.roundTrips.of(from, to) / 2,
					ready: make(chan struct{}, 1)}
				n.connections[r] = c
				n.deliveries.Go(func() { n.deliver(r, c, done) })
			}
		}
	}
	return n
}

func (n *network) deliver(r route, c *connection, done <-chan struct{}) {
	for {
		select {
		case <-c.ready:
		case <-done:
			return
		}

		n.mu.Lock()
		for len(c.frames) > 0 {
			f, receive := c.frames[0], n.receivers[r.to]
			n.mu.Unlock()
			time.Sleep(time.Until(f.arrival))
			if r.bulk && n.workload.uplink > 0 {
				n.crossUplink(r.from, len(f.data))
			}
			if receive != nil {
				receive(r.from, f.data)
			}
			n.mu.Lock()
			c.frames[0], c.frames = frame{}, c.frames[1:]
			c.received += len(f.data)
		}
		n.mu.Unlock()
	}
}

// crossUplink waits until a frame has left a node. The node's connections take turns, packet by
// packet, and so get equal shares.
func (n *network) crossUplink(from paxos.NodeID, size int) {
	const packet = 1500
	for ; size > 0; size -= packet {
		n.uplinks[from] <- struct{}{}
		time.Sleep(timeFor(min(size, packet), n.workload.uplink*1e6/8))
		<-n.uplinks[from]
	}
}

func (n *network) locked(f func()) {
	n.mu.Lock()
	defer n.mu.Unlock()
	f()
}

// A port is the member.Network of one node.
type port struct {
	*network
	self paxos.NodeID
}

func (p port) connect(receive func(paxos.NodeID, []byte)) (member.Network, error) {
	p.locked(func() { p.receivers[p.self] = receive })
	return p, nil
}

func (p port) Send(to paxos.NodeID, data []byte, bulk bool) bool {
	p.mu.Lock()
	defer p.mu.Unlock()
	c, now := p.connections[route{p.self, to, bulk}], time.Now()
	queued := int(c.idleAt.Sub(now).Seconds() * c.rate)
	if p.receivers[to] == nil || queued > 0 && queued+len(data) > sendQueueBytes {
		return false
	}
	if now.Before(p.mutedUntil[p.self]) {
		return true
	}

	c.idleAt = base.Latest(c.idleAt, now).Add(timeFor(len(data), c.rate))
	arrival := c.idleAt.Add(c.delay)
	for _, node := range []paxos.NodeID{0, p.self, to} {
		arrival = base.Latest(arrival, p.cutUntil[node])
	}
	c.frames = append(c.frames, frame{arrival, slices.Clone(data)})
	p.bytes += len(data)
	select {
	case c.ready <- struct{}{}:
	default:
	}
	return true
}

func (p port) Connected(to paxos.NodeID) (connected bool) {
	p.locked(func() { connected = p.receivers[to] != nil })
	return connected
}

func (p port) Received(from paxos.NodeID) uint64 {
	p.mu.Lock()
	defer p.mu.Unlock()
	c, partial := p.connections[route{from, p.self, true}], 0
	if len(c.frames) > 0 {
		missing := max(time.Until(c.frames[0].arrival).Seconds(), 0) * c.rate
		partial = max(len(c.frames[0].data)-int(missing), 0)
	}
	return uint64(c.received + partial)
}

func (p port) Close() error {
	p.locked(func() { delete(p.receivers, p.self) })
	return nil
}

type slowDisk struct {
	*disk.Memory
	workload *workload
}

func (d slowDisk) Create(name string) (disk.File, error) {
	f, err := d.Memory.Create(name)
	return &slowFile{File: f, workload: d.workload}, err
}

type slowFile struct {
	disk.File
	workload *workload
	unsynced int
}

func (f *slowFile) Write(b []byte) (int, error) {
	f.unsynced += len(b)
	return f.File.Write(b)
}

func (f *slowFile) Sync() error {
	latency := float64(f.workload.fsync) * (1 + f.workload.spread/100*(2*rand.Float64()-1))
	time.Sleep(time.Duration(latency) + timeFor(f.unsynced, f.workload.diskRate*1e6))
	f.unsynced = 0
	return nil
}

// A machine takes the index of a class and padding. It has that class's cost and output, and no state.
type machine struct {
	classes []*class
	owed    time.Duration
}

func (m *machine) Apply(input string) string {
	// A sleep takes more real time than anything else, so cheap commands share one.
	const minSleep = 200 * time.Microsecond
	index, _, _ := strings.Cut(input, " ")
	i, err := strconv.Atoi(index)
	if err != nil {
		return ""
	}
	if m.owed += m.classes[i].cost; m.owed >= minSleep {
		time.Sleep(m.owed)
		m.owed = 0
	}
	return strings.Repeat("y", m.classes[i].output)
}

func (m *machine) Read(query string) string { return m.Apply(query) }
func (*machine) Snapshot() string           { return "empty" }
func (*machine) Restore(string) error       { return nil }
