package linear

import (
	"cmp"
	_ "embed"
	"errors"
	"fmt"
	"html/template"
	"io"
	"strings"

	"multipaxos/checker/internal/optext"
	"multipaxos/internal/text/abbrev"
	"multipaxos/internal/text/webpage"
)

// Porcupine's HTML page shows only the operations. This file wraps that page: it puts a banner with
// the verdict and an explanation above the drawing, and adds a script that names the rows and
// scrolls to the wrong response. The templates at the end of the file call the methods of banner.

// bannerLength limits each text of a banner. A longer one would push the drawing off the screen.
const bannerLength = 300

// A banner is the text above Porcupine's visualization.
type banner struct {
	Story    // what the caller knows of the run: its Failure, Cause, Figure and so on
	Report   *Report
	Excerpt  excerpt  // the part of the history that is drawn
	Clients  []uint64 // the client of each row of the drawing
	Boxes    int      // the drawn operations, which exclude reads without a response
	WrongBox int      // the index of the wrong response among the drawn operations, or -1

	gaveUp bool // the search for the drawn order ran out of steps
	short  *shortener
}

// Class returns the banner's CSS class. A failed run is "bad" even if its clients saw nothing
// wrong.
func (b banner) Class() string {
	switch {
	case b.Failure != "" || b.Report.Verdict == Violation:
		return "bad"
	case b.Report.Passed():
		return "good"
	}
	return "unknown"
}

// Heading returns the verdict.
func (b banner) Heading() string {
	switch b.Class() {
	case "bad":
		return "FAILED " + cmp.Or(b.Failure, "Linearizability")
	case "good":
		return "passed"
	}
	return "no verdict"
}

// Names returns the clients' names.
func (b banner) Names() []string {
	names := []string{} // The script needs an array, not null.
	for _, client := range b.Clients {
		names = append(names, fmt.Sprintf("c%d", client))
	}
	return names
}

// Wrong describes the wrong response, unless a Figure (diagrams from the run's trace) explains it.
func (b banner) Wrong() string {
	bad := b.Report.Counterexample
	hasWrongResponse := bad != nil && bad.Operation != nil && !bad.Operation.Pending()
	if b.Figure != nil || b.Report.Verdict != Violation || !hasWrongResponse {
		return ""
	}
	o := bad.Operation
	input := abbrev.Truncate(b.short.describeInput(o.Input), bannerLength)
	found, want := bad.wording(b.short, 2*bannerLength)
	if bad.Rule == RuleOrder || bad.Rule == RuleOutput {
		return fmt.Sprintf("Client %d got %s for “%s”; expected %s.", o.Client, found, input, want)
	}
	return fmt.Sprintf("Client %d got %s for “%s”, which breaks the rule %s: expected %s, found %s.", o.Client,
		abbrev.Truncate(b.short.describeOutput(o.Output), bannerLength), input, bad.Rule, want, found)
}

// Shown says which part of the history is drawn.
func (b banner) Shown() string {
	switch {
	case b.Excerpt.last != 0 && b.Report.Slots != 0: // The excerpt is a range of slots.
		return fmt.Sprintf("%v of %d are drawn", b.Excerpt, b.Report.Slots)
	case b.Boxes < b.Report.Operations:
		return fmt.Sprintf("The drawing has %d of %s", b.Boxes, optext.Count(b.Report.Operations, "operation"))
	case b.Boxes == 1:
		return "1 operation is drawn"
	}
	return fmt.Sprintf("%d operations are drawn", b.Boxes)
}

// Omissions says what the drawing leaves out: elements of a set, operations that a reader needs to
// verify the expected response, or a part of the order. Report.Smallest holds the few operations
// that prove a violation.
func (b banner) Omissions() (notes []string) {
	smallest := b.Report.Smallest
	if smallest != nil && smallest.omitsElements() {
		notes = append(notes, "In the drawing, "+elementsNote+".")
	}
	isIncomplete := smallest != nil && smallest.isIncomplete
	if isIncomplete || b.Report.isNearViolationCut {
		notes = append(notes, "The drawing is only a part: "+incompleteNote+".")
	}
	if b.Report.nearViolation != nil && b.Report.ownOrder == nil {
		notes = append(notes, "No order is drawn, because the response is wrong in every order.")
	}
	if b.Report.Verdict == Violation && b.Report.Counterexample == nil && b.Boxes < b.Report.Operations {
		notes = append(notes, "The wrong response was not found, so the drawing may not show the violation.")
	}
	if b.gaveUp {
		notes = append(notes, "The search for the drawn order ran out of time. A longer order may exist, "+
			"so a red line proves nothing. The verdict does not depend on the drawing.")
	}
	return notes
}

