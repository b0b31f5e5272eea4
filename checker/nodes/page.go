package nodes

import (
	_ "embed"
	"fmt"
	"html/template"
	"io"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"multipaxos/internal/system/atomicfile"
)

//go:embed page.html
var pageText string

var page = template.Must(template.New("page").Parse(pageText))

// WritePage writes an HTML page that steps through the run in a browser. It needs no network.
func (r *Run) WritePage(w io.Writer) error { return page.Execute(w, r) }

// savePages writes the pages of the runs in out to the directory of the flag -pages, or else to a
// temporary one, and prints their paths.
func (c *command) savePages(out *Outcome) (err error) {
	if out.Run == nil && len(out.Evidence) == 0 {
		return nil
	}
	dir := c.pages
	if dir == "" {
		dir, err = os.MkdirTemp("", "nodes-")
	} else {
		err = os.MkdirAll(dir, 0o777)
	}
	if err != nil {
		return err
	}
	name := strings.Map(func(c rune) rune {
		if c >= 'a' && c <= 'z' || c >= 'A' && c <= 'Z' || c >= '0' && c <= '9' || c == '-' {
			return c
		}
		return '_'
	}, out.Model)
	save := func(title, file string, write func(io.Writer) error) {
		path := filepath.Join(dir, file+".html")
		if failed := atomicfile.Replace(path, 0o600, write); failed != nil {
			err = failed
		} else {
			fmt.Fprintf(c.stdout, "     %s: %s\n", title, path)
		}
	}
	runs := slices.Clone(out.Evidence)
	if out.Run != nil {
		runs = append(runs, out.Run)
	}
	for i, r := range runs {
		title, file := "Step through it in a browser", name
		if i < len(runs)-1 { // Only shrinking goes on after an error.
			title, file = "The error while shrinking", name+".shrinking"
		}
		if save(title, file, r.WritePage); r.calls != nil {
			save("The calls", file+".calls", r.writeCalls)
		}
	}
	return err
}

//go:embed calls.html
var callsText string

var callsPage = template.Must(template.New("calls").Parse(callsText))

// writeCalls draws the calls that are not linearizable on a timeline.
func (r *Run) writeCalls(w io.Writer) error {
	type bar struct {
		Row, From, To int // These are lines of a grid, which count from 1.
		Text, Class   string
	}
	var bars []bar
	for i, c := range intervals(r.calls.events) {
		b := bar{Row: i + 1, From: c.begin + 1, To: min(c.end, len(r.calls.events)) + 2,
			Text: fmt.Sprintf("%s → %q", c.order, c.result)}
		switch c.end {
		case never:
			b.Text, b.Class = c.order+" (no response)", "pending"
		case r.calls.invalid:
			b.Class = "invalid"
		}
		bars = append(bars, b)
	}
	return callsPage.Execute(w, map[string]any{"Violation": r.Violation, "Bars": bars})
}
