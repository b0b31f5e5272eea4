// Package explain writes what surrounds Porcupine's drawing of a simulated run. The banner, at the
// top of the page, lists the properties that were violated, in their order. Beside the drawing is
// the table of a slot that was decided twice, the state of a cluster that is stuck, or the stack of
// a panic. Below it is the code that may be at fault.
package explain

import (
	_ "embed"
	"errors"
	"fmt"
	"html/template"
	"io"
	"slices"
	"strings"

	"multipaxos/checker/linear"
	"multipaxos/checker/linear/figure"
	"multipaxos/checker/tracepage"
	"multipaxos/checker/tracepage/narrate"
	"multipaxos/checker/tracepage/suspect"
	"multipaxos/impl/sim/probe"
	"multipaxos/impl/trace"
	"multipaxos/internal/text/abbrev"
)

// A Run is a checked run, and the pages that show it.
type Run struct {
	Verdict tracepage.Verdict
	History *linear.History
	Report  *linear.Report
	Trace   func() (*trace.Reader, error) // opens the run's trace
	Notes   []string                      // sentences for the reader of the page
	Bug     string                        // the ID and title of the injected bug, if any
	Stuck   *probe.Report                 // nil unless the cluster is stuck

	// RepeatsAfter is the event after which a stuck run only repeats itself, or 0. The list of
	// events ends there.
	RepeatsAfter uint64

	TracePage   string // TracePage is the name of the trace page, if there is one.
	PageCommand string // PageCommand otherwise writes that page.

	// PlayCommand opens the run in the playground, a cluster in the browser, if that can play it.
	// The page has no link there, because the playground does not exist until it is compiled.
	PlayCommand string
	Unplayable  string // Unplayable otherwise says why not.
}

// maxListed is the number of events up to which the page lists them all.
const maxListed = 400

// maxReceived limits the length of a message's text. It keeps a message with many votes from
// pushing the drawing off the first screen.
const maxReceived = 160

// A stage is one entry of the banner. The stages are the run's findings, that is, its violations,
// in their order from the first wrong step, one that the specification forbids, to the wrong
// response.
type stage struct {
	tracepage.Finding
	Title       string
	Sentence    string // describes the event of the finding
	Place       string // its name in a link to the playground
	SharesEvent bool   // another finding has the same event, so that a link must name this one
}

// An event is one line in the list of the run's events.
type event struct {
	Text     string
	IsMarked bool // a finding has this event
}

// content has the fields of the templates.
type content struct {
	Run
	Loss   string // names a lost or repeated operation that explains the wrong response
	Stages []stage
	Events []event
	Slot   *slotTable // nil unless a slot was decided twice

	Listings []listing
	Stack    []string // the calls of a panic
}

// A listing is the code that may be at fault for a finding.
type listing struct {
	Heading           string
	IsGuess           bool   // only a panic says which code has run
	Marked            string // what the marked lines do, unless the heading says it
	IsWrongStep       bool
	Suspects, Helpers []suspect.Suspect
}

//go:embed page.html
var pageText string

var templates = template.Must(template.New("page").
	Funcs(template.FuncMap{"isComment": isComment, "brief": abbrev.Tokens}).Parse(pageText))

// isComment reports whether a line is part of the comment above an operator.
func isComment(line string) bool { return strings.HasPrefix(line, `\*`) }

// Story returns the texts and figures that package linear puts around Porcupine's drawing.
func (r Run) Story() (linear.Story, error) {
	story := r.Verdict.Story(r.TracePage)
	story.Page = r.TracePage
	if len(r.Verdict.Findings) == 0 {
		if r.Bug != "" {
			r.Notes = append([]string{"Injected bug " + r.Bug + "."}, r.Notes...)
		}
		story.Cause = strings.Join(r.Notes, "\n")
		return story, nil
	}

	c := content{Run: r}
	// A history that only contradicts the order of its slots has a finding of another name.
	hasNoOrder := slices.ContainsFunc(r.Verdict.Findings, func(f tracepage.Finding) bool {
		return f.Property == "Linearizability"
	})
	if bad := r.Report.Counterexample; hasNoOrder && bad != nil && bad.Operation != nil {
		story.Failure = "Linearizability: " + describeResponse(bad)
		c.Loss = describeLoss(r.History, bad.Operation)
	}
	for _, f := range r.Verdict.Findings {
		c.addStage(f)
	}
	// The timeline places the leaders and decisions on the drawing's axis. It begins before event
	// 0.
	t := timeline{history: r.History.Events, moment: -figure.Scale}
	if err := c.readTrace(&t); err != nil {
		return story, err
	}

	for _, s := range c.Stages {
		story.At = max(story.At, s.Time)
	}
	// The banner replaces the plain text of the cause.
	story.Cause = ""
	story.Event = 0
	story.Figure = &figure.Figure{Leaders: t.leaders, Decisions: t.decisions(), Stuck: r.stuckCall()}
	for name, part := range map[string]*template.HTML{
		"banner": &story.Explanation, "beside": &story.Figure.Beside, "below": &story.Figure.Below,
	} {
		var html strings.Builder
		if err := templates.ExecuteTemplate(&html, name, c); err != nil {
			return story, err
		}
		*part = template.HTML(html.String())
	}
	return story, nil
}