// Cycle explains a violation among transactions as the report does, or returns "".
func (b banner) Cycle() string {
	if s := b.Report.Smallest; s != nil && s.cycle != nil {
		lines := strings.Split(s.format(b.short), "\n")
		for i := range lines {
			lines[i] = abbrev.Truncate(lines[i], bannerLength)
		}
		return strings.Join(lines, "\n")
	}
	return ""
}

// Initial describes the state from which the drawn operations are checked, or returns "" if it is
// unknown.
func (b banner) Initial() string {
	if b.Excerpt.initial == nil {
		return ""
	}
	state := describeState(b.Excerpt.initial)
	if s := b.Report.Smallest; s != nil {
		state = describeKeys(s.initial, s.Operations)
	}
	return b.short.showState(state, bannerLength)
}

// Origin says what kind of state Initial is.
func (b banner) Origin() string {
	switch {
	case b.Report.Smallest != nil:
		return "This part is checked by itself, " + b.Report.Smallest.origin()
	case b.Excerpt.first != 0 && b.Report.Slots != 0:
		return fmt.Sprintf("State before slot %d", b.Excerpt.first)
	}
	return "Initial state"
}

// writePage adds a banner, the clients' names and Porcupine's license to Porcupine's page.
func writePage(w io.Writer, drawing string, b banner) error {
	head, rest, found := strings.Cut(drawing, "</head>")
	open, body, opened := strings.Cut(rest, "<body>")
	body, end, closed := strings.Cut(body, "</body>")
	if !found || !opened || !closed {
		return errors.New("cannot add the banner: Porcupine's page has no head or no body")
	}
	head = strings.Replace(head, "<title>Porcupine</title>", "", 1)
	for _, part := range []struct {
		text string
		add  *template.Template
	}{{head, frameHead}, {"</head>" + open + "<body>", frameTop}, {body, frameEnd}, {"</body>" + end, nil}} {
		if _, err := io.WriteString(w, part.text); err != nil {
			return err
		}
		if part.add == nil {
			return nil
		}
		if err := part.add.Execute(w, b); err != nil {
			return err
		}
	}
	return nil
}

//go:embed fit.js
var fitScript string

// factsText is in the banner or, if a Figure needs that room, at the end of the page.
const factsText = `{{define "facts"}}<p>{{if .Event}}The failure is event {{.Event}} of the trace. {{end}}The history alone: {{.Report.Verdict}}, {{.Report.Reason}}. {{.Shown}}.
{{if .Page}}<a href="{{.Page}}">The run, event by event</a>{{end}}</p>
{{with .Initial}}<p>{{$.Origin}}: <code>{{.}}</code></p>{{end}}
{{range .Report.Assumptions}}<p>Assuming that {{.}}.</p>{{end}}{{range .Report.Notes}}<p>Note: {{.}}</p>{{end}}
{{if .Command}}<p>Reproduce it with <code>{{.Command}}</code></p>{{end}}
{{end}}`

