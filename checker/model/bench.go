package model

import (
	"context"
	"fmt"
	"io"
	"slices"

	"multipaxos/checker/host"
	"multipaxos/checker/tlc"
)

// Bench runs TLC's search and this package's on the selected models, with the same workers and
// properties. It compares their distinct states per CPU second, and their memory.
func Bench(ctx context.Context, w io.Writer, o Options) tlc.Outcome {
	entries, err := o.entries()
	if err != nil {
		_, _ = fmt.Fprintf(w, "error: %v\n", err)
		return tlc.BadInput
	}
	_, _ = fmt.Fprintf(w, "%-20s %10s %12s %12s %7s %8s %8s\n", "model", "distinct", "TLC /CPU s", "Go /CPU s", "ratio",
		"TLC MB", "Go MB")
	for _, e := range slices.DeleteFunc(entries, func(e tlc.Entry) bool { return !Modelled(e) }) {
		if err := bench(ctx, w, o, e); err != nil {
			_, _ = fmt.Fprintf(w, "error: %v\n", err)
			return tlc.BadInput
		}
	}
	return tlc.OK
}

func bench(ctx context.Context, w io.Writer, o Options, e tlc.Entry) error {
	c, err := o.config(e)
	if err != nil {
		return err
	}
	start := host.CPU() // for the report only
	mine, err := newSearch(c, o.workers()).run(ctx)
	if err != nil {
		return err
	}
	cpu := host.CPU() - start
	memory := host.Peak()
	theirs, err := tlc.Run(ctx, o.model(e))
	if err != nil {
		return err
	}
	goRate := float64(mine.Distinct) / cpu.Seconds()
	tlcRate := float64(theirs.Distinct) / theirs.CPU.Seconds()
	_, err = fmt.Fprintf(w, "%-20s %10d %12.0f %12.0f %7.0f %8d %8d\n", e.Name, mine.Distinct, tlcRate, goRate,
		goRate/tlcRate, host.ChildrenPeak(), memory)
	return err
}
