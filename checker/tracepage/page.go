// Package tracepage writes the trace page of a run: one HTML file that shows, event by event, what
// the nodes did, their state, and the first wrong step.
//
// The page embeds the trace, and its content security policy forbids requests. The scripts in web
// parse the trace itself, so there is no second format to maintain. The sentences are those of
// package narrate, and the diagram of time is that of package webpage, as in the playground.
package tracepage

import (
	"embed"
	"html/template"
	"io"
	"path/filepath"

	"multipaxos/internal/text/shell"
	"multipaxos/internal/text/textfile"
	"multipaxos/internal/text/webpage"
)

// Run is the content of a page.
type Run struct {
	Trace   string  // Trace is the path of the trace.
	History string  // History is the path of the history, if any.
	Verdict Verdict // Verdict holds the checkers' findings.
	Links   []Link  // Links refer to files in the page's directory.
	Event   uint64  // Event is where the page opens; 0 means the first finding.

	// IsTraceTemporary is set if the trace's file will be deleted, so that the page cannot cite it.
	IsTraceTemporary bool

	limit int // limit overrides the maximum number of events on a page, in tests.
}

// A Link refers to a file in the page's directory.
type Link struct {
	File string `json:"file"`
	Text string `json:"text"`
}

// Operations returns a link to Porcupine's visualization of the history.
func Operations(drawing string) []Link {
	return []Link{{File: filepath.Base(drawing), Text: "the operations and their order (Porcupine)"}}
}

//go:embed web
var web embed.FS

// scripts are in the order in which the page runs them.
var scripts = []string{"data.js", "reads.js", "words.js", "list.js", "search.js", "state.js", "page.js"}

// Write writes the page of a run.
func Write(path string, r Run) error {
	c, err := r.build(filepath.Dir(path))
	if err != nil {
		return err
	}
	return textfile.WriteWith(path, c.write)
}

// traceName returns the name by which a page in dir cites the trace, or "" if there is none. The
// name is quoted for a shell, because the page uses it in a command.
func (r Run) traceName(dir string) string {
	switch {
	case r.IsTraceTemporary:
		return ""
	case filepath.Dir(r.Trace) == dir:
		return shell.Quote(filepath.Base(r.Trace))
	}
	return shell.Quote(r.Trace)
}

// content has the fields of the template.
type content struct {
	Title   string
	Policy  string // Policy is the content security policy.
	Style   template.CSS
	Verdict any
	Start   *start        // Start is the cluster's state before the first shown event, or nil.
	Trace   template.HTML // Trace is gzipped and base64-encoded, so it needs no escaping.
	History template.HTML
	Words   template.HTML // Words has a sentence for each event.
	Scripts []template.JS
}

// build returns the content of a page in dir.
func (r Run) build(dir string) (*content, error) {
	c := &content{Title: r.Verdict.Title, Style: template.CSS(webpage.Theme + asset("page.css"))}
	c.Scripts = []template.JS{template.JS(webpage.Diagram)}
	for _, name := range scripts {
		c.Scripts = append(c.Scripts, template.JS(asset(name)))
	}
	// The window is the part of the trace that fits on a page.
	window, err := r.readWindow()
	if err != nil {
		return nil, err
	}
	c.Start, c.Trace = window.start, webpage.Pack(window.lines)
	sentences, err := window.sentences(r.Trace)
	if err != nil {
		return nil, err
	}
	c.Words = webpage.Pack(sentences)
	var conflict []decision // the decisions of a slot that was decided twice
	if r.Verdict.Outcome == Failed {
		if conflict, err = window.conflictingDecisions(r.Trace); err != nil {
			return nil, err
		}
	}
	c.Verdict = struct {
		Verdict
		Events   int        `json:"events"` // Events counts the whole trace.
		Event    uint64     `json:"event,omitempty"`
		Links    []Link     `json:"links,omitempty"`
		Trace    string     `json:"trace,omitempty"`
		Conflict []decision `json:"conflict,omitempty"`
	}{r.Verdict, window.events, r.Event, r.Links, r.traceName(dir), conflict}
	if r.History != "" {
		calls, err := window.calls(r.History)
		if err != nil {
			return nil, err
		}
		c.History = webpage.Pack(calls)
	}
	return c, nil
}

func asset(name string) string {
	text, err := web.ReadFile("web/" + name)
	if err != nil {
		panic(err) // The assets are embedded.
	}
	return string(text)
}

var layout = template.Must(template.New("page").Parse(asset("page.html")))

// write fills in the template.
func (c *content) write(w io.Writer) error {
	c.Policy = webpage.Policy(c.Scripts...)
	return layout.Execute(w, c)
}
