package command

import (
	"context"
	"time"

	"github.com/urfave/cli/v3"

	"multipaxos/fuzz/savedrun"
	"multipaxos/fuzz/zoo"
	"multipaxos/fuzz/zoo/score"
	"multipaxos/internal/cli/clinote"
	"multipaxos/internal/cli/flags"
)

const galleryDir = "histories"

func galleryCommand() *cli.Command {
	return &cli.Command{
		Name:      "gallery",
		Usage:     "regenerate the counterexamples in histories, or add one for a mutant",
		ArgsUsage: "[BUG…]",
		Description: "Without arguments, processes all mutants that have a run in histories. A saved run that still shows the same\n" +
			"failures is only rewritten; delete it to get another. Otherwise the command searches, starting from the\n" +
			"schedule in fuzz/testdata/scripts if there is one. Finally it writes histories/README.md.",
		Flags: []cli.Flag{
			&flags.Duration{Name: "limit", Value: 30 * time.Second,
				Usage: "CPU time of each search for a first failure", Validator: positive},
			&cli.BoolFlag{Name: "readme", Usage: "only write histories/README.md"},
			mutantFlag("here"),
		},
		Action: func(ctx context.Context, c *cli.Command) error {
			if id := c.String("here"); id != "" {
				bug, err := zoo.Find(id)
				if err != nil {
					return err
				}
				return score.FileBug(ctx, stdout, galleryDir, bug, c.Duration("limit"))
			}
			if !c.Bool("readme") {
				bugs, err := galleryBugs(c.Args().Slice())
				if err != nil {
					return err
				}
				if err := score.FileBugs(ctx, bugs, c.Duration("limit")); err != nil {
					return err
				}
			} else if c.Args().Present() {
				clinote.Printf(c, "the arguments have no effect with --readme")
			}
			return savedrun.WriteIndex(galleryDir)
		},
	}
}

// galleryBugs returns the named mutants, or else those of the gallery, or else all.
func galleryBugs(ids []string) ([]zoo.Bug, error) {
	if len(ids) == 0 {
		files, _, err := savedrun.ReadGallery(galleryDir)
		if err != nil {
			return nil, err
		}
		for _, f := range files {
			if f.Bug != "" {
				ids = append(ids, f.Bug)
			}
		}
	}
	return zoo.Select(ids)
}
