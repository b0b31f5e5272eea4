package member

import (
	"bytes"
	"encoding/binary"
	"io"
	"math/rand/v2"
	"net"
	"path/filepath"
	"runtime"
	"runtime/debug"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"multipaxos/impl/internal/member/peermsg"
	"multipaxos/impl/kv"
	"multipaxos/impl/paxos"
	"multipaxos/impl/transport/chunked"
	"multipaxos/internal/system/usage"
	"multipaxos/internal/testutil/await"
)

// blob is a state machine whose state is random bytes. A numeric command sets their count.
type blob struct {
	text      string
	snapshots int
}

func (b *blob) Apply(input string) string {
	size, err := strconv.Atoi(input)
	if err != nil {
		return ""
	}
	text, random := make([]byte, 0, size), rand.New(rand.NewPCG(1, 2))
	for len(text) < size {
		text = binary.LittleEndian.AppendUint64(text, random.Uint64())
	}
	b.text = string(text[:size])
	return input
}

// Snapshot counts the calls for a large state that no checkpoint has asked for.
func (b *blob) Snapshot() string {
	if b.text != "" && !bytes.Contains(debug.Stack(), []byte("apply.(*Job).Run")) {
		b.snapshots++
	}
	return b.text
}

func (b *blob) Restore(snapshot string) error { b.text = snapshot; return nil }

// forkedBlob is a blob that forks, so that the member keeps its snapshot in a file.
type forkedBlob struct{ blob }

func (b *forkedBlob) Fork() func() string {
	text := b.Snapshot()
	return func() string { return text }
}

// pair is a member with a large state, and another one that joins it over real connections.
type pair struct {
	t         testing.TB
	machine   func() paxos.StateMachine
	first     *Member
	second    *Member
	listeners [2]net.Listener
	chunks    atomic.Int64 // chunks received
	arrives   func()       // called before a chunk arrives
}

func newPair(t testing.TB, size int, machine func() paxos.StateMachine) *pair {
	p := &pair{t: t, machine: machine, arrives: func() {}}
	for i := range p.listeners {
		var err error
		p.listeners[i], err = net.Listen("tcp", "127.0.0.1:0")
		require.NoError(t, err)
	}
	p.first = p.start(1, map[paxos.NodeID]string{1: p.listeners[0].Addr().String()})
	_, err := p.first.Invoke(await.Context(t), strconv.Itoa(size))
	require.NoError(t, err)
	for p.first.Status().Checkpoint <= 2 { // the joiner gets the last checkpoint
		_, err := p.first.Invoke(await.Context(t), "")
		require.NoError(t, err)
	}
	return p
}

func (p *pair) start(a paxos.NodeID, members map[paxos.NodeID]string) *Member {
	o := Options{Cluster: "test", Self: a, Members: members, InitialMembers: []paxos.NodeID{1}, Dir: filepath.Join(
		p.t.TempDir(), a.String()), Machine: p.machine, Bootstrap: a == 1, Join: a != 1, Log: logger(),
		CheckpointBytes: 1}
	o.Transport.Listener = p.listeners[a-1]
	o.CompareEvery = -1 // a comparison would take snapshots of its own
	config := o.config().ID
	network := o
	chunkTag := peermsg.Chunk{}.Append(nil)[0]
	o.Connect = func(receive func(paxos.NodeID, []byte)) (Network, error) {
		return network.openNetwork(config, func(from paxos.NodeID, frame []byte) {
			if frame[len(peermsg.AppendHeader(nil))] == chunkTag { // it travels alone
				p.chunks.Add(1)
				p.arrives()
			}
			receive(from, frame)
		})
	}
	m, err := Start(o)
	require.NoError(p.t, err)
	return m
}

// join starts the second member with an address, and waits until it has the state.
func (p *pair) join(at string) {
	p.second = p.start(2, map[paxos.NodeID]string{1: p.listeners[0].Addr().String(), 2: at})
	await.Until(p.t, "a vote of the second member", func() bool { return p.second.Status().Votes })
}

func (p *pair) close() {
	for _, m := range []*Member{p.first, p.second} {
		require.NoError(p.t, m.Close())
	}
}

// proxy forwards connections, and closes each one after a number of bytes.
type proxy struct {
	net.Listener
	broken atomic.Int64
	wait   sync.WaitGroup
}

