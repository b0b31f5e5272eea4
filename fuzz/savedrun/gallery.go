package savedrun

import (
	"cmp"
	_ "embed"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"text/template"

	"multipaxos/checker/linear"
	"multipaxos/fuzz/runs"
	"multipaxos/internal/system/ospath"
	"multipaxos/internal/text/textfile"
)

// This file maintains a gallery: a directory of saved runs under version control, such as
// histories/, which has one run for each known bug.
//
// The HTML pages of a run are large, and can be generated from it. So a gallery keeps only a few:
// the Porcupine page, which draws the clients' calls, of each run with a wrong response
// (File.Harm), and one trace page, which shows the nodes' steps, as an example. They lie in a
// subdirectory, whose .gitignore lists them. The gallery's README.md has a table of all runs.

// pagesDir is the subdirectory of a gallery that has the pages and links of its runs.
const pagesDir = "pages"

// ReadGallery reads the saved runs of a directory, sorted by name.
func ReadGallery(dir string) (files []*File, names []string, err error) {
	paths, err := ospath.Glob(dir, "*.txtar") // sorted
	if err != nil {
		return nil, nil, err
	}
	for _, path := range paths {
		f, err := Read(path)
		if err != nil {
			return nil, nil, err
		}
		files = append(files, f)
		names = append(names, strings.TrimSuffix(filepath.Base(path), ".txtar"))
	}
	return files, names, nil
}

// showcase is the only run of the gallery whose trace page is under version control. S1 is the ID
// of its bug.
const showcase = "S1"

// galleryPages returns the names of the pages that the gallery keeps for a run. The others are
// generated on demand.
func (f *File) galleryPages(name string) []string {
	trace, history := Pages(name + ".txtar")
	switch {
	case name == showcase:
		return []string{history, trace, runs.LinkFile(trace)}
	case f.Harm != "":
		return []string{history, runs.LinkFile(trace)}
	}
	return nil
}

// PlacePage returns where to write the named page of a run that lies in dir. That is beside the run,
// unless dir is a gallery. There it is among the gallery's pages, or in the subdirectory out if it
// would replace a page that is under version control.
func PlacePage(dir, page string) string {
	switch inGallery := filepath.Join(dir, pagesDir, page); {
	case readIgnore(filepath.Dir(inGallery)) == "":
		return filepath.Join(dir, page)
	case isKeptByGallery(inGallery):
		return filepath.Join(dir, "out", page)
	default:
		return inGallery
	}
}

// isKeptByGallery reports whether a gallery has the page or link at path under version control. Only
// SaveToGallery may replace such a file.
func isKeptByGallery(path string) bool {
	_, err := os.Stat(path)
	return err == nil && slices.Contains(strings.Fields(readIgnore(filepath.Dir(path))), "!/"+filepath.Base(path))
}

const ignoreHeader = "# Written by 'check dev gallery'."

// readIgnore returns the .gitignore that WriteIndex has written to dir, or "".
func readIgnore(dir string) string {
	ignore, err := textfile.Read(filepath.Join(dir, ".gitignore"))
	if err != nil || !strings.HasPrefix(ignore, ignoreHeader) {
		return ""
	}
	return ignore
}

// SaveToGallery is like Save, but writes only the pages that a gallery keeps. If the gallery
// already has the run with the same events, the file keeps its version of the trace format. A new
// version thus rewrites only the runs whose events have changed.
func (f *File) SaveToGallery(dir, name string) (path string, err error) {
	saved, err := Read(filepath.Join(dir, name+".txtar"))
	if err == nil && f.recording != nil && !(Replayed{Saved: saved, Rerun: f}).RolesChanged() {
		f = f.withTraceVersion(saved.TraceVersion)
	}
	trace, history := Pages(filepath.Join(dir, pagesDir, name+".txtar"))
	if path, err = f.save(dir, name, trace); err != nil || name == showcase {
		return path, err
	}
	if f.Harm == "" {
		return path, errors.Join(os.Remove(trace), os.Remove(history), os.RemoveAll(runs.LinkFile(trace)))
	}
	// Draw the Porcupine page again, without a link to the trace page that is removed.
	v, err := f.verdict(path)
	if err != nil {
		return path, err
	}
	return path, errors.Join(os.Remove(trace), f.drawHistory(v, path, "", history))
}

// WriteIndex writes the README.md of a gallery, and a .gitignore for what is generated on demand.
func WriteIndex(dir string) error {
	files, names, err := ReadGallery(dir)
	if err != nil {
		return err
	}
	ignore := ignoreHeader + " Other pages are generated on demand.\n/*.verdict.json\n/*.html\n/*.link\n"
	for i, f := range files {
		for _, page := range f.galleryPages(names[i]) {
			ignore += "!/" + page + "\n"
		}
	}
	readme, err := galleryReadme(dir)
	if err != nil {
		return err
	}
	return errors.Join(
		os.MkdirAll(filepath.Join(dir, pagesDir), 0o755),
		textfile.Write(filepath.Join(dir, pagesDir, ".gitignore"), ignore),
		textfile.Write(filepath.Join(dir, "README.md"), readme),
	)
}

//go:embed gallery.md.tmpl
var readmeTemplate string

// A row describes a run in the README.
type row struct {
	*File
	Name          string
	WrongStep     string // the action of the first step that the specification forbids, if any
	Violated      string // the property that failed, apart from a wrong step or response
	Contradiction string // the operations that cannot be linearized
	Pages         []string
}

// galleryReadme returns the page that lists the saved runs of a directory.
func galleryReadme(dir string) (string, error) {
	files, names, err := ReadGallery(dir)
	if err != nil {
		return "", err
	}
	var tables struct{ Anomalies, Others []row }
	for i, f := range files {
		r := f.row(names[i])
		if f.Harm == "" {
			tables.Others = append(tables.Others, r)
			continue
		}
		if r.Contradiction, err = f.contradiction(names[i]); err != nil {
			return "", err
		}
		tables.Anomalies = append(tables.Anomalies, r)
	}
	cell := func(text string) string { return cmp.Or(strings.ReplaceAll(text, "|", "/"), "–") }
	var b strings.Builder
	t, err := template.New("README.md").Funcs(template.FuncMap{"cell": cell}).Parse(readmeTemplate)
	if err == nil {
		err = t.Execute(&b, tables)
	}
	return b.String(), err
}

func (f *File) row(name string) row {
	r := row{File: f, Name: name, Pages: f.galleryPages(name)}
	for _, property := range f.Properties() {
		switch {
		case property == runs.Refinement:
			r.WrongStep = f.WrongStep.Action
		case property != runs.Linearizability || f.Harm == "":
			r.Violated = property
		}
	}
	return r
}

// contradiction lists the operations of the saved history that cannot be linearized.
func (f *File) contradiction(name string) (string, error) {
	h, err := linear.Read(strings.NewReader(f.History), name+".txtar/history.ndjson")
	if err != nil {
		return "", err
	}
	report, err := runs.CheckResponses(h, linear.Options{})
	if err != nil || report.Smallest == nil {
		return "", err
	}
	var operations []string
	for _, o := range report.Smallest.Operations {
		input, response := describeOperation(o)
		operations = append(operations, fmt.Sprintf("`%s` → %s", input, response))
	}
	return strings.Join(operations, "<br>"), nil
}
