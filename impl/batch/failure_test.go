package batch

import (
	"errors"
	"io"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
)

var errLocal = errors.New("local failure")

// faulty calls fail in the named method.
type faulty struct {
	streamer
	method string
	fail   func(error)
}

func (f *faulty) enter(method string) {
	if method == f.method {
		f.fail(errLocal)
	}
}

func (f *faulty) Versions() (lowest, highest uint64) { return 1, 2 }
func (f *faulty) Begin(version uint64)               { f.enter([]string{1: "Begin 1", 2: "Begin 2"}[version]) }
func (f *faulty) Apply(input string) string          { f.enter(input); return f.streamer.Apply(input) }
func (f *faulty) Restore(s string) error             { f.enter("Restore"); return f.streamer.Restore(s) }
func (f *faulty) RestoreFrom(io.Reader) error        { f.enter("RestoreFrom"); return nil }
func (f *faulty) Stream() func(io.Writer) error {
	f.enter("Stream")
	return func(io.Writer) error { f.enter("write"); return nil }
}

func TestHaltStopsInTheMiddleOfABatch(t *testing.T) {
	inner := &faulty{method: "b", fail: Halt}
	m := New(inner)
	output := m.Apply(Encode([]Command{{}, {1, 1, 1, "a"}, {1, 2, 1, "b"}, {1, 3, 1, "c"}, Upgrade(2)}))
	_, err := Answers(output, 5)
	require.Error(t, err)
	require.ErrorIs(t, m.Err(), errLocal)
	require.Nil(t, m.Stopped())
	m.Apply(Encode([]Command{{1, 4, 1, "d"}}))
	require.Equal(t, []string{"a"}, inner.inputs)
	require.EqualValues(t, 1, m.Version())
}

func TestPanicsOutsideApplyBecomeErrors(t *testing.T) {
	upgraded := New(&faulty{})
	upgraded.Apply(Encode([]Command{Upgrade(2)}))
	snapshot := upgraded.Snapshot()
	restore := func(m *Machine) error { return m.Restore(snapshot) }
	stream := func(m *Machine) error { return m.Stream()(io.Discard) }
	for _, test := range []struct {
		method string
		call   func(*Machine) error
	}{
		{"Begin 1", (*Machine).Err},
		{"Begin 2", func(m *Machine) error { m.Apply(Encode([]Command{Upgrade(2)})); return m.Err() }},
		{"Begin 2", restore},
		{"Restore", restore},
		{"RestoreFrom", func(m *Machine) error { return m.RestoreFrom(strings.NewReader(snapshot)) }},
		{"Stream", stream},
		{"write", stream},
	} {
		err := test.call(New(&faulty{method: test.method, fail: func(err error) { panic(err) }}))
		require.ErrorIs(t, err, errLocal, test.method)
		require.ErrorContains(t, err, "(*faulty).enter", "the stack of %s", test.method)
		require.ErrorIs(t, test.call(New(&faulty{method: test.method, fail: Halt})), errLocal, test.method)
	}
}
