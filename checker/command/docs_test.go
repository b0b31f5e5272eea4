package command

import (
	"flag"
	"testing"

	"github.com/stretchr/testify/require"
	"github.com/urfave/cli/v3"

	"multipaxos/internal/cli/clidoc"
	"multipaxos/internal/manual"
	"multipaxos/internal/testutil/testenv"
)

var update = flag.Bool("update", false, "rewrite the generated parts of docs/")

// TestDocs checks docs/reference/cli.md against the help texts.
func TestDocs(t *testing.T) {
	var commands []*cli.Command
	for _, g := range commandGroups() {
		commands = append(commands, g.commands...)
	}
	text, err := clidoc.Reference("check", commands)
	require.NoError(t, err)
	require.NoError(t, manual.Check(testenv.Path("docs/reference/cli.md"), "check commands", text, *update))
}
