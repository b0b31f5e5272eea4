package member

import (
	"context"
	"net"
	"runtime"
	"runtime/debug"
	"runtime/metrics"
	"slices"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"multipaxos/impl/disk"
	"multipaxos/impl/internal/member/membertest"
	"multipaxos/impl/paxos"
	"multipaxos/internal/system/usage"
	"multipaxos/internal/testutil/await"
)

// These benchmarks measure events in the life of a cluster: three members with real disks and
// connections, in one process.
//
//	go test ./impl/member -run '^$' -bench Life -benchtime 1x

const longLog = 1 << 30 // a checkpoint threshold that is never reached

// life is a cluster whose members can be stopped and restarted.
type life struct {
	testing.TB
	addresses map[paxos.NodeID]string
	dirs      map[paxos.NodeID]string
	members   map[paxos.NodeID]*Member
	slow      atomic.Int64  // extra latency of each fsync at N1
	delay     time.Duration // one-way latency between members
}

func newLife(b testing.TB) *life {
	l := &life{TB: b, addresses: map[paxos.NodeID]string{}, dirs: map[paxos.NodeID]string{},
		members: map[paxos.NodeID]*Member{}}
	for a := paxos.NodeID(1); a <= 3; a++ {
		port, err := net.Listen("tcp", "127.0.0.1:0")
		require.NoError(b, err)
		defer func() { _ = port.Close() }()
		l.addresses[a], l.dirs[a] = port.Addr().String(), b.TempDir()
	}
	b.Cleanup(func() { l.stop(1, 2, 3) })
	return l
}

func (l *life) start(all ...paxos.NodeID) {
	for _, a := range all {
		o := Options{Cluster: "life", Self: a, Members: l.addresses, Dir: l.dirs[a], Bootstrap: a == 1, Join: a != 1,
			Machine: newStateless, CheckpointBytes: longLog, minCheckpointBytes: longLog, Log: logger()}
		if a == 1 {
			o.files = membertest.HookFiles(disk.Dir(o.Dir), l.delaySync)
		}
		if l.delay > 0 {
			o.LeaderTimeout = 10 * l.delay
			o.Connect = func(receive func(paxos.NodeID, []byte)) (Network, error) {
				t := o
				t.Connect = nil
				c := t.config()
				return t.openNetwork(c.ID, l.later(receive))
			}
		}
		m, err := Start(o)
		require.NoError(l, err)
		l.members[a] = m
	}
}

func (l *life) stop(all ...paxos.NodeID) {
	for _, a := range all {
		if m := l.members[a]; m != nil {
			_ = m.Close()
			delete(l.members, a)
		}
	}
}

// found bootstraps a cluster that N1 leads.
func (l *life) found() {
	l.start(1, 2, 3)
	for _, m := range l.members {
		await.Until(l, "a vote", func() bool { return m.Status().Votes })
	}
	require.NoError(l, l.members[1].TransferLeadership(await.Context(l), 1))
}

// write has clients at N1 write that many bytes, in commands of one size.
func (l *life) write(bytes, size int) {
	var left atomic.Int64
	left.Store(int64(bytes / size))
	var done sync.WaitGroup
	for range min(256, 8<<20/size) {
		done.Go(func() {
			for left.Add(-1) >= 0 {
				_, err := l.members[1].Invoke(context.Background(), strings.Repeat("x", size))
				require.NoError(l, err)
			}
		})
	}
	done.Wait()
}

// ask sends small commands to a member until meanwhile returns. It returns the throughput and the
// maximum latency.
func (l *life) ask(at paxos.NodeID, meanwhile func()) (rate float64, longest time.Duration) {
	m, over, done := l.members[at], atomic.Bool{}, make(chan struct{})
	began, count := time.Now(), 0
	go func() {
		defer close(done)
		for !over.Load() {
			asked := time.Now()
			_, err := m.Invoke(context.Background(), "small")
			require.NoError(l, err)
			longest = max(longest, time.Since(asked))
			count++
		}
	}()
	meanwhile()
	over.Store(true)
	<-done
	return float64(count) / time.Since(began).Seconds(), longest
}

