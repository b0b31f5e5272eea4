// Package page writes the trace page of a run: one HTML file that shows, event by event, what
// the nodes did, what state they were in, and which step was the first wrong one. It needs a
// browser and nothing else: the page holds the trace, and its policy forbids requests.
//
// The scripts in web read the trace itself, so there is no second format to keep in step with it.
package page

import (
	"bytes"
	"compress/gzip"
	"crypto/sha256"
	"embed"
	"encoding/base64"
	"errors"
	"fmt"
	"html/template"
	"io"
	"path/filepath"
	"strings"

	"multipaxos/checker/host"
	"multipaxos/internal/rescue"
)

// Run is the content of a page.
type Run struct {
	Trace   string  // path of the trace
	History string  // path of the history; optional
	Verdict Verdict // the checkers' findings
	Links   []Link  // links to files beside the page
	Event   uint64  // the event to show if the trace is too long for a page; 0 means the first finding

	limit int // most events on the page; 0 means mostEvents
}

// Link leads to a file beside the page.
type Link struct {
	File string `json:"file"`
	Text string `json:"text"`
}

// Operations links to Porcupine's drawing of the history, which is beside the page.
func Operations(drawing string) []Link {
	return []Link{{File: filepath.Base(drawing), Text: "the operations and their order (Porcupine)"}}
}

//go:embed web
var web embed.FS

// scripts are in the order in which the page runs them.
var scripts = []string{"data.js", "words.js", "map.js", "list.js", "state.js", "page.js"}

// Write writes the page of a run.
func Write(path string, r Run) (err error) {
	defer rescue.Caught(&err)
	return host.WriteFile(path, r.build().write)
}

// content has the fields of the template.
type content struct {
	Title   string
	Policy  string
	Style   template.CSS
	Verdict any
	Start   *start
	Trace   template.HTML // compressed, in base64, which needs no escaping
	History template.HTML
	Scripts []template.JS
}

func (r Run) build() *content {
	c := &content{Title: r.Verdict.Title, Style: template.CSS(asset("page.css"))}
	for _, name := range scripts {
		c.Scripts = append(c.Scripts, template.JS(asset(name)))
	}
	w := r.cut()
	c.Start, c.Trace = w.start, pack(w.lines)
	c.Verdict = struct {
		Verdict
		Events int    `json:"events"` // of the whole trace
		Links  []Link `json:"links,omitempty"`
	}{r.Verdict, w.events, r.Links}
	if r.History != "" {
		c.History = pack(w.calls(r.History))
	}
	return c
}

func asset(name string) string {
	text, err := web.ReadFile("web/" + name)
	if err != nil {
		panic(err) // it is part of the program
	}
	return string(text)
}

var layout = template.Must(template.New("page").Parse(asset("page.html")))

// write fills in the template. The policy allows these scripts only, even if a trace contains
// others.
func (c *content) write(w io.Writer) error {
	var sums strings.Builder
	for _, script := range c.Scripts {
		sum := sha256.Sum256([]byte(script))
		fmt.Fprintf(&sums, " 'sha256-%s'", base64.StdEncoding.EncodeToString(sum[:]))
	}
	c.Policy = "default-src 'none'; style-src 'unsafe-inline'; script-src" + sums.String()
	return layout.Execute(w, c)
}

// pack compresses a text.
func pack(text []byte) template.HTML {
	var b bytes.Buffer
	letters := base64.NewEncoder(base64.StdEncoding, &b)
	w := gzip.NewWriter(letters)
	_, err := w.Write(text)
	rescue.Check(errors.Join(err, w.Close(), letters.Close()))
	return template.HTML(b.String())
}
