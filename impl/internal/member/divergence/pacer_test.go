package divergence

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"multipaxos/impl/paxos"
)

func TestRestingMemberTakesPart(t *testing.T) {
	d := newDetectorTest(0, QuarantineState{Quarantined: true})
	d.report(5, time.Minute)
	require.True(t, d.WantsState(nil))
	require.Empty(t, d.requests(true))
}

func TestRequesterWaitsOnlyForASlowMajority(t *testing.T) {
	d := newDetectorTest(time.Second, QuarantineState{Quarantined: true})
	d.peersReport(5)
	d.HandleControlEntry(formatReport(5, 2, checksumReport{took: 5 * time.Second}))
	require.Equal(t, 1, d.requests(false)[0])
	d.HandleControlEntry(formatReport(5, 3, checksumReport{took: 5 * time.Second}))
	require.Equal(t, 50, d.requests(false)[0])
}

func TestSlowLeaderDoesNotStopComparisons(t *testing.T) {
	d := newDetectorTest(time.Second, QuarantineState{})
	d.peersReport(5)
	d.HandleControlEntry(formatReport(5, 2, checksumReport{took: time.Millisecond}))
	d.HandleControlEntry(formatReport(5, 3, checksumReport{took: time.Millisecond}))
	for range 2 * maxBurst {
		require.True(t, d.WantsState(nil))
		d.report(5, 3*time.Second)
	}
	d.ObserveApplied(1)
	require.Equal(t, 1, d.requests(true)[0])
}

// A peer in a crash loop keeps asking for comparisons. They must leave time for calls.
func TestRequestsWithoutARestTakeATenthOfTheTime(t *testing.T) {
	const atPeers, total = time.Second, time.Hour
	for name, checksums := range map[string][]time.Duration{
		"like its peers":        {atPeers},
		"slower than its peers": {2 * atPeers},
		"some are cheap":        {atPeers, atPeers, atPeers / 100},
	} {
		d := newDetectorTest(0, QuarantineState{})
		d.peersReport(5)
		d.HandleControlEntry(formatReport(5, 2, checksumReport{took: atPeers}))
		d.HandleControlEntry(formatReport(5, 3, checksumReport{took: atPeers}))

		var busy time.Duration
		for start := d.env.Now; d.env.Since(start) < total; {
			for _, took := range checksums {
				for !d.WantsState(nil) && d.env.Since(start) < total {
					d.env.Now = d.env.Now.Add(atPeers)
				}
				d.report(5, took)
				busy += took
			}
		}
		require.InDelta(t, 0.1, busy.Seconds()/total.Seconds(), 0.01, name)
	}
}

func TestSuspensionDuringTheFirstChecksumDoesNotStopComparisons(t *testing.T) {
	p := pacer{self: 1, members: paxos.AddressesOf(1, 2, 3), interval: time.Second}
	now := time.Unix(1e9, 0)
	p.observeChecksum(now.Add(-time.Hour), now)
	p.observeReport(1, time.Hour, now)
	require.False(t, p.mayAsk(now.Add(p.interval)), "nothing shows yet that the others are faster")

	p.observeReport(2, time.Millisecond, now)
	p.observeReport(3, time.Millisecond, now)
	require.True(t, p.mayAsk(now.Add(2*p.interval)))
}

// A checksum that fails sends no report, but has cost as much.
func TestMemberRestsAfterASlowChecksumWithoutAReport(t *testing.T) {
	d := newDetectorTest(time.Second, QuarantineState{Quarantined: true})
	d.StartChecksum(5, emptyView{}, time.Minute)
	finish := d.task()
	finish()
	require.Empty(t, d.requests(true))
}

func TestSuspendedMemberStillTakesPart(t *testing.T) {
	const fast, suspended = time.Millisecond, time.Hour
	d := newDetectorTest(0, QuarantineState{})
	d.peersReport(5)
	for range 20 {
		d.env.Now = d.env.Now.Add(time.Minute)
		d.report(5, fast)
	}
	d.report(5, suspended)
	require.True(t, d.WantsState(nil), "one long checksum says little")

	d.report(5, suspended)
	d.HandleControlEntry(formatReport(5, 2, checksumReport{took: fast}))
	d.HandleControlEntry(formatReport(5, 3, checksumReport{took: fast}))
	require.True(t, d.WantsState(nil), "the peers show what is typical")
}
