package tlc

import (
	"cmp"
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"strings"

	"multipaxos/checker/tlc/property"
)

// This file reduces a report of TLC or its parser about bad input to one line with a position.

// An InputError is a mistake in a module, a configuration or models.json.
type InputError struct {
	File   string
	Line   int // Line is 0 if unknown.
	Column int // Column is 0 if unknown.
	Msg    string
	Parse  bool // Parse is set if SANY, TLC's parser, rejected the module.
}

func (e *InputError) Error() string {
	switch {
	case e.Line == 0:
		return fmt.Sprintf("%s: %s", e.File, e.Msg)
	case e.Column == 0:
		return fmt.Sprintf("%s:%d: %s", e.File, e.Line, e.Msg)
	default:
		return fmt.Sprintf("%s:%d:%d: %s", e.File, e.Line, e.Column, e.Msg)
	}
}

// sanyLog is the output of SANY, TLC's parser, outside message frames.
type sanyLog struct {
	files map[string]string // files maps module names to paths.
	last  string            // last is the module that was parsed last.
	lines []string          // lines holds the output from the first error on.
}

var sanyErrors = regexp.MustCompile(
	`^(\*\*\*Parse Error\*\*\*|Semantic errors:|Fatal errors|Lexical error|\*\*\* )|Cannot find source file`)

func (l *sanyLog) add(line string) {
	if path, ok := strings.CutPrefix(line, "Parsing file "); ok {
		if l.files == nil {
			l.files = map[string]string{}
		}
		l.last = strings.TrimSuffix(filepath.Base(path), ".tla")
		l.files[l.last] = path
	}
	if len(l.lines) > 0 || sanyErrors.MatchString(line) {
		l.lines = append(l.lines, strings.TrimSpace(line))
	}
}

var positionRegexp = regexp.MustCompile(`(?i)line (\d+), col(?:umn)? (\d+)(?:.*(?:of module|in) (\w+))?`)

// position reads the first "line 5, col 14 ... of module M" of s.
func position(s string) (line, column int, module string) {
	m := positionRegexp.FindStringSubmatch(s)
	if m == nil {
		return 0, 0, ""
	}
	return int(number(m[1])), int(number(m[2])), m[3]
}

// lastPosition returns the innermost of TLC's numbered expression positions.
func lastPosition(text string) string {
	last := ""
	for line := range strings.Lines(text) {
		if strings.Contains(line, "Line ") {
			last = oneLine(line)
		}
	}
	return last
}

// stackTop returns the line for the innermost expression whose fingerprint TLC could not compute.
func stackTop(text string) string {
	for line := range strings.Lines(text) {
		if strings.HasPrefix(line, "0) ") {
			return line
		}
	}
	return ""
}

// inputError condenses TLC's multi-line report about bad input to one line.
func (p *parser) inputError() error {
	text := oneLine(p.problem.text)
	switch {
	case p.problem.code == codeParseFailed:
		return p.sanyError()
	case strings.Contains(text, "Module-Table lookup failure") && p.sany.last != "":
		// SANY has crashed on its last file, and TLC blames the root module.
		return &InputError{File: p.path(p.sany.last), Line: 1, Parse: true,
			Msg: "TLC finds no module here: save the file as UTF-8, with the line ---- MODULE " + p.sany.last + " ----"}
	case isConfig(p.problem.code):
		line := 0
		if _, after, ok := strings.Cut(text, "at line "); ok {
			line = int(firstNumber(after))
			_, text, _ = strings.Cut(text, "It was ")
		}
		return &InputError{File: p.cfg, Line: line, Msg: text}
	case strings.HasPrefix(text, "Evaluating invariant "+property.Prefix):
		// TLC finds the location by repeating the step without the invariants, so it is another
		// error's.
		p.problem.location = ""
	case p.problem.code == codeException:
		if _, exception, ok := strings.Cut(text, "The exception was "); ok {
			text = exception
		}
	case strings.Contains(text, "configuration file"), strings.Contains(text, "config file"):
		return &InputError{File: p.cfg, Msg: text}
	}
	line, column, module := position(cmp.Or(p.problem.location, text))
	return &InputError{File: p.path(module), Line: line, Column: column, Msg: elideMiddle(text)}
}

// elideMiddle shortens a long message: TLC may print a whole function between the action and the
// error.
func elideMiddle(text string) string {
	const most = 300
	if len(text) <= 2*most {
		return text
	}
	return strings.ToValidUTF8(text[:most]+" … "+text[len(text)-most:], "")
}

// path returns the file of a module, or the model's own file if the module is unknown. For a file
// in the model's directory it keeps the user's spelling, not SANY's absolute path.
func (p *parser) path(module string) string {
	beside := filepath.Join(filepath.Dir(p.module), module+".tla")
	if _, err := os.Stat(beside); err == nil {
		return beside
	}
	if path, ok := p.sany.files[module]; ok {
		if dir, err := os.Readlink(filepath.Dir(path)); err == nil && strings.ContainsRune(dir, os.PathListSeparator) {
			return filepath.Join(dir, filepath.Base(path)) // The link of tlamodule.LinkLibrary is temporary.
		}
		return path
	}
	return p.module
}

// undeclared matches SANY's error for an INSTANCE of a module that declares a new name.
var undeclared = regexp.MustCompile(`^Substitution missing for symbol (\w+)`)

// isGenerated reports whether a module is one by which TLC reads a user's properties.
func (p *parser) isGenerated(module string) bool {
	text, _ := os.ReadFile(p.path(module))
	return strings.Contains(string(text), property.Prefix+" == INSTANCE")
}

// importer finds the module that names a missing one.
var importer = regexp.MustCompile(`imported in module (\w+)`)

// sanyError returns the first line of SANY's report with an error, and its position.
func (p *parser) sanyError() error {
	e := &InputError{File: p.path(p.sany.last), Msg: "does not parse", Parse: true}
	for i, line := range p.sany.lines {
		l, c, module := position(line)
		switch {
		// A semantic error is a position, a blank line and the message.
		case l > 0 && module != "" && strings.HasPrefix(strings.ToLower(line), "line "):
			e.File, e.Line, e.Column = p.path(module), l, c
			e.Msg = firstNonEmpty(p.sany.lines[i+1:])
			if m := undeclared.FindStringSubmatch(e.Msg); m != nil && p.isGenerated(module) {
				e.Line, e.Column, module = position(e.Msg)
				e.File, e.Msg = p.path(module),
					"nothing gives "+m[1]+" a value: a module of properties cannot declare "+
						"a new constant or variable; define it instead, as in "+m[1]+" == 3"
			}
			return e
		case l > 0: // A syntax error has the message and the position on one line.
			e.Line, e.Column, e.Msg = l, c, line
			return e
		case strings.Contains(line, "Cannot find source file"):
			if m := importer.FindStringSubmatch(line); m != nil { // SANY may have parsed another module since.
				e.File = p.path(m[1])
			}
			e.Msg = line
			return e
		}
	}
	return e
}

func firstNonEmpty(lines []string) string {
	for _, line := range lines {
		if line != "" {
			return line
		}
	}
	return "rejected by SANY"
}
