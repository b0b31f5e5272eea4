package fuzz

import (
	"flag"
	"fmt"
	"testing"

	"multipaxos/fuzz/episode"
	"multipaxos/fuzz/runs"
	"multipaxos/impl/sim/probe"
	"multipaxos/internal/evidence"
	"multipaxos/internal/testutil/testenv"
)

var (
	progressCalls = flag.Int("calls", 4000, "number of calls for TestProgress")
	progressFirst = flag.Uint64("first-walk", 1000, "seed of its first walk")
	onlyEndless   = flag.Bool("endless", false, "leave out its walks whose last faults never change")
)

// TestProgress probes the states of walks, and leaves their other checks to FuzzSchedule. The
// summary of make check quotes its figures. For a million calls:
//
//	go test ./fuzz -v -timeout 0 -run '^TestProgress$' -args -calls 1000000
//
// With -endless, it runs only the probes of elections.
func TestProgress(t *testing.T) {
	testenv.InGroup(t, "progress")
	const callsPerLine = 20_000
	var total probe.Tally
	byNodes, wiped := map[int]int{}, 0
	kinds := []episode.ProbeKind{episode.LastingFaults, episode.EndlessFaults}
	if *onlyEndless {
		kinds = kinds[1:]
	}
	for i := 0; total.Ended < *progressCalls; i++ {
		seed, kind := *progressFirst+uint64(i/len(kinds)), kinds[i%len(kinds)]
		o, err := episode.Walk{Seed: seed, Machine: "kv", Probes: kind, Adapt: func(s runs.Run) runs.Run {
			s.SkipValidation, s.SkipLinearizability, s.ProbeEvery = true, true, s.ProbeEvery/2
			return s
		}}.AsRun().Do(nil)
		if err != nil {
			t.Fatal(err)
		}
		if o.Failure() != "" {
			t.Logf("walk %d fails, after %v", seed, total)
			reportFailure(t, o)
		}
		total.Add(o.Probes)
		byNodes[o.Nodes] += o.Probes.Ended
		wiped += o.Wiped
		if total.Excused > total.Ended+*progressCalls {
			t.Fatalf("most probes show nothing: %v", total)
		}
		if total.Ended%callsPerLine < o.Probes.Ended && total.Ended >= callsPerLine {
			t.Logf("up to walk %d: %v", seed, total)
		}
	}
	t.Logf("calls by the number of nodes: %v; %d during a membership change; %d disks lost",
		byNodes, total.Changing, wiped)
	t.Logf("on short links, %d calls ended, and %d were outbid", total.Short, total.OutbidShort)
	fmt.Println("progress:", total)
	evidence.Report(evidence.Figures{EndedCalls: total.Ended, BoundedCalls: total.Bounded, BlockedCalls: total.Outbid})
}
