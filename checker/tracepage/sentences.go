package tracepage

import (
	"bytes"
	"strings"

	"multipaxos/checker/tracepage/narrate"
	"multipaxos/impl/trace"
)

// sentences returns the text by which a trace page describes its events: one sentence, on one line,
// for each event of the window (the part of the trace that the page shows). The narrator must
// follow the run from its start, so it also gets the earlier events.
//
// The text stops at an event that the trace's Reader rejects. From there on, the page only names
// the actions.
func (w *window) sentences(path string) ([]byte, error) {
	r, err := trace.Open(path)
	if err != nil {
		return nil, err
	}
	defer r.Close()

	var narrator narrate.Narrator
	var lines bytes.Buffer
	for seq := 1; seq < w.to; seq++ {
		e, err := r.Next()
		if err != nil {
			break
		}
		if text := narrator.Describe(&e); seq >= w.from { // the window is from w.from to before w.to
			lines.WriteString(strings.ReplaceAll(text, "\n", " ") + "\n")
		}
	}
	return lines.Bytes(), nil
}