// stuckCall returns the bar of the call that the run has waited for in vain, or nil.
func (r Run) stuckCall() *figure.Bar {
	if r.Stuck == nil {
		return nil
	}
	for i, e := range slices.Backward(r.History.Events) {
		if e.Kind == linear.Call && e.Client == uint64(r.Stuck.Client) {
			return &figure.Bar{
				Row: "open call", Start: int64(i) * figure.Scale, Details: fmt.Sprintf("called at %v", e.Time),
				Text: fmt.Sprintf("c%d at %s: %s -> no response", e.Client, e.Node,
					abbrev.Truncate(abbrev.Tokens(e.Input), 40)),
			}
		}
	}
	return nil
}

func (c *content) addStage(f tracepage.Finding) {
	s := stage{Finding: f, Title: f.Property + " is broken"}
	s.Text = narrate.Plain(f.Text) + "."
	s.SharesEvent = slices.ContainsFunc(c.Verdict.Findings, func(other tracepage.Finding) bool {
		return other.Event == f.Event && other.Property != f.Property
	})
	switch f.Property {
	case tracepage.Refinement:
		s.Title = "First wrong step"
		s.Place = "cause"
		s.Text = narrate.Difference(f.Field, f.Expected, f.Found)
		s.Received = abbrev.Truncate(abbrev.Tokens(f.Received), maxReceived)
	case "Linearizability":
		s.Place = "response"
	}
	if f.Predicate != "" {
		s.Title = f.Predicate + " is broken"
		s.Text = f.Found
	}
	if f.Invariant != "" {
		s.Title = f.Invariant + " is broken"
		s.Text = narrate.Violation(f.Field, f.Expected, f.Found)
	}
	if len(f.Stack) > 0 {
		s.Title = "Then a panic"
		s.Text = "In " + f.Stack[0] + ": " + s.Text
		c.Stack = f.Stack
	}
	c.Stages = append(c.Stages, s)
	if len(f.Suspects) > 0 {
		c.Listings = append(c.Listings, c.listingOf(f))
	}
}

func (c *content) listingOf(f tracepage.Finding) (l listing) {
	l.IsGuess = len(f.Stack) == 0
	switch {
	case f.Invariant != "":
		l.Heading = "The step that breaks " + f.Invariant +
			", in Go and in TLA+; the mistake may lie in an earlier step"
	case f.Property == tracepage.Refinement:
		l.Heading = "A guess at the Go code of the first wrong step, and what TLA+ specifies"
		l.Marked = describeMarks(f.Field)
		l.IsWrongStep = true
	case len(f.Stack) > 0:
		l.Heading = "The line that panicked, and its callers"
	case c.Stuck != nil && len(c.Stuck.LostTimers) > 0:
		l.Heading = "The code that should set the timer"
		l.Marked = "set the timer or its flag"
	default:
		l.Heading = "Code that decides when timers act, which the specification leaves open"
	}
	for _, s := range f.Suspects {
		if s.IsHelper {
			l.Helpers = append(l.Helpers, s)
		} else if !s.IsBystander {
			l.Suspects = append(l.Suspects, s)
		}
	}
	return l
}

// describeMarks says what the lines do that package blame marks for a field.
func describeMarks(field string) string {
	switch name, _, _ := strings.Cut(field, "["); name {
	case "sent":
		return "send the message"
	case "answers":
		return "respond"
	default:
		if name, isOnDisk := strings.CutPrefix(name, "disk."); isOnDisk {
			return "write " + name + " to the disk"
		}
		return "set " + name
	}
}

// HasMarks reports whether any line of the suspects assigns the field.
func (l listing) HasMarks() bool {
	return slices.ContainsFunc(l.Suspects, func(s suspect.Suspect) bool {
		return slices.ContainsFunc(slices.Concat(s.Go, s.Spec), func(e suspect.Excerpt) bool {
			return slices.ContainsFunc(e.Lines, func(line suspect.Line) bool { return line.Assigns })
		})
	})
}

// readTrace passes the trace to t, and fills in c.Slot, the sentences of c.Stages, and for a short
// run c.Events.
func (c *content) readTrace(t *timeline) error {
	r, err := c.Trace()
	if err != nil {
		return err
	}
	defer r.Close()

	var narrator narrate.Narrator
	for {
		e, err := r.Next()
		if err != nil {
			// A bug can make the trace contradict itself. The page is still written, without the
			// list of events.
			if !errors.Is(err, io.EOF) {
				c.Events = nil
			}
			c.Slot = tableOf(&t.run, r.Header().Nodes)
			return nil
		}
		t.follow(&e)

		listed := event{Text: narrator.Describe(&e)}
		for i := range c.Stages {
			if s := &c.Stages[i]; s.Event == e.Seq {
				s.Sentence = listed.Text
				listed.IsMarked = true
				s.Time = e.Time // A finding has no time if the run went on after it.
			}
		}
		if c.RepeatsAfter != 0 && e.Seq > c.RepeatsAfter {
			continue
		}
		c.Events = append(c.Events, listed)
		if e.Seq > maxListed {
			c.Events = nil
		}
	}
}
