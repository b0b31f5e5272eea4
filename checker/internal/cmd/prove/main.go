// Prove runs the proofs that the protocol is safe: first those of the Go code, and then that of the
// core, which is the abstract protocol. A mutant of the core lacks one rule, so its proof must
// fail. Prove does what 'check proof' does, but is a small program of its own. The prover reads the
// protocol's source and does not import it, so an edit of the protocol needs no new build. make
// proof runs it.
package main

import (
	"context"
	"flag"
	"fmt"
	"os"
	"os/signal"
	"syscall"

	"multipaxos/checker/internal/codeproof"
	"multipaxos/checker/internal/coreproof"
	"multipaxos/checker/tlc"
)

func main() {
	mutants := flag.Bool("mutants", true, "also show that the proof of the core fails with each of its mutants")
	verbose := flag.Bool("v", false, "print a line for each theorem and each mutant")
	flag.Parse()
	core := coreproof.Options{Cache: os.Getenv(tlc.ResultsVariable), Quiet: !*verbose}
	if !*mutants { // Run every kind of theorem, and nothing else.
		core.Only = []string{
			string(coreproof.Init), string(coreproof.Step), string(coreproof.Goal), string(coreproof.Can),
		}
	}
	outcome := prove(core)
	fmt.Printf("\n%s\n", verdicts[outcome])
	os.Exit(int(outcome))
}

// verdicts has the last line of the output for each outcome.
var verdicts = map[coreproof.Outcome]string{
	coreproof.OK:        "Proved: the protocol's code is safe for any number of nodes, slots and ballots.",
	coreproof.Violation: "Not proved: z3 has refuted the claim marked FAIL, so fix the code or update the proof.",
	coreproof.BadInput:  "No verdict: the proof has neither succeeded nor found a definite violation.",
}

func prove(core coreproof.Options) coreproof.Outcome {
	ctx, stop := signal.NotifyContext(context.Background(), os.Interrupt, syscall.SIGTERM)
	defer stop()
	for _, dir := range append([]string{codeproof.Protocol}, codeproof.Server...) {
		code := codeproof.Options{Root: ".", Package: dir, Quiet: core.Quiet}
		if outcome := codeproof.Check(ctx, os.Stdout, code); outcome != coreproof.OK {
			return outcome
		}
		fmt.Println()
	}
	return coreproof.Check(ctx, os.Stdout, core)
}
