package main

import (
	"bufio"
	"encoding/binary"
	"io"
	"net"
	"slices"
	"sync"
	"time"
)

// A frame is the length of a batch and the batch. A follower acknowledges each with one byte.
const (
	headerSize    = 4
	maxBatchBytes = 4 << 20
	maxLag        = 4 // batches by which the leader's own disk may be behind
)

// follow serves the leader's connections.
func (n *node) follow(l net.Listener) {
	for {
		c, err := l.Accept()
		check(err)
		go n.acknowledgeFrames(c)
	}
}

func (n *node) acknowledgeFrames(c net.Conn) {
	in := bufio.NewReaderSize(c, 64<<10)
	var header [headerSize]byte
	var batch []byte
	for {
		_, err := io.ReadFull(in, header[:])
		check(err)
		if size := int(binary.BigEndian.Uint32(header[:])); size > 0 {
			batch = slices.Grow(batch[:0], size)[:size]
			_, err = io.ReadFull(in, batch)
			check(err)
			n.log.store(batch)
		}
		_, err = c.Write(header[:1])
		check(err)
	}
}

// lead stores one batch after another on a majority.
func (n *node) lead(followers []string) {
	go n.serveReads(dial(followers[0]))
	p := newProgress(1 + len(followers))
	var connections []net.Conn
	for i, address := range followers {
		c := dial(address)
		connections = append(connections, c)
		go func() {
			for ack := make([]byte, 1); ; p.advance(1 + i) {
				_, err := io.ReadFull(c, ack)
				check(err)
			}
		}()
	}
	local, free := make(chan []byte, maxLag), make(chan []byte, maxLag)
	for range maxLag {
		free <- nil
	}
	go func() {
		for frame := range local {
			n.log.store(frame[headerSize:])
			p.advance(0)
			free <- frame
		}
	}()
	n.leads.Store(true)
	var batch []request
	for sent := 1; ; sent++ {
		batch = takeWaiting(n.writes, batch[:0])
		frame := appendFrame((<-free)[:0], batch)
		for _, c := range connections {
			_, err := c.Write(frame)
			check(err)
		}
		local <- frame
		p.awaitMajority(sent)
		n.work.Do(len(batch))
		respond(batch)
	}
}

// serveReads makes one round trip after another, with an empty frame.
func (n *node) serveReads(c net.Conn) {
	var batch []request
	frame, ack := appendFrame(nil, nil), make([]byte, 1)
	for {
		batch = takeWaiting(n.reads, batch[:0])
		_, err := c.Write(frame)
		check(err)
		_, err = io.ReadFull(c, ack)
		check(err)
		respond(batch)
	}
}

// dial waits up to five seconds for a follower to listen.
func dial(address string) net.Conn {
	c, err := net.Dial("tcp", address)
	for attempt := 0; err != nil && attempt < 100; attempt++ {
		time.Sleep(50 * time.Millisecond)
		c, err = net.Dial("tcp", address)
	}
	check(err)
	return c
}

// takeWaiting waits for a request, and appends it and the other waiting ones to batch.
func takeWaiting(queue <-chan request, batch []request) []request {
	for size := 0; len(batch) == 0 || len(queue) > 0 && size < maxBatchBytes; {
		r := <-queue
		batch, size = append(batch, r), size+len(r.data)
	}
	return batch
}

// appendFrame encodes a batch into the empty slice frame.
func appendFrame(frame []byte, batch []request) []byte {
	frame = append(frame, make([]byte, headerSize)...)
	for _, r := range batch {
		frame = append(binary.BigEndian.AppendUint32(frame, uint32(len(r.data))), r.data...)
	}
	binary.BigEndian.PutUint32(frame, uint32(len(frame)-headerSize))
	return frame
}

func respond(batch []request) {
	for _, r := range batch {
		close(r.done)
	}
}

// progress counts the batches that each node has synced.
type progress struct {
	mu      sync.Mutex
	changed sync.Cond
	synced  []int
}

func newProgress(nodes int) *progress {
	p := &progress{synced: make([]int, nodes)}
	p.changed.L = &p.mu
	return p
}

func (p *progress) advance(node int) {
	p.mu.Lock()
	p.synced[node]++
	p.mu.Unlock()
	p.changed.Signal()
}

// awaitMajority returns when a majority has synced n batches.
func (p *progress) awaitMajority(n int) {
	p.mu.Lock()
	defer p.mu.Unlock()
	for slices.Sorted(slices.Values(p.synced))[(len(p.synced)-1)/2] < n {
		p.changed.Wait()
	}
}
