package batch

import (
	"io"
	"math"
	"strings"
	"testing"
	"testing/iotest"

	"github.com/stretchr/testify/require"
)

// A flakyWriter fails the one write that crosses its limit.
type flakyWriter struct{ left int }

func (w *flakyWriter) Write(b []byte) (int, error) {
	if w.left -= len(b); w.left < 0 && w.left+len(b) >= 0 {
		return 0, errLocal
	}
	return len(b), nil
}

func (w *flakyWriter) WriteString(s string) (int, error) { return w.Write([]byte(s)) }

func TestStreamReportsEachFailedWrite(t *testing.T) {
	m := New(&forker{})
	execute(t, m, Command{}, Command{1, 1, 1, strings.Repeat("x", 100_000)})
	size := len(m.Snapshot())
	for limit := 0; limit < size; limit += 10_000 {
		require.ErrorIs(t, m.Stream()(&flakyWriter{limit}), errLocal, limit)
		require.ErrorIs(t, m.Stream()(struct{ io.Writer }{&flakyWriter{limit}}), errLocal, limit)
	}
	for _, hide := range []func(io.Writer) io.Writer{
		func(w io.Writer) io.Writer { return w },
		func(w io.Writer) io.Writer { return struct{ io.Writer }{w} }, // no WriteString
	} {
		got, err := Size(func(w io.Writer) error { return m.Stream()(hide(w)) })
		require.NoError(t, err)
		require.Equal(t, size, got)
	}
}

func TestTextReportsAnErrorOfEitherPass(t *testing.T) {
	for failing := range 2 {
		pass := -1
		_, err := Text(func(io.Writer) error {
			pass++
			return map[int]error{failing: errLocal}[pass]
		})
		require.ErrorIs(t, err, errLocal)
	}
}

func TestReadErrorIsNotMistakenForAnInvalidSnapshot(t *testing.T) {
	m := bootstrapped(t, &journal{}, 7)
	execute(t, m, Command{open(t, m, Command{}), 1, 1, "a"})
	snapshot := m.Snapshot()
	for n := range len(snapshot) {
		r := io.MultiReader(strings.NewReader(snapshot[:n]), iotest.ErrReader(errLocal))
		require.ErrorIs(t, New(&journal{}).RestoreFrom(r), errLocal, n)
	}
}

func TestInvalidEncodingsNameWhatWasExpected(t *testing.T) {
	m := bootstrapped(t, &journal{}, 7)
	execute(t, m, Command{open(t, m, Command{}), 1, 1, "a"})
	sessions := m.snapshotSessions()
	for snapshot, want := range map[string]string{
		"\x03\x00\x00": "format 1 or 2",
		"\x01" + strings.Repeat("\x80", 10) + "\x00\x00":     "a number of 64 bits",
		"\x01\x01\x01\x01\x01\x02\x01\x00\x01\x00":           "responses in ascending order",
		sessions[:len(sessions)-1] + string(rune(Forgotten)): "the status of an executed command",
	} {
		require.EqualError(t, New(&journal{}).Restore(snapshot), "invalid snapshot: expected "+want)
	}
	_, err := Answers(encodeAnswers([]Answer{{Status: Literal + 1}}), 1)
	require.Error(t, err)
}

// A trackingKeeper returns one snapshot, or an error.
type trackingKeeper struct {
	Keeper
	io.Reader
	err    error
	closed bool
}

func (k *trackingKeeper) OpenState(string) (io.ReadCloser, error) { return k, k.err }
func (k *trackingKeeper) Close() error                            { k.closed = true; return nil }

func TestRestoreClosesTheKeptSnapshotAndReportsTheKeepersError(t *testing.T) {
	m := New(&journal{})
	keeper := &trackingKeeper{Reader: strings.NewReader(m.Snapshot())}
	m.KeepIn(keeper)
	require.NoError(t, m.Restore("reference"))
	require.True(t, keeper.closed)
	keeper.err = errLocal
	require.ErrorIs(t, m.Restore("reference"), errLocal)
}

func TestBootstrapStartsTheSnapshotsVersionOrFails(t *testing.T) {
	bootstrap := func(m *Machine, version uint64) error { return m.Bootstrap(7, version, strings.NewReader("a")) }
	inner := &later{lowest: 1, highest: 2}
	m := New(inner)
	require.NoError(t, bootstrap(m, 2))
	require.Equal(t, []uint64{2, 2}, []uint64{m.Version(), inner.version})
	require.ErrorContains(t, bootstrap(New(inner), 3), "version 3 is not supported")
	require.ErrorIs(t, bootstrap(New(&faulty{method: "Begin 2", fail: Halt}), 2), errLocal)
	require.ErrorIs(t, bootstrap(New(&faulty{method: "Begin 1", fail: Halt}), 1), errLocal)
	require.ErrorContains(t, bootstrap(New(&faulty{method: "RestoreFrom", fail: func(error) { panic("text") }}), 1),
		"state machine panicked in RestoreFrom: text")
}

func TestWindowOfACommandDoesNotWrapAround(t *testing.T) {
	require.Error(t, (&Command{Session: 1, Low: math.MaxUint64, Seq: 1}).Validate())
}

// A damaged snapshot must neither pass for a failure of the disk, nor exhaust the memory.
func TestStreamWithTooFewBytesIsAnInvalidSnapshot(t *testing.T) {
	m := New(&journal{})
	execute(t, m, Command{})
	output := execute(t, m, Command{Session: 1, Seq: 1, Low: 1, Input: "a command"})[0].Output
	head := m.Head()
	huge := string(number([]byte(strings.TrimSuffix(head, string(text(nil, output)))), 1<<60))
	require.ErrorContains(t, m.RestoreFrom(strings.NewReader(huge)), "invalid snapshot")
	for n := range len(head) {
		require.ErrorContains(t, m.RestoreFrom(iotest.OneByteReader(strings.NewReader(head[:n]))), "invalid snapshot")
	}
}
