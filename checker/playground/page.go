package main

import (
	"context"
	"embed"
	"html/template"
	"io"
	"os"
	"path/filepath"
	"regexp"
	"strings"

	"multipaxos/internal/mutant/overlay"
	"multipaxos/internal/text/webpage"
)

//go:embed web
var web embed.FS

var layout = template.Must(template.New("page").Parse(asset("page.html")))

// modules are the page's scripts, each after those that it imports. They become one script, so
// their top-level names must differ.
var modules = []string{
	"dom.js", "engine.js", "link.js", "app.js", "clock.js", "menus.js", "layout.js", "stage.js", "panels.js",
	"ballots.js", "time.js", "code.js", "sections.js", "lesson.js", "challenge.js", "sandbox.js", "guide.js", "main.js",
}

var importLine = regexp.MustCompile(`(?m)^import [^;]*;\n`)

// page has the fields of the template.
type page struct {
	Policy   string
	Style    template.CSS
	Script   template.JS
	Module   template.HTML // the WebAssembly
	Content  content
	Article  template.HTML // docs/learn/paxos.md
	Licenses map[string]string
}

// content is the data for the scripts. web/types.d.ts repeats its type.
type content struct {
	Lessons    []lesson           `json:"lessons"`
	Challenges []challenge        `json:"challenges"`
	Bugs       []bug              `json:"bugs,omitempty"`
	Handlers   map[string]handler `json:"handlers"`
	Worker     string             `json:"worker"`    // the script that runs the module
	BugSwitch  string             `json:"bugSwitch"` // the environment variable that selects a bug
	Home       string             `json:"home"`      // the fragment that an address without one stands for
}

// buildPage builds the page from the checkout at root. It tells log which bugs it leaves out.
func buildPage(ctx context.Context, root string, log io.Writer) (*page, error) {
	c := content{BugSwitch: overlay.Switch}
	var err error
	if c.Lessons, c.Challenges, err = readScenarios(root); err != nil {
		return nil, err
	}
	module, bugs, err := compile(ctx, root, log)
	if err != nil {
		return nil, err
	}
	if c.Handlers, err = readHandlers(root); err != nil {
		return nil, err
	}
	runtime, goLicense, err := readRuntime(ctx, root)
	if err != nil {
		return nil, err
	}
	ownLicense, err := os.ReadFile(filepath.Join(root, "LICENSE"))
	if err != nil {
		return nil, err
	}
	article, err := renderArticle(filepath.Join(root, "docs", "learn", "paxos.md"))
	if err != nil {
		return nil, err
	}
	c.Bugs, c.Worker = bugs, runtime+asset("worker.js")

	var script strings.Builder
	script.WriteString(webpage.Diagram)
	for _, name := range modules {
		script.WriteString(importLine.ReplaceAllString(asset(name), ""))
	}
	p := &page{
		Style:   template.CSS(webpage.Theme + asset("page.css")),
		Script:  template.JS(script.String()),
		Module:  webpage.Pack(module),
		Content: c,
		Article: article,
		Licenses: map[string]string{
			"Multi-Paxos": string(ownLicense), "Go": goLicense, "Porcupine": webpage.PorcupineLicense,
			"uax29": webpage.SegmenterLicense,
		},
	}
	p.Policy = webpage.Policy(p.Script) + " 'wasm-unsafe-eval'; worker-src blob:"
	return p, nil
}

func asset(name string) string {
	text, err := web.ReadFile("web/" + name)
	if err != nil {
		panic(err) // The assets are embedded.
	}
	return string(text)
}
