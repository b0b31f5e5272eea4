package command

import (
	"flag"
	"fmt"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
	"github.com/urfave/cli/v3"

	"multipaxos/checker/docs"
)

var update = flag.Bool("update", false, "rewrite the generated parts of docs/")

// TestDocs checks the reference in docs/cli.md against the help texts.
func TestDocs(t *testing.T) {
	var b strings.Builder
	for _, g := range commandGroups() {
		for _, c := range g.commands {
			writeReference(t, &b, "check "+c.Name, c)
		}
	}
	require.NoError(t, docs.Check("../../docs/cli.md", "check commands", b.String()+"\n", *update))
}

func writeReference(t *testing.T, b *strings.Builder, name string, c *cli.Command) {
	escape := strings.NewReplacer("|", `\|`, "<", "&lt;", "[", `\[`).Replace
	fmt.Fprintf(b, "\n## %s\n\n`%s`: %s.\n", name, strings.TrimSpace(name+" "+c.ArgsUsage), escape(c.Usage))
	if strings.Contains(c.Description, "\n  ") { // it has a table, which needs its columns
		fmt.Fprintf(b, "\n```\n%s\n```\n", c.Description)
	} else if c.Description != "" {
		fmt.Fprintf(b, "\n%s\n", escape(c.Description))
	}
	if len(c.VisibleFlags()) > 0 {
		b.WriteString("\n| flag | default | meaning |\n|---|---|---|\n")
	}
	for _, f := range c.VisibleFlags() {
		doc, value := f.(cli.DocGenerationFlag), ""
		require.NotEmpty(t, doc.GetUsage(), "%s --%s has no description", name, f.Names()[0])
		v := strings.ReplaceAll(doc.GetValue(), `"`, "")
		switch {
		case doc.GetDefaultText() != "" && doc.GetDefaultText() != doc.GetValue():
			value = doc.GetDefaultText()
		case v == "true" || doc.TakesValue() && v != "":
			value = "`" + v + "`"
		}
		fmt.Fprintf(b, "| `--%s` | %s | %s |\n", strings.Join(f.Names(), "`, `--"), value, escape(doc.GetUsage()))
	}
	for _, sub := range c.Commands {
		writeReference(t, b, name+" "+sub.Name, sub)
	}
}