func newProxy(t testing.TB, to net.Listener, limit int64) *proxy {
	l, err := net.Listen("tcp", "127.0.0.1:0")
	require.NoError(t, err)
	p := &proxy{Listener: l}
	p.wait.Go(func() {
		for {
			in, err := l.Accept()
			if err != nil {
				return
			}
			out, err := net.Dial("tcp", to.Addr().String())
			if err != nil {
				in.Close()
				continue
			}
			p.wait.Go(func() { io.Copy(in, out); in.Close() })
			p.wait.Go(func() {
				if n, _ := io.CopyN(out, in, limit); n == limit {
					p.broken.Add(1)
				}
				out.Close()
				in.Close()
			})
		}
	})
	return p
}

// The snapshot has 20 MB, and each connection breaks after 6 MB. Package chunked tests that no
// chunk is fetched twice.
func TestSnapshotTransferResumesAfterBrokenConnections(t *testing.T) {
	t.Run("blob", func(t *testing.T) {
		p := survive(t, func() paxos.StateMachine { return &blob{} })
		inner := p.first.core.applier.Machine()
		require.Equal(t, 1, inner.(*blob).snapshots, "one for the test, and none for a request")
	})
	t.Run("forked blob", func(t *testing.T) {
		p := survive(t, func() paxos.StateMachine { return &forkedBlob{} })
		for _, m := range []*Member{p.first, p.second} {
			require.Less(t, len(m.core.wal.Durable().State.Machine), 100, "the text is in a file alone")
		}
	})
}

func survive(t *testing.T, machine func() paxos.StateMachine) *pair {
	before := runtime.NumGoroutine()
	p := newPair(t, 20e6, machine)
	proxy := newProxy(t, p.listeners[1], 6e6)
	p.join(proxy.Addr().String())
	require.GreaterOrEqual(t, proxy.broken.Load(), int64(3))
	p.close()
	state := p.first.core.applier.Machine().Snapshot()
	require.True(t, state == p.second.core.applier.Machine().Snapshot(), "the states are equal")

	require.NoError(t, proxy.Close())
	proxy.wait.Wait()
	await.Until(t, "all goroutines to end", func() bool { return runtime.NumGoroutine() <= before })
	return p
}

// BenchmarkState measures how a member joins with a state of 1 GB: the speed of the chunks, the
// longest turn of the sender's event loop, and the memory that both members gain.
func BenchmarkState(b *testing.B) {
	// a little more, as the state has sessions too
	const size, whole = 1_000_000_000, 1_000_000_000 / chunked.PieceSize
	memory := func() float64 { return float64(usage.LiveBytes()) / 1e6 }
	for range b.N {
		p := newPair(b, size, func() paxos.StateMachine { return &forkedBlob{} })
		before, live, began, ended := memory(), make(chan float64, 1), make(chan time.Time, 1), make(chan time.Time, 1)
		p.arrives = func() {
			switch p.chunks.Load() {
			case 1:
				began <- time.Now()
			case whole:
				ended <- time.Now()
				live <- memory()
			}
		}
		var done sync.WaitGroup
		done.Go(func() {
			longest, first := time.Duration(0), <-began
			for len(ended) == 0 {
				asked, looked := time.Now(), make(chan bool)
				_ = p.first.inbox.post(action(func(*core) { close(looked) }))
				<-looked
				longest = max(longest, time.Since(asked))
				time.Sleep(100 * time.Microsecond)
			}
			b.ReportMetric(size/1e6/(<-ended).Sub(first).Seconds(), "MB/s")
			b.ReportMetric(float64(longest.Microseconds())/1e3, "ms-longest-turn")
			b.ReportMetric(<-live-before, "MB-more")
		})
		p.join(p.listeners[1].Addr().String())
		done.Wait()
		p.close()
	}
}

func TestRestoreAppliesOnlyAtBootstrap(t *testing.T) {
	o := Options{Cluster: "restored", Self: 1, Members: map[paxos.NodeID]string{1: "127.0.0.1:0"}, Dir: t.TempDir(),
		Bootstrap: true, Machine: func() paxos.StateMachine { return kv.New() }, Restore: "nonsense"}
	_, err := Start(o)
	require.ErrorContains(t, err, "member: restore: kv snapshot: ")
	first := kv.New()
	first.Apply(kv.Put("x", "1"))
	o.Restore = first.Snapshot()
	for _, next := range []string{"2", "3"} {
		m, err := Start(o)
		require.NoError(t, err)
		output, err := m.Invoke(t.Context(), kv.CAS("x", "1", next))
		require.NoError(t, err)
		require.Equal(t, next == "2", strings.HasPrefix(output, "ok"), output)
		require.NoError(t, m.Close())
	}
}