// late is a frame in flight.
type late struct {
	at    time.Time
	from  paxos.NodeID
	frame []byte
}

// later delivers frames in order, after the delay.
func (l *life) later(receive func(paxos.NodeID, []byte)) func(paxos.NodeID, []byte) {
	frames, over := make(chan late, 1<<16), l.Context().Done()
	go func() {
		for {
			select {
			case f := <-frames:
				time.Sleep(time.Until(f.at))
				receive(f.from, f.frame)
			case <-over:
				return
			}
		}
	}()
	return func(from paxos.NodeID, frame []byte) {
		select {
		case frames <- late{time.Now().Add(l.delay), from, slices.Clone(frame)}:
		case <-over:
		}
	}
}

// delaySync is a membertest.FileHook that slows each sync by l.slow.
func (l *life) delaySync(operation, _ string) error {
	if operation == "sync" {
		time.Sleep(time.Duration(l.slow.Load()))
	}
	return nil
}

// BenchmarkLifeRestart restarts all members with a long log, and reports the time until each first
// responds.
func BenchmarkLifeRestart(b *testing.B) {
	for _, c := range []struct {
		name        string
		bytes, size int
	}{{"64MiB/small", 64 << 20, 100}, {"128MiB/small", 128 << 20, 100}, {"64MiB/20kB", 64 << 20, 20_000},
		{"128MiB/20kB", 128 << 20, 20_000}} {
		b.Run(c.name, func(b *testing.B) {
			for b.Loop() {
				l := newLife(b)
				l.found()
				l.write(c.bytes, c.size)
				l.stop(1, 2, 3)
				debug.FreeOSMemory()
				most := watchHeap()
				before := usage.Self().CPU
				l.start(1, 2, 3)
				_, err := l.members[1].Invoke(await.Context(b), "first")
				require.NoError(b, err)
				b.ReportMetric((usage.Self().CPU-before).Seconds()/3, "s-CPU/node")
				b.ReportMetric(most()/3, "MB/node")
			}
		})
	}
}

// watchHeap returns a function that reports the peak heap size since the call, in MB, including
// garbage.
func watchHeap() func() float64 {
	over, most := make(chan struct{}), make(chan float64)
	go func() {
		sample := []metrics.Sample{{Name: "/memory/classes/heap/objects:bytes"}}
		for found := 0.0; ; time.Sleep(2 * time.Millisecond) {
			metrics.Read(sample)
			found = max(found, float64(sample[0].Value.Uint64())/1e6)
			select {
			case <-over:
				most <- found
				return
			default:
			}
		}
	}()
	return func() float64 { close(over); return <-most }
}

// BenchmarkLifeReturn restarts a member that has missed 100 MB. It reports the catch-up rate, per
// second and per CPU second of all members, and the maximum latency at the other members.
func BenchmarkLifeReturn(b *testing.B) {
	const missed = 100 << 20
	for b.Loop() {
		l := newLife(b)
		l.found()
		l.stop(3)
		l.write(missed, 20_000)
		runtime.GC()
		slot := l.members[1].Status().Slot
		var took, used time.Duration
		_, longest := l.ask(1, func() {
			began, before := time.Now(), usage.Self().CPU
			l.start(3)
			for l.members[3].Status().Slot < slot {
				time.Sleep(time.Millisecond)
			}
			took, used = time.Since(began), usage.Self().CPU-before
		})
		b.ReportMetric(missed/1e6/took.Seconds(), "MB/s")
		b.ReportMetric(missed/1e6/used.Seconds(), "MB/s-CPU")
		b.ReportMetric(float64(longest.Milliseconds()), "ms/longest")
	}
}

