package clidoc

import (
	"fmt"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
	"github.com/urfave/cli/v3"
)

// Both defaults occur often enough to be common, but one name cannot stand for both.
func TestCommonFlagHasOneMeaning(t *testing.T) {
	var commands []*cli.Command
	for i := range 2 * minShared {
		seed := &cli.IntFlag{Name: "seed", Value: 1 + i/minShared, Usage: "the seed"}
		commands = append(commands, &cli.Command{Name: fmt.Sprint("run", i), Flags: []cli.Flag{seed}})
	}
	text, err := Reference("tool", commands)
	require.NoError(t, err)
	require.Equal(t, 1, strings.Count(text, "| `--seed` | `1` | the seed |"))
	require.Equal(t, minShared, strings.Count(text, "Common flags: `--seed`."))
	require.Equal(t, minShared, strings.Count(text, "| `--seed` | `2` | the seed |"))
}

func TestFlagNeedsDescription(t *testing.T) {
	_, err := Reference("tool", []*cli.Command{{Name: "run", Flags: []cli.Flag{&cli.BoolFlag{Name: "json"}}}})
	require.EqualError(t, err, "tool run --json has no description")
}
