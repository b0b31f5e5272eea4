package fullsim

import (
	"errors"
	"flag"
	"fmt"
	"os"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"multipaxos/impl/internal/fullsim/env"
	"multipaxos/impl/internal/fullsim/plan"
	"multipaxos/internal/testutil/testenv"
)

var (
	loaded = flag.Int("loaded", 0, "how many seeds TestLoadedSeeds runs")
	faults = flag.Bool("faults", false, "add faults to the runs of TestLoadedSeeds")
	frames = flag.Bool("frames", false, "print each frame of TestOne, or each frame and the log of TestLoadedSeeds")
)

// TestLoadedSeeds runs only loads, and lists the figures of each.
func TestLoadedSeeds(t *testing.T) {
	testenv.InGroup(t, "optional")
	if *loaded == 0 {
		t.Skip("needs -loaded; TestSeeds has loads too")
	}

	for i := range uint64(*loaded) {
		o := plan.Loaded(*seed+i, *faults)
		if *frames {
			o.Log = os.Stdout
		}
		result, err := run(o, printFrames)
		t.Logf("seed %d: %d nodes, delay %v, link %.3g, disk %.3g, %+v\n%v", o.Seed, o.Nodes, o.Delay, o.Rate,
			o.DiskRate, o.Load, result.Load)
		if v, ok := errors.AsType[*Violation](err); ok {
			t.Errorf("seed %d: %s: %.300s\n%s", o.Seed, v.Clause, v.Detail, v.Again())
		} else {
			require.NoError(t, err)
		}
	}
}

func printFrames(w *env.World) {
	if !*frames {
		return
	}
	w.On.Sent.Do(func(f env.Frame) {
		fmt.Printf("at=%v %v>%v bulk=%t bytes=%d takes=%v", w.Now, f.From.Node, f.To, f.Bulk, len(f.Bytes),
			(f.Arrival() - w.Now).Round(time.Microsecond))
		for _, part := range f.Parts {
			var message any = part.Paxos
			if part.Message != nil {
				message = part.Message
			}
			fmt.Printf(" | %T%.40q", message, fmt.Sprint(message))
		}
		fmt.Println()
	})
}

// TestCapacityIsTight checks the computed capacity against a cluster that has a backlog of patient
// callers. A capacity that was too low would let any server pass.
func TestCapacityIsTight(t *testing.T) {
	for name, bottleneck := range map[string]func(*Options){
		"machine": func(o *Options) { o.Load.Cost = 20 * ms },
		"link":    func(o *Options) { o.Rate = 500e3 },
		"disk":    func(o *Options) { o.DiskRate = 500e3 },
	} {
		o := Options{Pause: time.Second, Load: &plan.Load{For: 6 * time.Second, PerSecond: 65, Size: 10_000}}
		bottleneck(&o)
		result, err := Run(o)
		assert.NoError(t, err, name)
		assert.InDelta(t, 1, result.Load.Goodput, 0.2, name)
		assert.Less(t, result.Load.Traffic, 1.3, "%s: the members send needless bytes", name)
	}
}
