package divergence

import (
	"errors"
	"io"
	"log/slog"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"multipaxos/impl/batch"
	"multipaxos/impl/internal/member/membertest"
	"multipaxos/impl/internal/member/peermsg"
	"multipaxos/impl/paxos"
)

// An emptyView is a view whose passes write nothing, and return err.
type emptyView struct{ err error }

func (v emptyView) WriteSnapshot(io.Writer) error { return v.err }
func (emptyView) Release()                        {}

// A detectorTest has the detector of N1, in a cluster of three.
type detectorTest struct {
	*Detector
	task     func() (finish func())
	proposed []string
	written  []string // the contents of QuarantineStateFile, for each write
	log      strings.Builder
}

func newDetectorTest(interval time.Duration, s QuarantineState, options ...func(*Config)) *detectorTest {
	d, env := &detectorTest{}, membertest.Env()
	env.Log = slog.New(slog.NewTextHandler(&d.log, nil))
	config := Config{
		Interval:        interval,
		Disk:            7,
		QuarantineState: s,
		Background:      func(task func() (finish func())) { d.task = task },
		Propose:         func(c batch.Command) { d.proposed = append(d.proposed, c.Input) },
		WriteFile: func(_, text string) error {
			d.written = append(d.written, text)
			return nil
		},
	}
	for _, option := range options {
		option(&config)
	}
	d.Detector = New(env, config)
	return d
}

