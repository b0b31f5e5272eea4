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

	"github.com/anishathalye/porcupine"

	"multipaxos/checker/host"
	"multipaxos/internal/text/license"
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
		if failed := host.WriteFile(path, write); failed != nil {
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
			save("The calls, drawn by Porcupine", file+".calls", r.writeCalls)
		}
	}
	return err
}

// writeCalls writes Porcupine's drawing of the calls that are not linearizable.
func (r *Run) writeCalls(w io.Writer) error {
	_, info := porcupine.CheckOperationsVerbose(registerModel, operations(r.calls, true), 0)
	var drawing strings.Builder
	if err := porcupine.Visualize(registerModel, info, &drawing); err != nil {
		return err
	}
	const policy = `<meta http-equiv="Content-Security-Policy" ` +
		`content="default-src 'none'; style-src 'unsafe-inline'; script-src 'unsafe-inline'">`
	text := strings.Replace(drawing.String(), "</head>", policy+"</head>", 1)
	_, err := io.WriteString(w, text+"<!-- The drawing is Porcupine's.\n"+license.Porcupine+"\n-->\n")
	return err
}
