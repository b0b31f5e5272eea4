package cluster

import (
	"encoding/binary"
	"math/rand/v2"
	"slices"
	"sync"
	"sync/atomic"
	"time"
)

// Load describes one measurement.
type Load struct {
	Op      string
	Clients int
	Size    int           // bytes of a command
	Keys    int           // the number of keys that overwrites choose from
	Fill    bool          // overwrites take the keys in order
	For     time.Duration // minimum length
	Limit   time.Duration // how long it may go on until the log is compacted

	Database    string        // see Options
	Apply       time.Duration // see Options
	CommitEvery int           // see Options
	TLS         bool          // see Conditions
	Pause       time.Duration // see Conditions
	PerSecond   float64       // the arrivals under overload
}

const (
	minSize, maxSize = 8, 1 << 20 // a command starts with its number
	maxClients       = 10_000

	// KeySize is the number of bytes at the start of a command that an overwrite takes as its key.
	KeySize = 3
	// DefaultKeys is the number of keys for overwrites.
	DefaultKeys = 100_000
	maxKeys     = 1 << (8 * KeySize)
)

// Times summarizes the latencies of a measurement.
type Times struct {
	Answers     int // successful operations
	Median, P99 time.Duration
	Longest     time.Duration
	Errors      int64
	FirstError  string
}

// A generator runs the clients of a Load.
type generator struct {
	clients   []clientState
	running   sync.WaitGroup
	recording atomic.Bool
	stopped   atomic.Bool

	errors     atomic.Int64
	firstError atomic.Pointer[error]
}

type clientState struct {
	completed atomic.Int64 // including the warm-up
	latencies []time.Duration
	_         [32]byte // fills the cache line
}

// startGenerator starts the clients. Their latencies count once recording is set.
func startGenerator(l Load, c Client) *generator {
	g := &generator{clients: make([]clientState, l.Clients)}
	var filled atomic.Int64
	for i := range l.Clients {
		request := c.Read
		switch {
		case l.Op == "write":
			request = newWriter(c, l.Size, func() int { return i })
		case l.Fill:
			request = newWriter(c, l.Size, func() int { return int(filled.Add(1)) % l.Keys })
		case l.Op == "overwrite":
			request = newWriter(c, l.Size, func() int { return rand.IntN(l.Keys) })
		}
		g.running.Go(func() { g.runClient(&g.clients[i], l.Pause, request) })
	}
	return g
}

// newWriter returns a function that writes the client's next command: a key and a serial number,
// followed by random bytes, which no system or disk can compress.
func newWriter(c Client, size int, nextKey func() int) func() error {
	var seed [32]byte
	binary.BigEndian.PutUint64(seed[:], rand.Uint64())
	command := make([]byte, size)
	_, _ = rand.NewChaCha8(seed).Read(command) // never fails
	var number uint64
	return func() error {
		number++
		binary.BigEndian.PutUint64(command, uint64(nextKey())<<(64-8*KeySize)|number)
		return c.Write(command)
	}
}

func (g *generator) runClient(c *clientState, pause time.Duration, request func() error) {
	for !g.stopped.Load() {
		if pause > 0 {
			time.Sleep(time.Duration(rand.ExpFloat64() * float64(pause)))
		}
		start := time.Now()
		if err := request(); err != nil {
			g.recordError(err)
			time.Sleep(10 * time.Millisecond)
			continue
		}
		c.completed.Add(1)
		if g.recording.Load() {
			c.latencies = append(c.latencies, time.Since(start))
		}
	}
}

func (g *generator) recordError(err error) {
	g.errors.Add(1)
	g.firstError.CompareAndSwap(nil, &err)
}

// completed returns the number of successful operations so far.
func (g *generator) completed() (n int64) {
	for i := range g.clients {
		n += g.clients[i].completed.Load()
	}
	return n
}

// stop waits for the operations in flight, whose latencies do not count.
func (g *generator) stop() Times {
	g.recording.Store(false)
	g.stopped.Store(true)
	g.running.Wait()
	var all []time.Duration
	for i := range g.clients {
		all = append(all, g.clients[i].latencies...)
	}
	t := Times{Answers: len(all), Errors: g.errors.Load()}
	if err := g.firstError.Load(); err != nil {
		t.FirstError = (*err).Error()
	}
	if slices.Sort(all); len(all) > 0 {
		t.Median, t.P99 = all[len(all)/2], all[len(all)*99/100]
		t.Longest = all[len(all)-1]
	}
	return t
}
