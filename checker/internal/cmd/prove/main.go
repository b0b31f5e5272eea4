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
	"multipaxos/checker/proof"
	"multipaxos/checker/tlc"
)

func main() {
	mutants := flag.Bool("mutants", true, "also show that the proof of the core fails with each of its mutants")
	flag.Parse()
	core := proof.Options{Cache: os.Getenv(tlc.ResultsVariable)}
	if !*mutants {
		core.Only = []string{string(proof.Init), string(proof.Step), string(proof.Goal), string(proof.Can)}
	}
	os.Exit(int(prove(core)))
}

func prove(core proof.Options) proof.Outcome {
	ctx, stop := signal.NotifyContext(context.Background(), os.Interrupt, syscall.SIGTERM)
	defer stop()
	for _, dir := range append([]string{codeproof.Protocol}, codeproof.Server...) {
		if outcome := codeproof.Check(ctx, os.Stdout, codeproof.Options{Root: ".", Package: dir}); outcome != proof.OK {
			return outcome
		}
		fmt.Println()
	}
	return proof.Check(ctx, os.Stdout, core)
}
