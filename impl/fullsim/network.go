package fullsim

import (
	"fmt"
	"hash/crc32"
	"math"
	"math/bits"
	"reflect"
	"slices"
	"sync"
	"time"

	"multipaxos/impl/member"
	"multipaxos/impl/paxos"
	"multipaxos/impl/transfer"
	"multipaxos/impl/transport"
	"multipaxos/impl/wire"
)

// A lane is a connection from one node to another, with the order and the queue limit of package
// transport. There is one for bulk data, and one for all else. Each has the full rate of the link,
// since the second needs little.
type lane struct {
	idleAt      time.Duration // when its queue is empty
	lastArrival time.Duration
	bytes       int // sent or queued so far
}

// queued returns how many bytes have not left the lane at a time.
func (l *lane) queued(at time.Duration, rate float64) int {
	return int(max(0, l.idleAt-at).Seconds() * rate)
}

// An endpoint is the member.Network of a server.
type endpoint struct{ *server }

func (e endpoint) Close() error {
	e.receive = nil
	return nil
}

// SetMembers implements member.MembershipListener.
func (e endpoint) SetMembers(members paxos.Addresses) { e.announced = members }

// Status implements member.PeerReporter.
func (e endpoint) Status() []transport.Peer { return nil }

// Understands returns the newest wire version of a peer.
func (e endpoint) Understands(a paxos.Address) int {
	if e.w.now < e.w.oldReleaseUntil(a) {
		return wire.Messages
	}
	return math.MaxInt
}

// oldReleaseUntil returns until when a node appears to run the previous release, as far as that is
// known now: see Options.OldFormat.
func (w *world) oldReleaseUntil(id paxos.Address) time.Duration {
	if id > 2 {
		return 0
	}
	return min(w.convertedAt, w.now+1)
}

// Connected implements member.Links. It errs towards true, like a connection that has not timed
// out.
func (e endpoint) Connected(to paxos.Address) bool {
	peer := e.w.host(to)
	return peer != nil && peer.server != nil && e.canDial(peer)
}

// Received implements member.Links.
func (e endpoint) Received(from paxos.Address) uint64 {
	peer := e.w.host(from)
	if peer == nil {
		return 0
	}
	l := &peer.lanes[e.node.id][1]
	return uint64(max(0, l.bytes-l.queued(e.w.now-e.w.Delay, e.w.Rate)))
}

// maxChecked is the size up to which a frame is decoded and checksummed when it is sent. Larger
// ones are mostly padding.
const maxChecked = 8 << 10

// Send implements member.Network.
func (e endpoint) Send(to paxos.Address, frame []byte, bulk bool) bool {
	w, n, size := e.w, e.node, len(frame)
	w.alive()
	e.debt += time.Duration(float64(size) * w.ByteTime)
	if e.receive == nil {
		w.violate(propertyShutdown, "%v sends a frame after it has closed its network", n.id)
	}
	if version := int(frame[0]); version > e.Understands(to) {
		w.violate(propertyFrames, "%v sends a frame of version %d to %v, which runs the previous release", n.id,
			version, to)
	}
	inputs := 1
	if n.foreign {
		w.noteForeignFrame(n, frame)
	} else if size <= maxChecked {
		inputs = w.checkFrame(n, frame)
	}
	if e.largestFrame = max(e.largestFrame, size); size > w.limits().frame && !isChunk(frame) {
		w.violate(propertyFrames, "%v sends a frame of %d bytes, above the limit of %d", n.id, size, w.limits().frame)
	}
	if !bulk && size > 2*largeMessage && !n.foreign {
		w.checkNotBulk(n, frame)
	}
	l, peer := &n.lanes[to][0], w.host(to)
	if bulk {
		l = &n.lanes[to][1]
	}
	queued := l.queued(w.now, w.Rate)
	if peer == nil || !n.reaches(peer) || !e.canDial(peer) || queued > 0 && queued+size > transport.DefaultMaxQueue {
		w.stats.Dropped++
		if peer != nil && !peer.removed {
			w.unsettledAt = w.now
		}
		return false
	}
	if size > 2000 {
		w.largeBytes += size
	}
	w.stats.Frames++
	w.stats.Bytes += size
	w.stats.Sum = crc32.Update(w.stats.Sum^uint32(w.now)^uint32(size), castagnoli, frame[:min(size, maxChecked)])
	l.bytes += size
	l.idleAt = max(l.idleAt, w.now) + time.Duration(float64(size)/w.Rate*1e9)
	delay := w.Delay + n.extraDelay + peer.extraDelay
	if !w.steady {
		delay += w.upTo(w.Delay / 4)
	}
	l.lastArrival = max(l.lastArrival, l.idleAt+delay)
	arrival := l.lastArrival
	if n.isFiltered(frame) || peer.isFiltered(frame) {
		w.stats.Dropped++
		return true
	}
	if n.lossy+peer.lossy > 0 {
		switch w.random.IntN(8) {
		case 0, 1:
			w.stats.Dropped++
			return true
		case 2: // a duplicate
			w.transmit(n.id, peer, frame, inputs, arrival+w.upTo(time.Second))
		case 3: // reordered
			arrival += w.upTo(100 * time.Millisecond)
		}
	}
	if w.Echo && !n.foreign && !peer.foreign {
		peer.remember(n.id, frame, inputs)
	}
	w.transmit(n.id, peer, frame, inputs, arrival)
	return true
}

// largeMessage is the size from which a message must not delay heartbeats.
const largeMessage = 32 << 10

