package disk

import (
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"multipaxos/impl/paxos"
)

// BenchmarkSync compares the log with two floors: appending as many bytes to a file, and
// overwriting preallocated space, each with an fsync. The three alternate, because other processes
// disturb the disk. It reports the median of each.
func BenchmarkSync(b *testing.B) {
	for _, batch := range []int{1, 64} {
		b.Run(fmt.Sprintf("batch=%d", batch), func(b *testing.B) {
			log, err := Create(Dir(b.TempDir()), node)
			require.NoError(b, err)
			vote := []paxos.Write{paxos.Voted{Slot: 1,
				Vote: paxos.Vote{Proposal: paxos.Proposal{Input: strings.Repeat("x", 100)}}}}
			appended, err := os.Create(filepath.Join(b.TempDir(), "appended"))
			require.NoError(b, err)
			zeroed, err := os.Create(filepath.Join(b.TempDir(), "zeroed"))
			require.NoError(b, err)
			_, err = zeroed.Write(make([]byte, 64<<20))
			require.NoError(b, err)
			require.NoError(b, datasync(zeroed))
			record := make([]byte, 115*batch)
			record[0] = 1

			var times [3][]time.Duration
			timed := func(i int, do func() error) {
				begin := time.Now()
				require.NoError(b, do())
				times[i] = append(times[i], time.Since(begin))
			}
			at := int64(0)
			for b.Loop() {
				timed(0, func() error {
					for range batch {
						log.Append(vote)
					}
					return log.Sync()
				})
				timed(1, func() error {
					_, err := appended.Write(record)
					require.NoError(b, err)
					return datasync(appended)
				})
				timed(2, func() error {
					_, err := zeroed.WriteAt(record, at%(63<<20))
					require.NoError(b, err)
					at += int64(len(record))
					return datasync(zeroed)
				})
			}
			for i, name := range []string{"µs/log", "µs/append", "µs/overwrite"} {
				slices.Sort(times[i])
				b.ReportMetric(float64(times[i][len(times[i])/2].Microseconds()), name)
			}
			require.NoError(b, log.Close())
		})
	}
}

// BenchmarkAppend measures the work of the log for a vote, without a real file.
func BenchmarkAppend(b *testing.B) {
	log, err := Create(&Memory{}, node)
	require.NoError(b, err)
	vote := paxos.Vote{Proposal: paxos.Proposal{Input: strings.Repeat("x", 100)}}
	b.ReportAllocs()
	for slot := paxos.Slot(1); b.Loop(); slot++ {
		log.Append([]paxos.Write{paxos.Voted{Slot: slot, Vote: vote}})
		if slot%10000 == 0 {
			log.Append([]paxos.Write{paxos.Checkpointed{Slot: slot, First: slot}})
		}
		if slot%64 == 0 {
			require.NoError(b, log.Sync())
		}
	}
}

// BenchmarkLargeState measures a snapshot of 1 GB: storing it while votes are synced, starting a
// segment that refers to it, and opening it.
func BenchmarkLargeState(b *testing.B) {
	state := strings.Repeat("account ", 1<<30/8)
	dir := Dir(b.TempDir())
	log, err := Create(dir, node)
	require.NoError(b, err)
	metrics := map[string]time.Duration{}
	timed := func(name string, do func() error) {
		began := time.Now()
		require.NoError(b, do())
		metrics[name] = max(metrics[name], time.Since(began))
	}
	for slot := paxos.Slot(1); b.Loop(); slot++ {
		stored := make(chan struct{})
		go func() {
			defer close(stored)
			timed("ms/Store", func() error { return log.Store(slot, state) })
		}()
		votes := votesUntil(b, log, stored)
		metrics["ms/vote"], metrics["ms/slowest-vote"] = votes[len(votes)/2], votes[len(votes)-1]
		log.Append(checkpoint(slot, state))
		timed("ms/checkpoint", log.Sync)
		require.NoError(b, log.Close())
		timed("ms/Open", func() (err error) {
			log, err = Open(dir, node)
			return err
		})
	}
	for name, duration := range metrics {
		b.ReportMetric(float64(duration.Microseconds())/1000, name)
	}
	require.NoError(b, log.Close())
}

// votesUntil syncs votes until end is closed, and returns how long they took, in ascending order.
func votesUntil(b *testing.B, log *Log, end <-chan struct{}) (times []time.Duration) {
	for slot := paxos.Slot(1); ; slot++ {
		log.Append(vote(slot))
		began := time.Now()
		require.NoError(b, log.Sync())
		times = append(times, time.Since(began))
		select {
		case <-end:
			slices.Sort(times)
			return times
		case <-time.After(time.Millisecond):
		}
	}
}
