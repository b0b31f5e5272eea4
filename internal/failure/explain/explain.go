// Package explain writes the banner of Porcupine's page for a simulated run. It leads from what a
// client lost, by way of the step that gave the response, to the first wrong step and its handler.
package explain

import (
	_ "embed"
	"errors"
	"html/template"
	"io"
	"slices"
	"strings"

	"multipaxos/checker/linear"
	"multipaxos/checker/page"
	"multipaxos/impl/trace"
	"multipaxos/internal/text/narrate"
)

// A Run is a checked run, and the pages that show it.
type Run struct {
	Verdict page.Verdict
	History *linear.History
	Report  *linear.Report
	Trace   func() (*trace.Reader, error)
	Notes   []string

	TracePage string // TracePage is the name of the trace page, if there is one.

	Playground  string // Playground is the link that opens the run there, if it can be played.
	Unplayable  string // Unplayable otherwise says why not.
	PlayCommand string // PlayCommand writes the playground.
}

// maxListed is the number of events up to which the banner lists them all.
const maxListed = 400

// A stage is a finding, as a link of the chain from the cause to the response.
type stage struct {
	page.Finding
	Title, Sentence string
	Handlers        []string
	Place           string // its name in a link to the playground
}

type event struct {
	Text     string
	IsMarked bool
}

type banner struct {
	Run
	Loss   string
	Stages []stage
	Events []event
}

//go:embed banner.html
var bannerText string

var bannerTemplate = template.Must(template.New("banner").Parse(bannerText))

// Story returns the banner.
func (r Run) Story() (linear.Story, error) {
	story := r.Verdict.Story(r.TracePage)
	story.Page = r.TracePage
	if len(r.Verdict.Findings) == 0 {
		story.Cause = strings.Join(r.Notes, "\n")
		return story, nil
	}

	b := banner{Run: r}
	if bad := r.Report.Counterexample; r.Report.Verdict == linear.Violation && bad != nil && bad.Operation != nil {
		story.Failure = "Linearizability: " + describeResponse(bad)
		b.Loss = describeLoss(r.History, bad.Operation)
	}
	for _, f := range r.Verdict.Findings {
		s := stage{Finding: f, Title: f.Property + " is broken"}
		s.Text = narrate.Plain(f.Text) + "."
		switch f.Property {
		case page.Refinement:
			s.Title, s.Place = "First wrong step", "cause"
			s.Text = narrate.Difference(f.Field, f.Expected, f.Found)
		case "Linearizability":
			s.Title, s.Place = "Wrong response", "response"
		}
		b.Stages = append(b.Stages, s)
	}
	if err := b.narrate(); err != nil {
		return story, err
	}

	var html strings.Builder
	err := bannerTemplate.Execute(&html, b)
	story.Cause, story.Event, story.Explanation = "", 0, template.HTML(html.String())
	return story, err
}

// narrate describes the events of the findings, and all events of a short run.
func (b *banner) narrate() error {
	r, err := b.Trace()
	if err != nil {
		return err
	}
	defer r.Close()

	var narrator narrate.Narrator
	for {
		e, err := r.Next()
		if errors.Is(err, io.EOF) {
			return nil
		} else if err != nil {
			b.Events = nil
			return nil // a bug can make the trace contradict itself, which must not cost the page
		}

		listed := event{Text: narrator.Describe(&e)}
		for i := range b.Stages {
			if s := &b.Stages[i]; s.Event == e.Seq {
				s.Sentence, s.Handlers, listed.IsMarked = listed.Text, narrator.Handlers(), true
			}
		}
		if b.Events = append(b.Events, listed); e.Seq > maxListed {
			b.Events = nil
			if !slices.ContainsFunc(b.Stages, func(s stage) bool { return s.Event > e.Seq }) {
				return nil
			}
		}
	}
}
