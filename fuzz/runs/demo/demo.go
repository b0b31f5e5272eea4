// Package demo runs one simulated cluster, and explains the run.
package demo

import (
	"fmt"
	"io"
	"time"

	"multipaxos/fuzz/runs"
	"multipaxos/impl/sim"
	"multipaxos/internal/text/progress"
)

// Introduction explains the words in the summary of [Simulation].
const Introduction = `A simulated bank runs under faults. Messages are lost, duplicated or delayed (straggle), and
links are cut (partition, oneway). Nodes crash, also within a step (torn), lose their disks (wipe),
lag (slow) or have drifting clocks (skew). Clients retry at another node (elsewhere) or give up
(abandon). A step is one node handling one input. The trace's events also include the faults.

`

// Simulation returns the run of make demo.
func Simulation(seed uint64) runs.Run {
	return runs.Run{
		Source:     runs.FromSeed,
		Machine:    "bank",
		Nodes:      5,
		Clients:    10,
		Operations: 2000,
		Faults:     sim.AllFaults(),
		Seed:       seed,
	}
}

// Run runs a simulation with a progress bar, saves its files in dir, and prints its summary and
// verdicts.
func Run(out io.Writer, run runs.Run, dir string) (*runs.Outcome, runs.Files, error) {
	bar := progress.New("simulating", 1000)
	start := time.Now()
	run.Progress = func(done float64) { bar.Set(int(done * 1000)) }
	outcome, files, err := run.Save(dir, "")
	bar.End()
	if err != nil {
		return nil, files, err
	}
	fmt.Fprint(out, outcome.Summary())
	fmt.Fprintf(out, "  %-12s %.1f s to run, record, check and draw\n\n", "wall time", time.Since(start).Seconds())
	fmt.Fprintln(out, outcome.Verdict())
	return outcome, files, nil
}
