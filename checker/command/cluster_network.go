package command

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"github.com/urfave/cli/v3"

	"multipaxos/checker/command/internal/realcluster"
	"multipaxos/checker/linear"
	"multipaxos/internal/system/netns"
	"multipaxos/internal/text/shell"
)

// describeCuts returns a line of help for each cut.
func describeCuts() string {
	var lines []string
	for _, cut := range realcluster.Cuts() {
		lines = append(lines, fmt.Sprintf("  %-28s %s", cut.Name, cut.Description))
	}
	return strings.Join(lines, "\n")
}

// runCuts runs the cuts that --network selects. It continues after a violation, and stops at any
// other error.
func runCuts(ctx context.Context, c *cli.Command) error {
	if err := rejectFlagsWith(c, "network", "clients", "kills", "from"); err != nil {
		return err
	}
	name := c.String("network")
	cuts := slices.DeleteFunc(realcluster.Cuts(), func(cut realcluster.Cut) bool { return name != "all" && name != cut.Name })
	if len(cuts) == 0 {
		return fmt.Errorf("cluster: unknown cut %q: 'check cluster --help' lists them", name)
	}
	if err := netns.Available(ctx); err != nil {
		return fmt.Errorf("cluster: network faults skipped: %w", err)
	}
	clusterBinary, err := realcluster.Program()
	if err != nil {
		return err
	}

	var failed []string
	for i, cut := range cuts {
		fmt.Fprintf(stdout, "Cut %d of %d, %s: %s.\n", i+1, len(cuts), cut.Name, cut.Description)
		err := runCut(ctx, c, clusterBinary, cut)
		if errors.Is(err, errViolated) {
			failed = append(failed, repeatCut(c, cut))
		} else if err != nil {
			return fmt.Errorf("%s: %w", repeatCut(c, cut), err)
		}
		fmt.Fprintln(stdout)
	}

	if len(failed) > 0 {
		fmt.Fprintf(stdout, "FAILED: %d of %d cuts. To repeat:\n  %s\n",
			len(failed), len(cuts), strings.Join(failed, "\n  "))
		return errViolated
	}
	fmt.Fprintf(stdout, "%d of %d cuts passed\n", len(cuts), len(cuts))
	return nil
}

// runCut makes one cut in a new cluster, and verifies the run.
func runCut(ctx context.Context, c *cli.Command, clusterBinary string, cut realcluster.Cut) error {
	cluster, err := realcluster.NewIsolated(ctx, clusterBinary, newRunDir(cut.Name), cut)
	if err != nil {
		return err
	}
	failure := cluster.RunCut(ctx, stdout, cut)
	if err := verifyAndReport(ctx, c, cluster, failure); err != nil {
		return err
	}
	return untilCanceled(ctx, c.Name, func() error {
		return verifyWithPorcupine(filepath.Join(cluster.Dir, "history.ndjson"), c.Duration("timeout"))
	})
}

// verifyWithPorcupine insists on Porcupine's verdict. 'check verify' goes on without one, but the
// history of one cut is short enough.
func verifyWithPorcupine(path string, timeout time.Duration) error {
	h, err := linear.ReadFile(path)
	if err == nil {
		err = linear.Validate(h)
	}
	if err != nil {
		return err
	}
	switch linear.Porcupine(h, linear.Options{Timeout: cmp.Or(timeout, time.Minute)}) {
	case linear.Linearizable:
		fmt.Fprintln(stdout, "Porcupine: the history is linearizable")
		return nil
	case linear.Violation:
		fmt.Fprintf(stdout, "VIOLATION: Porcupine finds no order of the operations in %s\n", path)
		return errViolated
	}
	return fmt.Errorf("%s: no verdict from Porcupine", path)
}

// repeatCut returns the command that runs only this cut.
func repeatCut(c *cli.Command, cut realcluster.Cut) string {
	command := program() + " cluster --network " + cut.Name
	if c.Bool("tlc") {
		command += " --tlc"
	}
	if c.IsSet("properties") {
		command += " --properties " + shell.Quote(c.String("properties"))
	}
	return command
}
