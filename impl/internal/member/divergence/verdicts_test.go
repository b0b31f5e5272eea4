package divergence

import (
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"multipaxos/impl/internal/member/membertest"
	"multipaxos/impl/paxos"
)

// compare completes a comparison in which this member's checksum is 0.
func (d *detectorTest) compare(slot paxos.Slot, ofPeers ...uint32) {
	d.report(slot, 0)
	d.peersReport(slot, ofPeers...)
}

func TestOperatorLearnsOfEachChangeOnce(t *testing.T) {
	d := newDetectorTest(0, QuarantineState{})
	for i, step := range []struct {
		ofPeers     []uint32
		quarantined bool
		logs        []string
		writes      int
	}{
		{ofPeers: []uint32{0, 0}},
		{ofPeers: []uint32{1, 2}, logs: []string{"different states"}},
		{ofPeers: []uint32{1, 1}, quarantined: true, logs: []string{"different states", "quarantined:"}, writes: 1},
		{ofPeers: []uint32{1, 1}, quarantined: true},
		{ofPeers: []uint32{0, 0}, logs: []string{"quarantine lifted"}, writes: 1},
	} {
		d.log.Reset()
		d.written = nil
		d.compare(paxos.Slot(10+i), step.ofPeers...)
		require.NoError(t, d.Save())
		require.Equal(t, step.quarantined, d.IsQuarantined(), i)
		require.Len(t, d.written, step.writes, i)
		require.Equal(t, len(step.logs), strings.Count(d.log.String(), "\n"), i)
		for _, text := range step.logs {
			require.Contains(t, d.log.String(), text)
		}
	}
}

// The majority may have run on old copies, and so have lost writes that only this member has.
func TestLogOfADifferentStateSaysToKeepTheDirectory(t *testing.T) {
	d := newDetectorTest(0, QuarantineState{})
	d.compare(10, 1, 1)
	require.Regexp(t, "different states: keep all data directories.*old copy", d.log.String())
	require.Regexp(t, "quarantined: .*keep a copy of its data directory.*old copy.*empty", d.log.String())
}

func TestDisputeDoesNotLiftAQuarantine(t *testing.T) {
	d := newDetectorTest(0, QuarantineState{Quarantined: true})
	d.compare(10, 1, 2)
	require.True(t, d.IsQuarantined())
}

func TestLateComparisonDoesNotChangeWhoDiffers(t *testing.T) {
	for _, test := range []struct{ newer, older []uint32 }{
		{[]uint32{0, 0}, []uint32{0, 1}}, {[]uint32{0, 1}, []uint32{0, 0}}, {[]uint32{1, 2}, []uint32{0, 0}},
	} {
		d := newDetectorTest(0, QuarantineState{})
		d.compare(20, test.newer...)
		want := d.status()
		d.compare(10, test.older...)
		require.Equal(t, want, d.status())
	}
}

func TestLateReportSettlesADispute(t *testing.T) {
	d := newDetectorTest(0, QuarantineState{})
	d.report(10, 0)
	d.env.Now = d.env.Now.Add(DefaultInterval)
	d.peersReport(10, 1)
	d.peersReport(10, 1, 0)
	require.Equal(t, []paxos.NodeID{2}, d.status().Differ)
}

func TestMemberThatTookNoPartKnowsWhoDiffersAndKeepsItsDoubt(t *testing.T) {
	d := newDetectorTest(0, QuarantineState{})
	d.ObserveRestart(5)
	d.peersReport(10, 1, 2)
	d.env.Now = d.env.Now.Add(DefaultInterval)
	d.Evaluate(membertest.ThreeMembers)
	require.Equal(t, []paxos.NodeID{2, 3}, d.status().Differ)
	require.NotEmpty(t, d.requests(false))

	d.report(20, 0)
	d.Evaluate(paxos.AddressesOf(1, 2))
	require.NotEmpty(t, d.requests(false), "half of the members are no majority")
}

func TestReportFromBeforeASnapshotWasConfirmedStillCounts(t *testing.T) {
	d := newDetectorTest(0, QuarantineState{})
	d.ObserveSnapshot(2, 5)
	d.report(10, 0)
	d.report(20, 0)
	d.peersReport(10, 0, 0)
	d.peersReport(20, 1, 1)
	require.True(t, d.IsQuarantined())
}

// Without a majority, the panic is the evidence that this member is the wrong one.
func TestWrongMemberKeepsReportingItsPanic(t *testing.T) {
	d := newDetectorTest(0, QuarantineState{})
	d.ObservePanic(5)
	d.compare(10, 1, 1)
	require.EqualValues(t, 5, d.report(20, 0).lastPanic)
}

// A new instance counts its commands from zero.
func TestLeaderComparesAfterASnapshotOnlyForNewCommands(t *testing.T) {
	d := newDetectorTest(0, QuarantineState{})
	d.ObserveApplied(3)
	d.report(1, 0)
	d.ObserveSnapshot(2, 1)
	require.Empty(t, d.requests(true))
	d.ObserveApplied(3)
	require.NotEmpty(t, d.requests(true))
}

func TestLatestComparisonOutlastsReportsAboutEarlierSlots(t *testing.T) {
	d := newDetectorTest(0, QuarantineState{})
	for slot := range paxos.Slot(40) {
		if slot == 20 {
			d.report(100, 0)
		}
		d.compare(1+slot, 0, 0)
	}
	d.peersReport(100, 1, 1)
	require.True(t, d.IsQuarantined())
}