// checkNotBulk checks a frame that shares its connection with heartbeats. It may have many small
// parts, or the offer of a snapshot, which is urgent.
func (w *world) checkNotBulk(n *node, frame []byte) {
	inputs, _ := member.ReadFrame(n.id, frame)
	isOffer := func(part member.Input) bool { return typeOf(&part) == "member.snapshotOffer" }
	if len(frame) > 2*largeMessage*len(inputs) && !slices.ContainsFunc(inputs, isOffer) {
		w.violate(propertyFrames, "%v sends %d bytes in %d parts, but not as a bulk frame", n.id, len(frame),
			len(inputs))
	}
}

// filterLinks makes a node's links lose about a third of the types of messages. Random loss seldom
// takes every Accept but spares the Decision, or lets an election pass and nothing else.
func (w *world) filterLinks(n *node, f Fault) {
	filter := w.random.Uint32()
	n.filters = append(n.filters, filter)
	w.disturb(f.For)
	n.filters = slices.DeleteFunc(n.filters, func(other uint32) bool { return other == filter })
}

// isFiltered reports whether a frame has a part that one of the node's filters selects. They select
// by a hash of the part's type, so they also cover the messages that are not part of the protocol.
func (n *node) isFiltered(frame []byte) bool {
	if len(n.filters) == 0 {
		return false
	}
	inputs, _ := member.ReadFrame(n.id, frame) // the receiver reports an invalid frame
	for i := range inputs {
		for _, filter := range n.filters {
			if crc32.Update(filter, castagnoli, []byte(typeOf(&inputs[i])))%3 == 0 {
				return true
			}
		}
	}
	return false
}

// typeOf returns the name of the type of a frame's part.
func typeOf(part *member.Input) string {
	if event := reflect.ValueOf(part).Elem().FieldByName("event"); !event.IsNil() {
		return event.Elem().Type().String()
	}
	return fmt.Sprintf("%T", member.MessageOf(part))
}

// strand has a command executed whose member neither learns of that, nor can repeat it for a while.
func (w *world) strand(n *node, f Fault) {
	c := &client{w: w, node: n, invokes: true}
	cmd := c.newCommand("c", []int{10, 5000}[w.random.IntN(2)])
	w.goDo(func() { _ = c.attempt(cmd, f.For+w.Patience) })
	w.count(&n.deaf, 5*w.Delay+3*w.SyncTime+time.Millisecond)
	w.count(&n.mute, f.For)
}

// isChunk reports whether a frame may be a chunk of a transfer. Those have a fixed size, which is
// above the frame limit of Options.LowLimits.
func isChunk(frame []byte) bool {
	inputs, _ := member.ReadFrame(1, frame) // the receiver reports an invalid frame
	return len(frame) < transfer.PieceSize+1000 && len(inputs) > 0 && member.MessageOf(&inputs[0]) == nil
}

// A packet is a frame in flight.
type packet struct {
	event
	cluster int
	from    paxos.Address
	to      *node
	server  *server // the receiver's server when the frame was sent
	frame   []byte
	inputs  int
}

// packets has unused packets, by the logarithm of their capacity. All runs share them.
var packets [bits.UintSize]sync.Pool

func (w *world) transmit(from paxos.Address, to *node, frame []byte, inputs int, arrival time.Duration) {
	class := bits.Len(uint(len(frame)) | 255)
	p, ok := packets[class].Get().(*packet)
	if !ok {
		p = &packet{frame: make([]byte, 0, 1<<class)}
		p.do = func() {
			p.arrive()
			p.to, p.server = nil, nil
			packets[class].Put(p)
		}
	}
	p.cluster, p.from, p.to, p.server, p.inputs = w.cluster, from, to, to.server, inputs
	p.frame = append(p.frame[:0], frame...)
	w.schedule(&p.event, arrival)
	w.noteWork(arrival)
}

// arrive delivers a frame. Connections end with the receiver's process, unless Options.Late is set.
// The transport's handshake keeps the frames of another cluster out.
func (p *packet) arrive() {
	w, s := p.to.w, p.to.server
	if s == nil || s.receive == nil || s != p.server && !w.Late || p.cluster != w.cluster {
		w.stats.Dropped++
		return
	}
	s.acceptConnection(p.from)
	s.senders = s.senders.With(p.from)
	s.inputs += p.inputs
	s.inputBytes += len(p.frame)
	if !isAsk(p.frame) {
		s.receive(p.from, p.frame)
		s.poll(&s.blocked)
		return
	}
	// The member may step its node within receive, so that must run on a goroutine of its process,
	// which faults can pause. Other frames are only queued.
	from, frame := p.from, slices.Clone(p.frame)
	s.Go(func() {
		if s.receive != nil {
			s.receive(from, frame)
		}
	})
}

func isAsk(frame []byte) bool {
	return len(frame) > 1 && wire.Kind(frame[1]) == wire.Ask // after the version
}

// An echo is a frame that the network delivers again to the receiver's next process, at about the
// same time after its start. That is when a reused identifier would match it.
type echo struct {
	from   paxos.Address
	frame  []byte
	inputs int
	after  time.Duration
}

const maxEchoes, maxEchoSize = 200, 2 << 10

func (n *node) remember(from paxos.Address, frame []byte, inputs int) {
	if s := n.server; s != nil && len(s.echoes) < maxEchoes && len(frame) <= maxEchoSize {
		s.echoes = append(s.echoes, echo{from, append([]byte(nil), frame...), inputs, n.w.now - s.started})
	}
}

// replay sends the echoes of an earlier process to the current one.
func (n *node) replay(echoes []echo) {
	w := n.w
	for _, e := range echoes {
		for range 3 {
			w.transmit(e.from, n, e.frame, e.inputs, w.now+min(w.upTo(2*e.after), 3*time.Second))
		}
	}
}

// reaches reports whether frames to another node arrive.
func (n *node) reaches(to *node) bool {
	return n.cut+n.mute+to.cut+to.deaf == 0 && n.severed[to.id]+to.severed[n.id] == 0
}
