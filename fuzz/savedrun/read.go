package savedrun

import (
	"bytes"
	"encoding/json"
	"fmt"
	"regexp"
	"slices"
	"strconv"
	"strings"

	"multipaxos/checker/linear"
	"multipaxos/fuzz/runs"
	"multipaxos/impl/trace"
	"multipaxos/internal/text/textfile"
	"multipaxos/internal/text/txtar"
)

// This file parses a saved run. The file is a txtar archive, whose sections have a fixed order:
// meta.json, the schedule, the verdicts, a sequence diagram, the history and the trace. People edit
// and mail these files, so each error names its line.

// Read reads a File. Errors name the file and the line.
func Read(path string) (*File, error) {
	text, err := textfile.Read(path)
	if err != nil {
		return nil, err
	}
	return Parse(path, text)
}

// Parse reads the output of File.String. The name is for errors. Editors may change line endings,
// and people may add notes above the first section, and comments to the schedule.
func Parse(name, text string) (*File, error) {
	if text = textfile.Plain(text); strings.HasSuffix(text, "}") {
		text += "\n" // the last event is complete
	}
	if err := textfile.Check(name, text, "saved run"); err != nil {
		return nil, err
	}
	return (&fileParser{name: name, sections: txtar.Parse(text)}).parse()
}

// A fileParser reads the sections of an archive in their order.
type fileParser struct {
	name     string // of the file, for errors
	sections []txtar.File
	next     int // the index of the next section
}

// section returns the next section, which must have one of the names.
func (p *fileParser) section(names ...string) (txtar.File, error) {
	line, found := 1, "the end of the file"
	if p.next < len(p.sections) {
		s := p.sections[p.next]
		p.next++
		if slices.Contains(names, s.Name) {
			return s, nil
		}
		line, found = s.Line-1, s.Name // Line is that of the text, after the section's header
	} else if n := len(p.sections); n > 0 {
		line = p.sections[n-1].Line + strings.Count(p.sections[n-1].Text, "\n") - 1
	}
	return txtar.File{}, fmt.Errorf("%s:%d: expected section %s, got %s", p.name, line,
		strings.Join(names, " or "), found)
}

func (p *fileParser) parse() (*File, error) {
	f := &File{}
	meta, err := p.section("meta.json")
	if err == nil {
		err = f.Meta.read(p.name, meta)
	}
	if err != nil {
		return nil, err
	}
	schedule, err := p.section("schedule.txt")
	if err == nil {
		f.Schedule = schedule.Text
		f.Run, err = runs.ParseRun(p.name, schedule.Text, schedule.Line)
	}
	if err != nil {
		return nil, err
	}
	for _, to := range []struct {
		text  *string
		names []string
	}{
		{&f.Verdicts, []string{"verdicts.txt"}}, {&f.Ladder, []string{"ladder.txt"}},
		{&f.History, []string{"history.ndjson"}}, {&f.Trace, []string{"trace.ndjson", "trace.head.ndjson"}},
	} {
		s, err := p.section(to.names...)
		if err != nil {
			return nil, err
		}
		*to.text = s.Text
	}
	if p.next < len(p.sections) {
		s := p.sections[p.next]
		return nil, fmt.Errorf("%s:%d: unexpected section %s", p.name, s.Line-1, s.Name)
	}
	return f, nil
}

// read reads meta.json.
func (m *Meta) read(name string, s txtar.File) error {
	d := json.NewDecoder(strings.NewReader(s.Text))
	d.DisallowUnknownFields()
	if err := d.Decode(m); err != nil {
		line := s.Line + bytes.Count([]byte(s.Text[:min(int(d.InputOffset()), len(s.Text))]), []byte("\n"))
		return fmt.Errorf("%s:%d: meta.json: %w", name, line, err)
	}
	switch {
	case m.Format != Format:
		return fmt.Errorf("%s:%d: unknown format %q; a saved run has %q", name, s.Line, m.Format, Format)
	case m.Version < 1 || m.Version > Version:
		return fmt.Errorf("%s:%d: unsupported version %d; this program reads 1 to %d", name, s.Line, m.Version, Version)
	case m.TraceVersion < 1 || m.TraceVersion > trace.Version || m.HistoryVersion != linear.Version:
		return fmt.Errorf("%s:%d: unsupported trace version %d or history version %d; "+
			"this program reads 1 to %d, and %d",
			name, s.Line, m.TraceVersion, m.HistoryVersion, trace.Version, linear.Version)
	}
	if err := m.checkCanonical(name, s); err != nil {
		return err
	}
	if match := wrongStepInFailure.FindStringSubmatch(m.Failure); match != nil && m.WrongStep == (Step{}) {
		m.WrongStep.Event, _ = strconv.Atoi(match[1]) // The pattern admits only a number that fits.
		m.WrongStep.Action = match[2]
	}
	return nil
}

// wrongStepInFailure finds the wrong step in the text of a failure. Older files lack the key
// "wrong_step", and record the step only there.
var wrongStepInFailure = regexp.MustCompile(`^Refinement: event (\d{1,9}), (\w+)`)

// checkCanonical rejects keys that are repeated or differ in case, which encoding/json would accept
// silently. It compares the section with the text that m would be saved as.
func (m *Meta) checkCanonical(name string, s txtar.File) error {
	var written bytes.Buffer
	if err := json.Indent(&written, []byte(strings.TrimSpace(s.Text)), "", "  "); err != nil {
		return fmt.Errorf("%s:%d: meta.json: %w", name, s.Line, err)
	}
	if line, want, found := firstDifference(m.text(), written.String()); line > 0 {
		return fmt.Errorf("%s:%d: got %q, want %q", name, s.Line+line-1, truncate(found), truncate(want))
	}
	return nil
}
