package sim

import (
	"fmt"
	"slices"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"multipaxos/impl/paxos"
)

// Without faults, each client's median latency is at most four times that of the best-placed
// client. Clients have no think time, so one that kept losing its slot to others would wait long.
func TestNoClientStarves(t *testing.T) {
	const clients = 30
	for _, nodes := range []int{3, 5} {
		subtest(t, fmt.Sprint(nodes, " nodes"), func(t *testing.T) {
			w := &latencies{called: make([]time.Duration, clients+1), took: make([][]time.Duration, clients+1)}
			o := options(nodes, 3000, Faults{})
			o.Clients, o.Busy, o.Observer = clients, true, w
			mustRun(t, o, Seeded(1))
			var medians []time.Duration
			for client, took := range w.took[1:] {
				require.NotEmpty(t, took, "client %d got no response", client+1)
				slices.Sort(took)
				medians = append(medians, took[len(took)/2])
			}
			require.LessOrEqual(t, slices.Max(medians), 4*slices.Min(medians), "%v", medians)
		})
	}
}

// latencies records each client's latencies. It ignores the probing clients at the end of the run.
type latencies struct {
	nopObserver
	called []time.Duration
	took   [][]time.Duration
}

func (w *latencies) Call(at time.Duration, _ paxos.NodeID, c paxos.ClientID, _ uint64, _ string) {
	if int(c) < len(w.called) {
		w.called[c] = at
	}
}

func (w *latencies) Return(at time.Duration, _ paxos.NodeID, a paxos.Answer) {
	if c := a.ClientID; int(c) < len(w.called) {
		w.took[c] = append(w.took[c], at-w.called[c])
	}
}
