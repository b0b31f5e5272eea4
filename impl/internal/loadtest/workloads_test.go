package loadtest

import (
	"context"
	"flag"
	"os"
	"runtime"
	"runtime/debug"
	"slices"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"

	"multipaxos/impl/paxos"
	"multipaxos/internal/mutation/mutant"
	"multipaxos/internal/testutil/testenv"
)

var table = flag.String("table", "testdata/workloads.txt", "the file with the workloads")

// grace is how long after the end of a run its last calls may take.
const grace = 12 * time.Second

func TestLongWorkloads(t *testing.T) {
	testenv.Long(t)
	// In virtual time, a second processor only spins. Large outputs make much garbage.
	defer runtime.GOMAXPROCS(runtime.GOMAXPROCS(1))
	defer debug.SetGCPercent(debug.SetGCPercent(400))
	defer debug.SetMemoryLimit(debug.SetMemoryLimit(2 << 30))
	text, err := os.ReadFile(*table)
	require.NoError(t, err)

	for i, line := range strings.Split(string(text), "\n") {
		if line == "" || line[0] == '#' {
			continue
		}
		w, err := parseWorkload(line)
		require.NoError(t, err, "%s:%d", *table, i+1)
		t.Run(w.name, func(t *testing.T) {
			defer func() {
				if t.Failed() {
					t.Logf("%s\nto reproduce: go test ./impl/internal/loadtest -short=false -run '%s$'", line, t.Name())
				}
			}()
			synctest.Test(t, w.check)
		})
	}
}

func (w *workload) check(t *testing.T) {
	c := startCluster(t, w)
	ctx, cancel := context.WithCancel(t.Context()) // a member would see a deadline
	defer cancel()
	defer time.AfterFunc(w.length+grace, cancel).Stop()

	var running sync.WaitGroup
	outcomes, heldBefore := make([]outcome, len(w.classes)), c.held()
	for i := range w.classes {
		running.Go(func() { c.offer(ctx, i, &outcomes[i]) })
	}
	for _, e := range w.events {
		running.Go(func() { c.cause(ctx, e) })
	}
	unready, elections := c.watch()
	need(t, w.leader == 0 || c.members[paxos.NodeID(w.leader)].Status().Leads, "another leader")
	running.Wait()

	calls, traffic, held := 0, 0.0, c.held()-heldBefore
	for i, class := range w.classes {
		class.check(t, &outcomes[i], w.length-w.skip)
		calls += len(outcomes[i].latencies)
	}
	c.network.locked(func() { traffic = float64(c.network.bytes) / float64(max(calls, 1)) })
	t.Logf("unready=%d elections=%d traffic=%.0f held=%v", unready, elections, traffic, held.Round(time.Millisecond))
	need(t, w.minUnready <= unready && unready <= w.maxUnready, "other results of the health checks")
	need(t, elections <= w.maxElections, "fewer elections")
	need(t, traffic <= w.maxTraffic, "less traffic")
	need(t, w.minHeld <= held && held <= w.maxHeld, "another time for which calls are held")
}

func (c *cluster) held() (sum time.Duration) {
	for _, m := range c.members {
		sum += m.Status().Held
	}
	return sum
}

func (c *class) check(t *testing.T, o *outcome, measured time.Duration) {
	var median, slowest time.Duration
	if slices.Sort(o.latencies); len(o.latencies) > 0 {
		median, slowest = o.latencies[len(o.latencies)/2], slices.Max(o.latencies)
	}
	calls := o.failed + len(o.latencies)
	served, failed := float64(o.served)/measured.Seconds(), 100*float64(o.failed)/float64(max(calls, 1))
	t.Logf("served=%.2f failed=%.2f%% median=%v slowest=%v by second %v; last error: %v", served, failed,
		median.Round(100*time.Microsecond), slowest.Round(time.Millisecond), o.bySecond, o.lastError)

	need(t, calls > 0 || slices.Max(o.bySecond) > 0, "callers that call")
	need(t, c.minServed <= served && served <= c.maxServed, "another rate of successes")
	need(t, failed <= c.maxFailed, "fewer failures")
	need(t, median <= c.maxMedian && slowest <= c.maxLatency, "a lower latency")
}

const unmetNeed = "the workload needs"

func need(t *testing.T, isMet bool, what string) {
	if t.Helper(); !isMet {
		t.Error(unmetNeed, what)
	}
}

// TestMutants undoes rules of the load control. The header killed-by names a workload that fails.
func TestMutants(t *testing.T) {
	testenv.Long(t)
	mutants, err := mutant.Load(os.DirFS("."), "testdata/mutants")
	require.NoError(t, err)
	target := mutant.Target{Root: "../../..", Dir: t.TempDir(), Package: "./impl/internal/loadtest", Test: true}
	binary, err := target.BuildAll(t.Context(), mutants)
	require.NoError(t, err)

	for _, m := range mutants {
		t.Run(m.ID, func(t *testing.T) {
			// Some mutants do their harm only in some orders of the goroutines.
			cmd, err := binary.Command(t.Context(), m.ID, "-test.short=false", "-test.count=20", "-test.failfast",
				"-test.run=^TestLongWorkloads$/^"+m.Header["killed-by"]+"$")
			require.NoError(t, err)
			outcome, err := mutant.RunTest(t.Context(), cmd, ".", 0)
			require.NoError(t, err)
			require.Contains(t, string(outcome.Output), unmetNeed, "%s survived", m.Path)
			t.Logf("%s", outcome.Output)
		})
	}
}
