// Prove is 'check proof' without the rest of that program. The prover reads the protocol's source
// and does not import it, so an edit there needs no new build. make proof runs it.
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
	flag.Parse()
	core := coreproof.Options{Cache: os.Getenv(tlc.ResultsVariable)}
	if !*mutants {
		core.Only = []string{
			string(coreproof.Init), string(coreproof.Step), string(coreproof.Goal), string(coreproof.Can),
		}
	}
	os.Exit(int(prove(core)))
}

func prove(core coreproof.Options) coreproof.Outcome {
	ctx, stop := signal.NotifyContext(context.Background(), os.Interrupt, syscall.SIGTERM)
	defer stop()
	for _, dir := range append([]string{codeproof.Protocol}, codeproof.Server...) {
		code := codeproof.Options{Root: ".", Package: dir}
		if outcome := codeproof.Check(ctx, os.Stdout, code); outcome != coreproof.OK {
			return outcome
		}
		fmt.Println()
	}
	return coreproof.Check(ctx, os.Stdout, core)
}
