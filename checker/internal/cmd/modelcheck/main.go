// Modelcheck runs TLC on a tier of models, for make check. It does what 'check spec' does, except
// that it draws no counterexample. So it does not import the protocol, and TLC can start without
// waiting for the large program check to compile.
package main

import (
	"context"
	"flag"
	"fmt"
	"os"
	"os/signal"
	"syscall"

	"multipaxos/checker/tlc"
)

func main() {
	var o tlc.Options
	flag.StringVar(&o.Dir, "dir", "spec", "directory of models.json")
	flag.StringVar(&o.Tier, "tier", tlc.Smoke, "smoke, quick, flaws or full")
	flag.Parse()
	o.Names = flag.Args()
	ctx, stop := signal.NotifyContext(context.Background(), os.Interrupt, syscall.SIGTERM)
	outcome, err := tlc.CheckSpec(ctx, os.Stdout, o)
	stop()
	if err != nil {
		fmt.Fprintln(os.Stderr, "modelcheck:", err)
		outcome = tlc.BadInput
	}
	os.Exit(int(outcome))
}
