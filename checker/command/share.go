package command

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"

	"github.com/urfave/cli/v3"

	"multipaxos/checker/explore"
	"multipaxos/fuzz/share"
	"multipaxos/impl/cmd/flags"
)

func shareCommand() *cli.Command {
	return &cli.Command{
		Name:      "share",
		Usage:     "measure what fraction of the states of small models the simulator and the fuzz corpus reach",
		ArgsUsage: "[MODEL…]",
		Description: "MODEL names a file in fuzz/testdata/share; the default is all. Each is explored completely and compared with the\n" +
			"specification. The simulator then runs the model's cluster with random faults, random schedules, the fuzz corpus,\n" +
			"and mutations of the corpus. A run counts as long as it stays within the model's bounds. The command fails if a run\n" +
			"reaches a state that the explorer missed.",
		Flags: []cli.Flag{
			&flags.Int{Name: "runs", Value: 1000, Usage: "number of runs of each random kind",
				Validator: inRange(1, 1_000_000_000)},
			&flags.Uint64{Name: "seed", Value: 1, Usage: "seed of all random choices"},
			workersFlag("number of goroutines that explore"),
		},
		Action: runShare,
	}
}

func runShare(ctx context.Context, c *cli.Command) (err error) {
	data := filepath.Join("fuzz", "testdata")
	o := share.Options{Spec: "spec", Models: filepath.Join(data, "share"), Corpus: filepath.Join(data, "fuzz"),
		Names: c.Args().Slice(), Runs: c.Int("runs"), Seed: c.Uint64("seed"), Workers: c.Int("workers")}
	if len(o.Names) == 0 {
		if o.Names, err = share.Names(o.Models); err != nil {
			return err
		}
	}
	_, err = share.Measure(ctx, stdout, o)
	if errors.Is(err, explore.ErrUnreached) || errors.Is(err, explore.ErrDiffers) {
		fmt.Fprintln(os.Stderr, err)
		return errViolated
	}
	return err
}