// report computes the member's report about an empty state, whose checksum is 0, and applies it.
func (d *detectorTest) report(slot paxos.Slot, takes time.Duration) checksumReport {
	d.StartChecksum(slot, emptyView{}, 0)
	d.env.Now = d.env.Now.Add(takes)
	finish := d.task()
	finish()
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
	d.Evaluate(membertest.ThreeMembers)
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

// A status is what a Detector contributes to member.Status.
type status struct {
	Compared    paxos.Slot
	Quarantined bool
	Differ      []paxos.NodeID
}

func (d *detectorTest) status() status {
	stats := d.Stats()
	return status{stats.Compared, d.IsQuarantined(), append([]paxos.NodeID(nil), stats.Differ.List()...)}
}

// requireUnsaved checks that the next Save writes a quarantine state, and the one after it nothing.
func (d *detectorTest) requireUnsaved(t *testing.T, want QuarantineState) {
	t.Helper()
	d.written = nil
	for range 2 {
		require.NoError(t, d.Save())
		require.Len(t, d.written, 1)
	}
	require.Equal(t, want, decodeQuarantineState(d.written[0], d.disk))
}

var backedOffRequests = []int{0, 5, 15, 35, 65, 95}

func TestInstalledSnapshotIsDoubtedUntilConfirmed(t *testing.T) {
	d := newDetectorTest(0, QuarantineState{})
	d.ObserveSnapshot(2, 1)
	require.Empty(t, d.requests(false), "the initial state is right by definition")

	d.provenance.lastPanic, d.provenance.convicted = 4, true
	d.ObserveSnapshot(2, 10)
	d.requireUnsaved(t, QuarantineState{source: 2, slot: 10})
	require.Equal(t, checksumReport{disk: 7, source: 2, since: 10}, d.report(11, 0))
	d.peersReport(11, 0)
	require.Equal(t, backedOffRequests, d.requests(false), "agreeing with the source proves nothing")

	d.peersReport(11, 0, 0)
	d.requireUnsaved(t, QuarantineState{slot: 11})
	require.Empty(t, d.requests(false))
	require.Equal(t, checksumReport{disk: 7, since: 10}, d.report(12, 0))
	d.ObserveRestart(12)
	require.Equal(t, backedOffRequests, d.requests(false), "the backoff starts anew")
}

func TestPanicIsReportedUntilALaterStateIsConfirmed(t *testing.T) {
	d := newDetectorTest(0, QuarantineState{})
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

func TestConfirmedMemberStillTestifiesThatItHadNoPanic(t *testing.T) {
	d := newDetectorTest(0, QuarantineState{})
	d.report(20, 0)
	d.peersReport(20, 0)
	require.EqualValues(t, 1, d.report(30, 0).since, "N3 has not reported, and may have panicked before slot 20")
}

func TestOnlyALeaderWithNewCommandsComparesPeriodically(t *testing.T) {
	d := newDetectorTest(0, QuarantineState{})
	d.ObserveApplied(1)
	require.Equal(t, []int{30, 60, 90}, d.requests(true))
	require.Empty(t, d.requests(false))
	d.report(5, 0)
	require.Empty(t, d.requests(true))
}

func TestSlowChecksumsAreRequestedLessOften(t *testing.T) {
	d := newDetectorTest(0, QuarantineState{})
	d.ObserveRestart(3)
	d.report(3, 9*time.Second)
	require.Equal(t, []int{90, 95}, d.requests(false))
}

func TestOnlyAQuarantineComparesIfComparisonsAreOff(t *testing.T) {
	d := newDetectorTest(-1, QuarantineState{})
	d.ObserveRestart(3)
	d.ObserveApplied(1)
	require.Empty(t, d.requests(true))
	d = newDetectorTest(-1, QuarantineState{Quarantined: true})
	require.Equal(t, []paxos.NodeID{1}, d.status().Differ)
	require.Equal(t, backedOffRequests, d.requests(false))
}

func TestVerdictsAboutEarlierStatesAreIgnored(t *testing.T) {
	d := newDetectorTest(0, QuarantineState{})
	d.report(8, 0)
	d.report(9, 0)
	d.peersReport(9, 1, 1)
	d.requireUnsaved(t, QuarantineState{Quarantined: true, slot: 9})
	require.True(t, d.report(10, 0).convicted)
	d.peersReport(8, 0, 1)
	d.HandleControlEntry(formatReport(11, 1, checksumReport{disk: 6})) // Disk 6 is its previous data directory.
	d.peersReport(11, 0, 0)
	require.Equal(t, status{Compared: 10, Quarantined: true, Differ: []paxos.NodeID{1}}, d.status())

	d.peersReport(10, 0, 0)
	d.requireUnsaved(t, QuarantineState{slot: 10})
	require.Equal(t, status{Compared: 10}, d.status())
}

// The instance has executed nothing yet, so the fault is not its own.
func TestRestoredStateIsNotConvicted(t *testing.T) {
	d := newDetectorTest(0, QuarantineState{})
	d.ObserveSnapshot(2, 9)
	d.report(9, 0)
	d.peersReport(9, 1, 1)
	require.True(t, d.IsQuarantined())
	require.False(t, d.report(10, 0).convicted)
}

func TestDisputeIsReportedAfterAWaitForTheLastMember(t *testing.T) {
	d := newDetectorTest(0, QuarantineState{})
	d.report(9, 0)
	d.env.Now = d.env.Now.Add(DefaultInterval / 3)
	d.peersReport(9, 1)
	require.Empty(t, d.status().Differ)
	d.env.Now = d.env.Now.Add(1)
	d.Evaluate(membertest.ThreeMembers)
	require.Equal(t, status{Compared: 8, Differ: []paxos.NodeID{1, 2}}, d.status())
	d.Evaluate(paxos.AddressesOf(1, 3))
	require.Equal(t, []paxos.NodeID{1}, d.status().Differ)
}

func TestSlowChecksumDecidesAfterManyComparisons(t *testing.T) {
	for wrong, sums := range map[paxos.NodeID][2]uint32{1: {1, 1}, 2: {1, 0}, 3: {0, 1}} {
		// N3 reports on slot 20. It begins its next checksum just before that is in the log, or after it.
		for _, next := range []paxos.Slot{50, 51, 53} {
			d := newDetectorTest(0, QuarantineState{})
			reportOfN3 := func(slot paxos.Slot, sum uint32) {
				d.HandleControlEntry(formatReport(slot, 3, checksumReport{sum: sum}))
				d.Evaluate(membertest.ThreeMembers)
			}
			for slot := paxos.Slot(1); slot < 200; slot++ {
				d.report(slot, 0)
				d.peersReport(slot, sums[0])
				if slot == 50 {
					reportOfN3(20, sums[1])
				}
				require.LessOrEqual(t, len(d.window.comparisons), 5*reach)
			}
			reportOfN3(next, sums[1])
			require.Equal(t, []paxos.NodeID{wrong}, d.status().Differ)
			require.Equal(t, wrong == 1, d.IsQuarantined())
			d.Evaluate(paxos.AddressesOf(1))
			require.Subset(t, []paxos.NodeID{1}, d.status().Differ, "the others have been removed")
		}
	}
}

func TestSuspendedPeerDelaysComparisonsByOneInterval(t *testing.T) {
	d := newDetectorTest(time.Minute, QuarantineState{Quarantined: true})
	d.HandleControlEntry(formatReport(5, 2, checksumReport{took: time.Hour}))
	d.RequestComparison(false)
	require.Empty(t, d.proposed)

	d.env.Now = d.env.Now.Add(time.Minute)
	d.RequestComparison(false)
	require.Equal(t, []string{peermsg.CompareEntry}, d.proposed)
}

func TestChecksumsRunOneAtATimeAndErrorsAreNotReported(t *testing.T) {
	d := newDetectorTest(0, QuarantineState{})
	current := &paxos.Replica{Slot: 5, NextSlot: 6}
	require.False(t, d.WantsState(&paxos.Replica{Slot: 5, NextSlot: 1000}), "the replica is catching up")
	for i, err := range []error{errors.New("too many open files"), nil} {
		require.True(t, d.WantsState(current))
		d.StartChecksum(5, emptyView{err}, 0)
		require.False(t, d.WantsState(current))
		finish := d.task()
		finish()
		require.Len(t, d.proposed, i)
	}
}

// A member that restarts without its decisions may install a snapshot, and then replay its own
// checksum reports, which describe the state that the snapshot replaced.
func TestOldReportsDoNotJudgeAnInstalledSnapshot(t *testing.T) {
	const right, wrong = 1, 2
	for _, quarantined := range []bool{false, true} {
		var stored QuarantineState
		if quarantined {
			stored = QuarantineState{Quarantined: true, slot: 75}
		}
		d := newDetectorTest(0, stored)
		peers := []paxos.NodeID{d.env.Self%3 + 1, (d.env.Self+1)%3 + 1}
		compare := func(slot paxos.Slot, own checksumReport) {
			own.disk = 7
			d.HandleControlEntry(formatReport(slot, d.env.Self, own))
			for _, a := range peers {
				d.HandleControlEntry(formatReport(slot, a, checksumReport{sum: right}))
			}
			d.Evaluate(membertest.ThreeMembers)
		}

		d.ObserveSnapshot(peers[0], 58)
		compare(60, checksumReport{sum: right})
		compare(75, checksumReport{sum: wrong})
		require.Equal(t, peers[0], d.quarantine.source, "the snapshot is not confirmed")
		require.Equal(t, quarantined, d.IsQuarantined())

		if quarantined { // the verdict on slot 75 would come into force again
			compare(70, checksumReport{sum: right, source: peers[0]})
			require.True(t, d.IsQuarantined())
		}

		compare(80, checksumReport{sum: right, source: peers[0]})
		require.Equal(t, QuarantineState{slot: 80}, d.quarantine.QuarantineState)
	}
}

// If late reports were ignored, a member with a wrong state would keep serving beside a peer whose
// checksums are slow.
func TestLateReportQuarantinesAfterALaterComparisonWasUndecided(t *testing.T) {
	d := newDetectorTest(0, QuarantineState{})
	for _, slot := range []paxos.Slot{10, 20} {
		d.report(slot, 0)
		d.env.Now = d.env.Now.Add(DefaultInterval)
		d.peersReport(slot, 1)
	}
	require.Equal(t, []paxos.NodeID{1, 2}, d.status().Differ)
	require.False(t, d.IsQuarantined())

	d.HandleControlEntry(formatReport(10, 3, checksumReport{sum: 1}))
	d.Evaluate(membertest.ThreeMembers)
	require.True(t, d.IsQuarantined())
}

type textView struct {
	text     string
	released int
}

func (v *textView) WriteSnapshot(w io.Writer) error { return batch.WriteText(w, v.text) }
func (v *textView) Release()                        { v.released++ }

func TestChecksumDependsOnTheStateAndEndsWithTheMember(t *testing.T) {
	reportOn := func(state string, stops bool) []string {
		d, view := newDetectorTest(0, QuarantineState{}), &textView{text: state}
		d.StartChecksum(5, view, 0)
		if stops {
			d.Stop()
		}
		finish := d.task()
		finish()
		require.Equal(t, 1, view.released)
		return d.proposed
	}
	require.Equal(t, reportOn("anne", false), reportOn("anne", false))
	require.NotEqual(t, reportOn("anne", false), reportOn("bob", false))
	require.Empty(t, reportOn("anne", true))
}

// Peers pace their requests by the reported duration, and take no quarantined member for a witness.
func TestReportHasTheDurationAndTheQuarantine(t *testing.T) {
	report := newDetectorTest(0, QuarantineState{Quarantined: true}).report(5, time.Second)
	require.Equal(t, time.Second, report.took)
	require.True(t, report.quarantined)
}
