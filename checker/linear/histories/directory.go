package histories

import (
	"cmp"
	"fmt"
	"slices"

	"multipaxos/checker/internal/inputs"
	"multipaxos/checker/internal/rescue"
)

// This file reads the histories that package inputs has found in a directory. Unless a tool has
// written them, several directories may hold separate runs, or the clients of one run. A client
// that is checked alone hides its stale reads, and runs that are mixed contradict each other.

// The values of Options.Layout.
const (
	layoutClients = "clients"
	layoutRuns    = "runs"
)

const chooseLayout = "pass --layout clients if all files are of one run, and otherwise --layout runs"

// A Run is one history in a directory.
type Run struct {
	Dir  string
	Read func() (*File, error)
}

// SortDir sorts the entries of a directory for [Runs].
func SortDir(dir string) (*inputs.Directory, error) { return inputs.Sort(dir, matchCopies) }

// Runs returns the histories in a sorted directory. If the directory is itself the only run, isOne
// is set, and that run's report accounts for the entries that are not read. Otherwise the caller
// must pass its result through [inputs.Directory.Verdict].
func Runs(d *inputs.Directory, o Options) (runs []Run, isOne bool, err error) {
	defer rescue.Caught(&err)
	o.validate()
	if o.Layout == layoutClients {
		d = d.AsClients()
	}
	if in, ok := d.Only(); ok {
		return []Run{{d.Path, func() (*File, error) { return readOnly(d, in, o) }}}, true, nil
	}

	// One whole history among the runs of a tool is taken for another run.
	isAmbiguous := func(in inputs.Input) bool {
		return o.Layout == "" && in.Layout.IsPlain() && slices.ContainsFunc(d.Inputs, func(other inputs.Input) bool {
			return other.Dir != in.Dir && (other.Layout.IsPlain() || in.Layout == inputs.Clients)
		})
	}
	switch {
	case len(d.Inputs) == 0:
		return nil, false, cmp.Or(d.Verdict(nil), errNoHistory(d.Path))
	case !slices.ContainsFunc(d.Inputs, func(in inputs.Input) bool { return !isAmbiguous(in) }):
		return nil, false, fmt.Errorf("%s: no verdict: several directories have operations, such as %s and %s; %s",
			d.Path, d.Inputs[0].Dir, d.Inputs[1].Dir, chooseLayout)
	}
	for _, in := range d.Inputs {
		runs = append(runs, Run{in.Dir, func() (*File, error) {
			if isAmbiguous(in) {
				return nil, fmt.Errorf("%s: the directory may hold clients of another run; %s", in.Dir, chooseLayout)
			}
			return readInput(d, in, o)
		}})
	}
	return runs, false, nil
}

// readDir reads a directory that holds one run.
func readDir(dir string, o Options) (*File, error) {
	runs, isOne, err := Runs(rescue.Must(SortDir(dir)), o)
	if err != nil {
		return nil, err
	}
	if !isOne {
		return nil, fmt.Errorf("%s: the directory is not one run: name a run, such as %s", dir, runs[len(runs)-1].Dir)
	}
	return runs[0].Read()
}

// readOnly reads the only input of a directory, and accounts for the directory's other entries.
func readOnly(d *inputs.Directory, in inputs.Input, o Options) (*File, error) {
	f, err := readInput(d, in, o)
	if err != nil {
		return nil, err
	}
	f.HasFixedLayout, f.directory = !in.Layout.IsPlain(), d
	f.History.Notes = append(f.History.Notes, d.Notes()...)
	return f, nil
}

func readInput(d *inputs.Directory, in inputs.Input, o Options) (f *File, err error) {
	defer rescue.Caught(&err)
	rescue.Check(d.Incomplete(in))
	switch {
	case in.Layout == inputs.Etcd:
		return readEtcd(in.Dir, in.Files, o), nil
	case in.Layout == inputs.Clients:
		return readFiles(in.Dir, in.Files, o)
	case in.Layout.IsOneFile() && len(in.Files) > 0:
		return Read(in.Files[0], o)
	case in.File("history.ndjson") != "":
		return Read(in.File("history.ndjson"), o)
	case in.Dir == d.Path:
		rescue.Check(d.Verdict(nil))
	}
	return nil, errNoHistory(in.Dir)
}

func errNoHistory(dir string) error {
	return fmt.Errorf("%s: directory has no client-*/operations.json, history.ndjson, history.edn "+
		"or other file with operations", dir)
}
