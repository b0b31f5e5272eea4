package member

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"multipaxos/impl/batch"
	"multipaxos/impl/paxos"
	"multipaxos/internal/member/apply"
	"multipaxos/internal/member/divergence"
	"multipaxos/internal/member/peermsg"
)

// A detectorTest has the detector of N1, in a cluster of three.
type detectorTest struct {
	*divergence.Detector
	task     func() input
	proposed []string
}

func newDetectorTest(interval time.Duration, s divergence.Standing) *detectorTest {
	d := &detectorTest{}
	d.divergenceDetector = divergence.New(testContext(), &Options{CompareEvery: interval}, 7, s,
		func(task func() input) { d.task = task }, func(c batch.Command) { d.proposed = append(d.proposed, c.Input) })
	return d
}

// report computes the member's report about an empty state, whose checksum is 0, and applies it.
func (d *detectorTest) report(slot paxos.Slot, takes time.Duration) checksumReport {
	d.StartChecksum(apply.Capture{Slot: slot, View: emptyView(nil)})
	d.env.Now = d.env.Now.Add(takes)
	d.publishChecksum(d.task().event.(stateChecksum))
	text := d.proposed[len(d.proposed)-1]
	d.HandleControlEntry(text)
	_, _, r, _ := parseReport(text)
	return r
}

// peersReport applies the checksums of N2 and N3.
func (d *detectorTest) peersReport(slot paxos.Slot, sums ...uint32) {
	for i, sum := range sums {
		d.HandleControlEntry(formatReport(slot, paxos.NodeID(2+i), checksumReport{sum: sum}))
	}
	d.Evaluate(threeMembers)
}

// requests returns the seconds within the next 100 in which the member asks for a comparison.
func (d *detectorTest) requests(leading bool) (seconds []int) {
	for second := range 100 {
		d.proposed = nil
		if d.RequestComparison(leading); len(d.proposed) > 0 {
			seconds = append(seconds, second)
		}
		d.env.Now = d.env.Now.Add(time.Second)
	}
	return seconds
}

func (d *detectorTest) status() (s Status) {
	d.fillStatus(&s)
	return s
}

func (d *detectorTest) requireUnsaved(t *testing.T, want divergence.Standing) {
	t.Helper()
	got, changed := d.takeUnsaved()
	require.True(t, changed)
	require.Equal(t, want, got)
	_, changed = d.takeUnsaved()
	require.False(t, changed)
}

var backedOffRequests = []int{0, 5, 15, 35, 65, 95}

func TestInstalledSnapshotIsDoubtedUntilConfirmed(t *testing.T) {
	d := newDetectorTest(0, divergence.Standing{})
	d.ObserveSnapshot(2, 1)
	require.Empty(t, d.requests(false), "the initial state is right by definition")

	d.lastPanic, d.convicted = 4, true
	d.ObserveSnapshot(2, 10)
	d.requireUnsaved(t, divergence.Standing{source: 2, slot: 10})
	require.Equal(t, checksumReport{disk: 7, source: 2, since: 10}, d.report(11, 0))
	d.peersReport(11, 0)
	require.Equal(t, backedOffRequests, d.requests(false), "agreeing with the source proves nothing")

	d.peersReport(11, 0, 0)
	d.requireUnsaved(t, divergence.Standing{slot: 11})
	require.Empty(t, d.requests(false))
	require.Equal(t, checksumReport{disk: 7, since: 11}, d.report(12, 0))
	d.ObserveRestart(12)
	require.Equal(t, backedOffRequests, d.requests(false), "the backoff starts anew")
}

func TestPanicIsReportedUntilALaterStateIsConfirmed(t *testing.T) {
	d := newDetectorTest(0, divergence.Standing{})
	d.ObserveRestart(3)
	d.ObservePanic(5)
	for _, slot := range []paxos.Slot{5, 6} {
		require.NotEmpty(t, d.requests(false))
		require.Equal(t, checksumReport{disk: 7, since: 3, lastPanic: 5}, d.report(slot, 0))
		d.peersReport(slot, 0)
	}
	require.Empty(t, d.requests(false))
	require.Equal(t, checksumReport{disk: 7, since: 6}, d.report(7, 0))
}

func TestOnlyALeaderWithNewCommandsComparesPeriodically(t *testing.T) {
	d := newDetectorTest(0, divergence.Standing{})
	d.ObserveApplied(1)
	require.Equal(t, []int{30, 60, 90}, d.requests(true))
	require.Empty(t, d.requests(false))
	d.report(5, 0)
	require.Empty(t, d.requests(true))
}

