package runs

import (
	"io"
	"runtime/debug"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"multipaxos/impl/sim"
	"multipaxos/impl/trace"
	"multipaxos/impl/workload"
	"multipaxos/internal/system/usage"
)

// A soakMode selects how the steps of a run are traced and validated.
type soakMode struct {
	name      string
	recorded  bool // events are created and discarded
	written   bool // events are also encoded
	unrefined bool // events are not validated against the specification
}

var soakModes = []soakMode{
	{name: "bare", unrefined: true},
	{name: "recorded", unrefined: true, recorded: true},
	{name: "written", unrefined: true, written: true},
	{name: "judged"},
	{name: "written and judged", written: true},
}

// BenchmarkSoak runs the simulations of a soak in each mode, and reports the cost of tracing and
// validation as ratios of CPU time.
func BenchmarkSoak(b *testing.B) {
	defer debug.SetGCPercent(debug.SetGCPercent(soakGC))
	took := map[string]time.Duration{} // by mode, and by mode and machine
	steps := 0
	for i := range b.N {
		for _, mode := range soakModes {
			s := SoakSimulation(uint64(i + 1))
			start := usage.Self().CPU
			o := mode.run(b, s)
			spent := usage.Self().CPU - start
			took[mode.name] += spent
			took[mode.name+s.Machine] += spent
			if mode.name == "judged" {
				steps += o.Stats.Steps
			}
		}
	}
	report := func(with, without, unit string) {
		b.ReportMetric(took[with].Seconds()/took[without].Seconds(), unit)
	}
	report("judged", "bare", "judged/bare")
	report("judgedbank", "barebank", "bank:judged/bare")
	report("judgedkv", "barekv", "kv:judged/bare")
	report("judged", "recorded", "judged/recorded")
	report("written and judged", "written", "judged/written")
	report("written", "bare", "written/bare")
	b.ReportMetric(float64(steps)/took["judged"].Seconds(), "steps/cpu-s")
}

// run is like Run.Do, in the given mode.
func (mode soakMode) run(b *testing.B, s Run) *Outcome {
	chooser := sim.Seeded(s.Seed)
	if s.Swarm {
		s.Faults = sim.Swarm(chooser)
	}
	s.SkipValidation = mode.unrefined
	w, err := workload.New(s.Machine)
	require.NoError(b, err)
	options := sim.Options{Faults: s.Faults, Next: w.Next, Nodes: s.Nodes}
	if mode.recorded {
		options.Trace = trace.NewRecorder(nil, options.Header(s.Seed, s.Machine, nil))
	}
	var traceTo io.Writer
	if mode.written {
		traceTo = io.Discard
	}
	o, err := s.execute(w, options, chooser, traceTo)
	require.NoError(b, err)
	require.Empty(b, o.Failure())
	return o
}
