package nodes

import (
	_ "embed"
	"html/template"
	"io"
	"os"
	"path/filepath"
	"strings"

	"multipaxos/checker/host"
)

//go:embed page.html
var pageText string

var page = template.Must(template.New("page").Parse(pageText))

// WritePage writes an HTML page that steps through the run in a browser. It needs no network.
func (r *Run) WritePage(w io.Writer) error { return page.Execute(w, r) }

// save writes the page to a directory, or to a temporary one if dir is empty, and returns its path.
func (r *Run) save(dir string) (path string, err error) {
	if dir == "" {
		dir, err = os.MkdirTemp("", "nodes-")
	} else {
		err = os.MkdirAll(dir, 0o777)
	}
	if err != nil {
		return "", err
	}
	name := strings.Map(func(c rune) rune {
		if c >= 'a' && c <= 'z' || c >= 'A' && c <= 'Z' || c >= '0' && c <= '9' || c == '-' {
			return c
		}
		return '_'
	}, r.Model)
	path = filepath.Join(dir, name+".html")
	return path, host.WriteFile(path, r.WritePage)
}
