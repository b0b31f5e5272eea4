package sim

import (
	"fmt"
	"testing"
	"time"

	"multipaxos/internal/system/usage"
)

// benchmark reports processor time, since wall time says little on a shared machine.
func benchmark(b *testing.B, o Options) {
	b.ReportAllocs()
	var total Stats
	start := usage.Self().CPU
	for i := range b.N {
		add(&total, mustRun(b, o, Seeded(uint64(i))))
	}
	took := (usage.Self().CPU - start).Seconds()
	b.ReportMetric(float64(total.Steps)/took, "steps/cpu-s")
	b.ReportMetric(float64(total.Slots)/took, "slots/cpu-s")
	b.ReportMetric(took/float64(total.Slots)*1e6, "µs/slot")
	b.ReportMetric(float64(total.Steps)/float64(total.Slots), "steps/slot")
}

// All fault classes on, tracing off.
func BenchmarkFaults(b *testing.B) {
	for _, nodes := range []int{3, 5, 7} {
		b.Run(fmt.Sprintf("nodes=%d", nodes), func(b *testing.B) { benchmark(b, options(nodes, 2000, AllFaults())) })
	}
}

func BenchmarkNoFaults(b *testing.B) {
	for _, nodes := range []int{3, 5, 7} {
		b.Run(fmt.Sprintf("nodes=%d", nodes), func(b *testing.B) { benchmark(b, options(nodes, 2000, Faults{})) })
	}
}

// The cost of a command must not grow with the length of the log. It does grow with the number of
// sessions in a checkpoint, so no client gives up here, which would open a new session.
func BenchmarkLogLength(b *testing.B) {
	for _, length := range []int{1000, 10000, 100000} {
		b.Run(fmt.Sprintf("slots=%d", length), func(b *testing.B) {
			o := options(5, length, AllFaults())
			o.Limit = 1000 * time.Hour
			o.Faults.Abandon = false
			benchmark(b, o)
		})
	}
}