// BenchmarkLifeSlowDisk adds 50 ms to each fsync of the leader. It reports a client's throughput
// before that, and once another member leads or 15 s have passed.
func BenchmarkLifeSlowDisk(b *testing.B) {
	for b.Loop() {
		l := newLife(b)
		l.found()
		second := func() { time.Sleep(time.Second) }
		before, _ := l.ask(2, second)
		l.slow.Store(int64(50 * time.Millisecond))
		began := time.Now()
		l.ask(2, func() {
			for l.members[1].Status().Leads && time.Since(began) < 15*time.Second {
				time.Sleep(time.Millisecond)
			}
		})
		b.ReportMetric(time.Since(began).Seconds(), "s/until-another-leads")
		after, _ := l.ask(2, second)
		b.ReportMetric(before, "answers/s-before")
		b.ReportMetric(after, "answers/s-after")
	}
}

// BenchmarkLifeLeaderDies kills the leader, with and without a large command in flight, and reports
// the maximum latency at another member.
func BenchmarkLifeLeaderDies(b *testing.B) {
	for name, size := range map[string]int{"alone": 1, "1MB": MaxCommand} {
		b.Run(name, func(b *testing.B) {
			for b.Loop() {
				l := newLife(b)
				l.found()
				_, longest := l.ask(2, func() {
					time.Sleep(200 * time.Millisecond)
					go func() { _, _ = l.members[3].Invoke(context.Background(), strings.Repeat("x", size)) }()
					time.Sleep(3 * time.Millisecond)
					l.stop(1)
					time.Sleep(2 * time.Second)
				})
				b.ReportMetric(float64(longest.Milliseconds()), "ms/longest")
			}
		})
	}
}

// BenchmarkLifeFar reports the latency at the leader, in round trips, for members 10 ms apart. A
// busy machine lengthens the delays themselves, so it also reports the round trip of bare frames
// under the same load.
func BenchmarkLifeFar(b *testing.B) {
	for _, clients := range []int{16, 64} {
		b.Run(strconv.Itoa(clients), func(b *testing.B) {
			for b.Loop() {
				l := newLife(b)
				l.delay = 10 * time.Millisecond
				l.found()
				bare := l.bare()
				took := l.answers(clients, 3*time.Second)
				trip := 2 * l.delay
				b.ReportMetric(float64(took[len(took)/2])/float64(trip), "trips/median")
				b.ReportMetric(float64(len(took))*trip.Seconds()/3/float64(clients), "of-ideal-rate")
				b.ReportMetric(float64(bare())/float64(trip), "trips/bare")
			}
		})
	}
}

// answers returns the sorted latencies of clients at N1.
func (l *life) answers(clients int, during time.Duration) []time.Duration {
	took := make([][]time.Duration, clients)
	var done sync.WaitGroup
	for i := range took {
		done.Go(func() {
			for end := time.Now().Add(during); time.Now().Before(end); {
				asked := time.Now()
				_, err := l.members[1].Invoke(context.Background(), "small")
				require.NoError(l, err)
				took[i] = append(took[i], time.Since(asked))
			}
		})
	}
	done.Wait()
	return slices.Sorted(slices.Values(slices.Concat(took...)))
}

// bare starts measuring the round trip of frames without a member. The returned function stops
// that, and returns the median.
func (l *life) bare() func() time.Duration {
	back := make(chan struct{})
	home := l.later(func(paxos.NodeID, []byte) { back <- struct{}{} })
	out := l.later(func(paxos.NodeID, []byte) { home(0, nil) })
	over, median := make(chan struct{}), make(chan time.Duration)
	go func() {
		for took := []time.Duration{}; ; {
			sent := time.Now()
			out(0, nil)
			<-back
			took = append(took, time.Since(sent))
			select {
			case <-over:
				slices.Sort(took)
				median <- took[len(took)/2]
				return
			default:
			}
		}
	}()
	return func() time.Duration { close(over); return <-median }
}
