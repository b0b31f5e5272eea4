// Package clidoc renders the help texts of a program's commands as Markdown, for
// docs/reference/cli.md.
package clidoc

import (
	"fmt"
	"slices"
	"strings"

	"github.com/urfave/cli/v3"

	"multipaxos/internal/text/markdown"
)

// minShared is the number of commands that must have a flag, with the same default and meaning, for
// it to be described only once.
const minShared = 3

var escape = strings.NewReplacer("<", "&lt;", "[", `\[`).Replace

// A row describes a flag, in Markdown.
type row struct{ names, value, meaning string }

// Reference returns a table of the common flags, and then a section for each command. prefix is the
// command line before a command's name. A flag without a description is an error.
func Reference(prefix string, commands []*cli.Command) (string, error) {
	flags := make([][]row, len(commands))
	for i, c := range commands {
		for _, f := range c.VisibleFlags() {
			r := describe(f)
			if r.meaning == "" {
				return "", fmt.Errorf("%s %s --%s has no description", prefix, c.Name, f.Names()[0])
			}
			flags[i] = append(flags[i], r)
		}
	}
	common := commonRows(slices.Concat(flags...))
	tables := map[string]string{} // the first command with each table

	var b strings.Builder
	if len(common) > 0 {
		fmt.Fprintf(&b, "\n## Common flags of %s\n\nEach command lists those that it takes.\n", prefix)
		writeTable(&b, common)
	}
	for i, c := range commands {
		writeCommand(&b, prefix+" "+c.Name, c)
		var own []row
		var shared []string
		for _, r := range flags[i] {
			if slices.Contains(common, r) {
				shared = append(shared, r.names)
			} else {
				own = append(own, r)
			}
		}
		if len(shared) > 0 {
			fmt.Fprintf(&b, "\nCommon flags: %s.\n", strings.Join(shared, ", "))
		}
		table := fmt.Sprint(own)
		if first, isRepeated := tables[table]; isRepeated && len(own) > 1 {
			fmt.Fprintf(&b, "\nIt also takes the flags in the table of `%s`.\n", first)
		} else if len(own) > 0 {
			tables[table] = prefix + " " + c.Name
			writeTable(&b, own)
		}
	}
	return b.String() + "\n", nil
}

func describe(f cli.Flag) row {
	doc := f.(cli.DocGenerationFlag)
	r := row{names: "`--" + strings.Join(f.Names(), "`, `--") + "`", meaning: escape(doc.GetUsage())}
	value := strings.ReplaceAll(doc.GetValue(), `"`, "")
	switch {
	case doc.GetDefaultText() != "" && doc.GetDefaultText() != doc.GetValue():
		r.value = doc.GetDefaultText()
	case value == "true" || doc.TakesValue() && value != "":
		r.value = "`" + value + "`"
	}
	return r
}

// commonRows returns the rows that occur at least minShared times. Commands refer to them by name,
// so it returns only one for each name.
func commonRows(all []row) (common []row) {
	count, taken := map[row]int{}, map[string]bool{}
	for _, r := range all {
		if count[r]++; count[r] == minShared && !taken[r.names] {
			common, taken[r.names] = append(common, r), true
		}
	}
	return common
}

func writeCommand(b *strings.Builder, name string, c *cli.Command) {
	fmt.Fprintf(b, "\n## %s\n\n`%s`: %s.\n", name, strings.TrimSpace(name+" "+c.ArgsUsage), escape(c.Usage))
	if strings.Contains(c.Description, "\n  ") { // it has a table, which needs its columns
		fmt.Fprintf(b, "\n```\n%s\n```\n", c.Description)
	} else if c.Description != "" {
		fmt.Fprintf(b, "\n%s\n", escape(c.Description))
	}
}

func writeTable(b *strings.Builder, rows []row) {
	b.WriteString("\n" + markdown.Header("flag", "default", "meaning"))
	for _, r := range rows {
		b.WriteString(markdown.Row(r.names, r.value, r.meaning))
	}
}
