// Package figure carries what the trace of a simulated run adds, through package explain, to
// Porcupine's drawing of a failed run. Package linear, which writes that page, knows only
// histories, and nothing of the protocol.
package figure

import "html/template"

// A Figure surrounds the drawing. Its writer must have escaped all text in the HTML.
type Figure struct {
	Beside, Below template.HTML // what stands next to the drawing, and under it

	Leaders   []Bar // one for each time that a node leads, in a row for that node
	Decisions []Bar // the conflicting decisions of one slot, in their order
	Stuck     *Bar  // a call that never ends, or nil; it reaches the right edge
}

// Scale is the number of moments from one event of a history to the next: event i is at moment
// i*Scale. The moments between them order what only the trace has, such as an election and
// a decision.
const Scale = 1000

// A Bar is an annotation in the drawing, which lasts from one moment to another. Its texts are
// plain.
type Bar struct {
	Row        string // the name of its row
	Text       string // its label
	Details    string // its tooltip
	Start, End int64
}
