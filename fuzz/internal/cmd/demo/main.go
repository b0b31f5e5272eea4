// Demo runs a simulated cluster through crashes and partitions, checks the run, and draws it and a
// second, small run. It is 'check demo' without the rest of that program, which has the server, the
// prover and every checker, and takes long to compile. make demo runs it, and then builds check.
//
// It exits with code 1 if a run fails, and 2 after an error.
package main

import (
	"flag"
	"fmt"
	"os"

	"multipaxos/checker/predicate"
	"multipaxos/fuzz/runs/demo"
	"multipaxos/internal/evidence"
)

func main() {
	seed := flag.Uint64("seed", 1, "seed of the run")
	dir := flag.String("out", "histories/out/demo", "directory for the files")
	flag.Parse()

	fmt.Fprint(os.Stderr, demo.Introduction)
	outcome, files, err := demo.Run(os.Stdout, demo.Simulation(*seed), *dir)
	var smallFailure string
	if err == nil {
		fmt.Print(predicate.Unevaluated("spec")) // names a user's TLA+ properties that went unchecked
		smallFailure, err = demo.DrawSmall(os.Stdout, *dir)
	}
	if err != nil {
		fmt.Fprintln(os.Stderr, "demo:", err)
		os.Exit(2)
	}
	if outcome.Failure() == "" && smallFailure == "" {
		s := outcome.Stats
		figures := evidence.Figures{Nodes: outcome.Nodes, Steps: s.Steps, Crashes: s.Crashes, Partitions: s.Partitions,
			Operations: s.Calls}
		figures.PorcupineFound, figures.PorcupineConfirmed = outcome.Report.OrderedByPorcupine()
		evidence.Report(figures)
		fmt.Println(files.Table(".bin/check"))
		return
	}

	// make stops here, so .bin/check may be missing or stale.
	fmt.Println(files.Table("go run ./checker/cmd/check"))
	if outcome.Failure() == "" {
		fmt.Fprintf(os.Stderr, "the small run FAILED: %s\nto repeat it:\n  make demo\n", smallFailure)
		os.Exit(1)
	}
	fmt.Fprintf(os.Stderr, "seed %d FAILED: %s\nto repeat this run, shrink it and explain it:\n  %s\n",
		*seed, outcome.Failure(), outcome.Command())
	os.Exit(1)
}
