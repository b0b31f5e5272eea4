package trace

import (
	"bytes"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
)

// An observer gets the same events as the Reader returns for the run, with or without a file.
func TestObserverMatchesReader(t *testing.T) {
	text := recordedRun(t, 3, 5, 1000, true)
	lines := strings.SplitAfter(text, "\n")
	want := readAll(t, text)
	for _, written := range []bool{false, true} {
		var b bytes.Buffer
		c := newCluster(&b, 3, 5)
		if !written {
			c.rec = NewRecorder(nil, testHeader(3))
		}
		c.faults = true
		seen, codec := 0, codec{header: testHeader(3)}
		c.rec.Observe(func(e *Event) {
			w := want[seen]
			seen++
			if e.IsStep() {
				require.Empty(t, Diff(w.State, e.State), "event %d", e.Seq)
			}
			got := *e
			got.State = w.State
			line, err := codec.encode(&got)
			require.NoError(t, err)
			require.Equal(t, lines[seen], string(line))
		})
		c.run(t, 1000)
		require.Equal(t, len(want), seen)
		require.Equal(t, written, b.String() == text)
	}
}
