package runs

import (
	"context"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"multipaxos/checker/linear"
)

func TestLatencyIsAttributedToFirstNodeCalled(t *testing.T) {
	r := linear.NewRecorder(linear.Header{})
	for i := range uint64(100) {
		at := time.Duration(i) * time.Second
		r.Call(at, 1, i+1, "N1", "x")
		r.Call(at, 2, i+1, "N2", "x")
		r.Retry(at, 2, i+1, "N1")
		r.Return(at+time.Duration(i+1)*time.Millisecond*10, 1, i+1, "N1", "", i+1)
		if i == 0 {
			r.Return(at+2*time.Second, 2, i+1, "N1", "", i+1)
		}
	}
	w := Waits{}
	w.add(r.History())
	assert.Equal(t, "N1 0.50 0.99 1.00, N2 2.00 2.00 2.00", w.String())
}

// Long faults sometimes cause a leader change, and the summary reports the latencies.
func TestSoakInjectsLongFaults(t *testing.T) {
	simulation := func(seed uint64) Run { return SoakSimulation(20*seed + 3) }
	result, err := Soak(context.Background(), SoakOptions{Simulation: simulation, First: 1, Last: 6, Workers: 2})
	require.NoError(t, err)
	require.Nil(t, result.Failure)
	assert.Positive(t, result.Total.Replaced)
	assert.Positive(t, result.Total.Silence)
	assert.Regexp(t, `latency .*: N1 0\.\d\d \d`, result.Summary(0))
}