func TestSlowChecksumsAreRequestedLessOften(t *testing.T) {
	d := newDetectorTest(0, divergence.Standing{})
	d.ObserveRestart(3)
	d.report(3, 9*time.Second)
	require.Equal(t, []int{90, 95}, d.requests(false))
}

func TestOnlyAQuarantineComparesIfComparisonsAreOff(t *testing.T) {
	d := newDetectorTest(-1, divergence.Standing{})
	d.ObserveRestart(3)
	d.ObserveApplied(1)
	require.Empty(t, d.requests(true))
	d = newDetectorTest(-1, divergence.Standing{Quarantined: true})
	require.Equal(t, []paxos.NodeID{1}, d.status().Differ)
	require.Equal(t, backedOffRequests, d.requests(false))
}

func TestVerdictsAboutEarlierStatesAreIgnored(t *testing.T) {
	d := newDetectorTest(0, divergence.Standing{})
	d.report(8, 0)
	d.report(9, 0)
	d.peersReport(9, 1, 1)
	d.requireUnsaved(t, divergence.Standing{Quarantined: true, slot: 9})
	require.True(t, d.report(10, 0).convicted)
	d.peersReport(8, 0, 1)
	d.HandleControlEntry(formatReport(11, 1, checksumReport{disk: 6})) // Disk 6 is its previous data directory.
	d.peersReport(11, 0, 0)
	require.Equal(t, Status{Compared: 10, Quarantined: true, Differ: []paxos.NodeID{1}}, d.status())

	d.peersReport(10, 0, 0)
	d.requireUnsaved(t, divergence.Standing{slot: 10})
	require.Equal(t, Status{Compared: 10}, d.status())
}

// The instance has executed nothing yet, so the fault is not its own.
func TestRestoredStateIsNotConvicted(t *testing.T) {
	d := newDetectorTest(0, divergence.Standing{})
	d.ObserveSnapshot(2, 9)
	d.report(9, 0)
	d.peersReport(9, 1, 1)
	require.True(t, d.IsQuarantined())
	require.False(t, d.report(10, 0).convicted)
}

func TestReportsOfOlderBinariesAreParsedAndInvalidOnesIgnored(t *testing.T) {
	slot, from, r, ok := parseReport("state 9 N63 ab")
	require.Equal(t, []any{paxos.Slot(9), paxos.MaxAddress, checksumReport{sum: 0xab}, true}, []any{slot, from, r, ok})
	for _, text := range []string{"state 9 N2", "state 0 N2 ab", "state 9 N0 ab", "state 9 N64 ab"} {
		_, _, _, ok := parseReport(text)
		require.False(t, ok, text)
	}
}

func TestDisputeIsReportedAfterAWaitForTheLastMember(t *testing.T) {
	d := newDetectorTest(0, divergence.Standing{})
	d.report(9, 0)
	d.env.Now = d.env.Now.Add(DefaultCompareEvery / 3)
	d.peersReport(9, 1)
	require.Empty(t, d.status().Differ)
	d.env.Now = d.env.Now.Add(1)
	d.Evaluate(threeMembers)
	require.Equal(t, Status{Compared: 8, Differ: []paxos.NodeID{1, 2}}, d.status())
	d.Evaluate(paxos.AddressesOf(1, 3))
	require.Equal(t, []paxos.NodeID{1}, d.status().Differ)
}

func TestOnlyRecentComparisonsTakeLateReports(t *testing.T) {
	for later, want := range map[paxos.Slot][]paxos.NodeID{maxComparisons - 1: {2}, maxComparisons: nil} {
		d := newDetectorTest(0, divergence.Standing{})
		for slot := range 1 + later {
			d.report(5+slot, 0)
		}
		d.peersReport(5, 1, 0)
		require.Equal(t, want, d.status().Differ)
		d.Evaluate(paxos.AddressesOf(1, 3))
		require.Empty(t, d.status().Differ, "N2 has been removed")
	}
}

func TestSuspendedPeerDelaysComparisonsByOneInterval(t *testing.T) {
	d := newDetectorTest(time.Minute, divergence.Standing{Quarantined: true})
	d.HandleControlEntry(formatReport(5, 2, checksumReport{took: time.Hour}))
	d.RequestComparison(false)
	require.Empty(t, d.proposed)

	d.env.Now = d.env.Now.Add(time.Minute)
	d.RequestComparison(false)
	require.Equal(t, []string{peermsg.CompareEntry}, d.proposed)
}
