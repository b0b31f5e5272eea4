package command

import (
	"context"
	"encoding/json"
	"fmt"
	"time"

	"github.com/urfave/cli/v3"

	"multipaxos/fuzz/zoo/score"
	"multipaxos/internal/cli/clinote"
	"multipaxos/internal/cli/flags"
)

func huntCommand() *cli.Command {
	return &cli.Command{
		Name:      "hunt",
		Usage:     "run a group of checkers on the protocol that this program was built with",
		ArgsUsage: "HUNT",
		Description: "HUNT is soak, refine, search, explore, replay, probe, repeat, life or progress. Prints the first finding of each checker, as a line\n" +
			"of JSON. 'check dev zoo' runs this command in builds with mutants.",
		Flags: []cli.Flag{
			&flags.Duration{Name: "limit", Value: 20 * time.Second,
				Usage: "CPU time of the search, not counting the shrinking of a failure", Validator: positive},
			&cli.StringFlag{Name: "walks", Usage: "directory of TLC behaviors for the hunt 'replay'"},
		},
		Action: func(ctx context.Context, c *cli.Command) error {
			if c.Args().Len() != 1 {
				return fmt.Errorf("hunt: expected one hunt, got %d arguments", c.Args().Len())
			}
			h, err := score.Find(c.Args().First())
			if err != nil {
				return err
			}
			if h.Name != "replay" && c.String("walks") != "" {
				clinote.NoEffect(c, "except in the hunt 'replay'", "walks")
			}
			found, err := h.Run(ctx, score.Options{Limit: c.Duration("limit"), Walks: c.String("walks")})
			for _, f := range found {
				if err := json.NewEncoder(stdout).Encode(f); err != nil {
					return err
				}
			}
			if err == nil && len(found) > 0 {
				return errViolated
			}
			return err
		},
	}
}