var (
	frameHead = template.Must(template.New("head").Parse(`<meta http-equiv="Content-Security-Policy" content="default-src 'none'; style-src 'unsafe-inline'; script-src 'unsafe-inline'">
<title>{{with .Report.Name}}{{.}}: {{end}}{{.Heading}}</title>
<style>
:root { color-scheme: light } body { margin: 0 }
#story { position: sticky; left: 0; max-width: 100vw; box-sizing: border-box; padding: 8px 14px; border-left: 6px solid; line-height: 1.5; overflow-wrap: anywhere }
#story h1 { font-size: 16px; margin: 0 } #story p { font-size: 13px; margin: 0 } #story code { user-select: all } #story .cause { white-space: pre-line }
#story.bad { background: #fdeeec; border-color: #b3201c } #story.good { background: #e7f5ea; border-color: #12692e } #story.unknown { background: #fff9e0; border-color: #7a5c00 }
#legend { position: static; padding: 10px 14px 0 } #legend svg { overflow: visible } #canvas { margin-top: 0; overflow-x: auto }
#story h1, #story .wrong, #story .cycle, .tooltip { white-space: pre-wrap } .history-text { white-space: pre }
.tooltip { z-index: 1; max-width: 600px; overflow-wrap: anywhere; pointer-events: none }
div.history-text { padding: 7px 4px 8px 8px; line-height: 15px; overflow: hidden; text-overflow: ellipsis }
#canvas foreignObject div { font-size: 12px; white-space: break-spaces; overflow-wrap: anywhere }
#story .wrong { font-size: 15px; font-weight: 700 } #canvas .wrong { stroke: #b3201c; stroke-width: 3 }
details { position: sticky; left: 0; padding: 8px 14px; font-size: 13px } pre { white-space: pre-wrap; max-width: 90ch }
</style>
`))
	frameTop = template.Must(template.New("top").Parse(`
<header id="story" class="{{.Class}}">
<h1>{{.Heading}}</h1>
{{with .Wrong}}<p class="wrong">{{.}}</p>{{end}}{{with .Cycle}}<p class="cycle">{{.}}</p>{{end}}{{range .Omissions}}<p>{{.}}</p>{{end}}{{.Explanation}}{{if .Cause}}<p class="cause">{{.Cause}}</p>{{end}}
{{if not .Figure}}{{template "facts" .}}{{end}}</header>{{with .Figure}}<main id="figure">{{.Beside}}<div id="drawing">{{end}}` + factsText))
	frameEnd = template.Must(template.New("end").Parse(`{{with .Figure}}</div></main>
{{.Below}}<footer id="facts">{{template "facts" $}}</footer>{{end}}<script>
// Porcupine's times are only positions in the history. Each tooltip says where its operation is.
formatCallReturn = () => ''
// Rows have the clients' names, and no numbers that only order them. A text begins where its box does, so that wide ones are read.
const names = {{.Names}}
const rows = [...document.querySelectorAll('#canvas svg > g:first-child > text')]
rows.forEach((row, i) => {
  row.textContent = i < names.length ? names[i] : row.textContent.replace(/^\d /, '')
})
const canvas = document.querySelector('#canvas'), picture = canvas.querySelector('svg')
const marker = canvas.querySelector('rect[style*="` + markerColor + `"]')
{{if not .Figure}}` + fitScript + `{{end}}const labels = [...document.querySelectorAll('#canvas text.history-text')].map((text) => {
  const box = text.previousElementSibling.getBBox()
  text.setAttribute('x', box.x + 8)
  text.setAttribute('text-anchor', 'start')
  return { text, first: box.x + 8, last: box.x + box.width - text.getComputedTextLength() - 8 }
})
// The names and the texts stay in view while the drawing scrolls.
const [margin, paper] = ['g', 'rect'].map((name) => document.createElementNS(picture.namespaceURI, name))
const marginWidth = 4 + Number(rows[0]?.getAttribute('x') ?? 0)
Object.entries({ width: marginWidth, height: '100%', fill: 'white' }).forEach((pair) => paper.setAttribute(...pair))
margin.append(paper, ...rows)
picture.append(margin)
canvas.addEventListener('scroll', () => {
  const left = canvas.scrollLeft / picture.getScreenCTM().a
  margin.setAttribute('transform', 'translate(' + left + ')')
  labels.forEach(({ text, first, last }) => text.setAttribute('x', Math.max(first, Math.min(last, left + marginWidth + 8))))
})
// A drawing that shares the first screen is smaller.
document.querySelectorAll('#drawing #canvas > svg').forEach((svg) => {
  const [width, height] = ['width', 'height'].map((name) => Number(svg.getAttribute(name)))
  svg.setAttribute('viewBox', [0, 0, width, height].join(' '))
  svg.style.maxWidth = 0.75 * width + 'px'
  svg.style.minWidth = 0.6 * width + 'px'
  svg.style.width = '100%'
  svg.style.height = 'auto'
})
// The page opens on the wrong response. Porcupine draws one box for each operation, in the order of its data.
const wrong = document.querySelectorAll('#canvas .history-rect')[{{.WrongBox}}]
if (wrong) {
  wrong.classList.add('wrong')
  const view = canvas.getBoundingClientRect()
  const label = wrong.nextElementSibling.getBoundingClientRect()
  if (label.right > view.right) canvas.scrollLeft = label.left - view.left - Math.max(marginWidth, (view.width - label.width) / 2)
  // The marker of the violation begins where the response ends. It comes into view too, if both fit.
  const room = wrong.getBoundingClientRect().right - label.width - view.left - marginWidth - 16
  if (marker) canvas.scrollLeft += Math.max(0, Math.min(marker.getBoundingClientRect().right - view.right + 4, room))
}
</script>
<details><summary>The drawing is Porcupine's: its license</summary><pre>` + webpage.PorcupineLicense + `</pre></details>
` + factsText))
)
