package divergence

import (
	"encoding/json"
	"io"
	"reflect"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"multipaxos/impl/batch"
	"multipaxos/impl/disk"
	"multipaxos/impl/paxos"
)

func (d *detectorTest) fail(err error, slots ...paxos.Slot) {
	for _, slot := range slots {
		d.StartChecksum(slot, emptyView{err}, 0)
		finish := d.task()
		finish()
	}
}

func TestWitnessIsAMemberInServiceThatHasReadTheSameSlot(t *testing.T) {
	for report, isWitness := range map[string]bool{
		formatReport(6, 2, checksumReport{}):                  true,
		"state 6 N2 1f":                                       true, // a short report in a stored log
		formatReport(5, 2, checksumReport{}):                  false,
		formatReport(6, 4, checksumReport{}):                  false,
		formatReport(6, 2, checksumReport{quarantined: true}): false,
	} {
		d := newDetectorTest(0, QuarantineState{})
		d.fail(io.ErrUnexpectedEOF, 5, 6)
		d.HandleControlEntry(report)
		d.peersReport(6)
		require.Equal(t, isWitness, d.IsQuarantined(), report)
	}
}

func TestFailuresCountOnlyInARowAndForOneInstance(t *testing.T) {
	for _, between := range []func(*detectorTest){
		func(d *detectorTest) { d.report(6, 0) },
		func(d *detectorTest) { d.ObserveSnapshot(2, 7); d.fail(io.ErrUnexpectedEOF, 6) },
		func(d *detectorTest) { d.ObserveSnapshot(2, 7); d.fail(io.ErrUnexpectedEOF, 7) },
	} {
		d := newDetectorTest(0, QuarantineState{})
		d.fail(io.ErrUnexpectedEOF, 5)
		between(d)
		d.fail(io.ErrUnexpectedEOF, 8)
		d.peersReport(8, 0, 0)
		require.False(t, d.IsQuarantined())
	}
}

func TestSoleMemberWithoutAStoreLeavesOnlyAfterHalt(t *testing.T) {
	var halted error
	func() {
		defer func() { halted = recover().(error) }()
		batch.Halt(io.ErrUnexpectedEOF)
	}()
	for err, leaves := range map[error]bool{io.ErrUnexpectedEOF: false, halted: true} {
		d := newDetectorTest(0, QuarantineState{})
		d.fail(err, 5, 6)
		d.Evaluate(paxos.AddressesOf(1))
		require.Equal(t, leaves, d.IsQuarantined(), err)
	}
}

// A mistake in an encoder must not stop a member whose data is intact.
func TestSoleMemberWithAStoreLeavesUnlessItsEncoderFails(t *testing.T) {
	for err, leaves := range map[error]bool{
		io.ErrUnexpectedEOF:                                        true,
		&json.UnsupportedValueError{}:                              false,
		&json.UnsupportedTypeError{Type: reflect.TypeOf(t)}:        false,
		&json.MarshalerError{Type: reflect.TypeOf(t), Err: io.EOF}: false,
	} {
		d := newDetectorTest(0, QuarantineState{}, func(c *Config) { c.HasStore = true })
		d.fail(err, 5, 6)
		d.Evaluate(paxos.AddressesOf(1))
		require.Equal(t, leaves, d.IsQuarantined(), err)
	}
}

func TestUnreadableStateIsRetriedAndThenQuarantinedDurably(t *testing.T) {
	d := newDetectorTest(0, QuarantineState{})
	d.report(4, 0)
	d.fail(io.ErrUnexpectedEOF, 5)
	require.Empty(t, d.Stats().Unreadable)
	require.Positive(t, d.requests(false)[0], "an immediate retry would meet a transient cause again")
	d.fail(io.ErrUnexpectedEOF, 6)
	require.Contains(t, d.Stats().Unreadable, "encoder")

	d.peersReport(6, 0)
	d.peersReport(4, 0, 0) // an earlier state was right
	require.Contains(t, d.Stats().Unreadable, "cannot read its state")
	require.Equal(t, 1, strings.Count(d.log.String(), "quarantined:"))

	require.NoError(t, d.Save())
	files := &disk.Memory{}
	file, err := files.Create(QuarantineStateFile)
	require.NoError(t, err)
	_, err = io.WriteString(file, d.written[0])
	require.NoError(t, err)
	for files, want := range map[disk.Files]bool{files: true, &disk.Memory{}: false} {
		saved, err := ReadQuarantineState(files, 7)
		require.NoError(t, err)
		require.Equal(t, want, saved.Quarantined)
	}
}
