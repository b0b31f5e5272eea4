package proposer

import (
	"time"

	"multipaxos/impl/internal/member/base"
)

// A bottleneck tells what the leader's batches spend their time on: the distance, the latency of
// the disk, or its bandwidth. The Proposer paces batches accordingly. With a round trip of 50 ms
// and an fsync of 1 ms, it pays to pipeline: to send batches without waiting for the earlier ones.
// With an fsync of 10 ms on a local network, it is better to collect commands for one batch.
//
// A bottleneck compares measured times, so it assumes nothing about the hardware.
type bottleneck struct {
	roundTrip     base.WindowedMin // shortest recent batch latency, including the fsync
	lastRoundTrip time.Duration    // unlike the minimum, it includes the time that the load takes
	fsync         time.Duration    // a moving average
	lastFsyncs    [2]time.Duration
	idleFsync     time.Duration // an fsync that has little to write
	distance      time.Duration // the round trip between the leader and a majority
}

const (
	// pipelinedFsyncs is the round trip, in fsyncs, at which a pipeline begins to pay. It saves the
	// wait for the batch in flight. But the event loops then sync without pause, so that each hop
	// waits for an fsync in progress. A pipelined batch takes two fsyncs even without any distance,
	// so at a value up to 2 a pipeline would keep itself going.
	pipelinedFsyncs = 2.5
	// overlappedFsyncs is the round trip, in fsyncs, at which a second batch begins to pay: the disks
	// idle for half an fsync, which is about what that batch waits for the one in progress.
	overlappedFsyncs = 1.5
	// minOverlappedRoundTrip leaves out fast clusters. A second batch would save them little time, and
	// from smaller batches the load control learns later that commands have become costly.
	minOverlappedRoundTrip = 3 * time.Millisecond
	// saturatedCommits is the length of an fsync, in commits of an idle cluster, from which the disk
	// writes nearly all the time.
	saturatedCommits = 4
)

func (b *bottleneck) recordBatch(roundTrip time.Duration) {
	b.lastRoundTrip = roundTrip
	b.roundTrip.Add(roundTrip, 64)
}

func (b *bottleneck) recordFsync(fsync time.Duration) {
	// The sample is capped, because one hiccup of the disk must not stop a long link's pipeline.
	b.fsync += (min(fsync, 2*b.fsync+time.Millisecond) - b.fsync) / 8
	b.lastFsyncs = [2]time.Duration{fsync, b.lastFsyncs[0]}
}

// busyFsync is the duration of an fsync under the current load. The average alone would notice a
// burst only after that has filled the window. Two samples count, as large and small turns alternate.
func (b *bottleneck) busyFsync() time.Duration { return max(b.fsync, b.lastFsyncs[0], b.lastFsyncs[1]) }

func (b *bottleneck) setPath(distance, idleFsync time.Duration) {
	// The distance is measured by pings, which wait for the fsyncs of a busy disk. If that wait
	// passed for a distance, more bytes would be in flight, and the pings would wait longer still.
	rise := distance - b.distance
	isDueToLoad := rise > 0 && rise < fsyncsPerPong*(b.busyFsync()-idleFsync)
	if !isDueToLoad && !b.isDiskBandwidth() {
		b.distance = distance
	}
	b.idleFsync = idleFsync
}

// isDistance reports whether even the fastest batches take long enough for a pipeline to pay.
func (b *bottleneck) isDistance() bool { return b.roundTripOutweighs(b.fsync) }

func (b *bottleneck) roundTripOutweighs(fsync time.Duration) bool {
	return b.roundTrip.Get() >= max(2*minProposalGap, time.Duration(pipelinedFsyncs*float64(fsync)))
}

// leavesDisksIdle reports whether even the fastest batches leave the disks time for a second one. The
// distance would mislead, because pings wait for fsyncs.
func (b *bottleneck) leavesDisksIdle() bool {
	return b.roundTrip.Get() >= max(minOverlappedRoundTrip, time.Duration(overlappedFsyncs*float64(b.fsync)))
}

// isDiskLatency reports whether saving an fsync gains more than starting early, even for full batches.
func (b *bottleneck) isDiskLatency() bool {
	return b.lastRoundTrip > 0 && b.lastRoundTrip < time.Duration(pipelinedFsyncs*float64(b.idleFsync))
}

// isDiskBandwidth reports whether more bytes in flight would only wait longer for the disk.
func (b *bottleneck) isDiskBandwidth() bool {
	fsync := b.busyFsync()
	return fsync > saturatedCommits*(b.distance+b.idleFsync) && !b.roundTripOutweighs(fsync)
}
