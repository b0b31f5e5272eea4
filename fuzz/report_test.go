package fuzz

import (
	"flag"
	"io/fs"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"multipaxos/fuzz/episode"
	"multipaxos/fuzz/runs"
	"multipaxos/fuzz/runs/faultyroles"
	"multipaxos/fuzz/shrink"
	"multipaxos/impl/paxos"
	"multipaxos/internal/testutil/testenv"
	"multipaxos/internal/text/shell"
)

// listTree lists everything below a directory, with the modification times of files.
func listTree(t *testing.T, root string) (list []string) {
	must(t, filepath.WalkDir(root, func(path string, entry fs.DirEntry, err error) error {
		must(t, err)
		info, err := entry.Info()
		if !entry.IsDir() {
			path += " " + info.ModTime().String()
		}
		list = append(list, strings.TrimPrefix(path, root))
		return err
	}))
	return list
}

// Failures are saved below histories/out. Nothing is written elsewhere: not beside the tests, among
// temporary files, or at home. A run that passes writes nothing.
func TestLongReportWritesOnlyBelowHistoriesOut(t *testing.T) {
	testenv.Need(t, testenv.CI)
	root := t.TempDir()
	must(t, os.WriteFile(filepath.Join(root, "go.mod"), nil, 0o644))
	for _, dir := range []string{"fuzz", "tmp", "home"} {
		must(t, os.Mkdir(filepath.Join(root, dir), 0o755))
	}
	t.Chdir(filepath.Join(root, "fuzz"))
	t.Setenv("TMPDIR", filepath.Join(root, "tmp"))
	t.Setenv("HOME", filepath.Join(root, "home"))
	before := listTree(t, root)
	checkRun(t, runs.AllActs.Schedule(faultyroles.RandomBytes(1, 400)))
	if after := listTree(t, root); !slices.Equal(before, after) {
		t.Fatalf("a passing run changed %v to %v", before, after)
	}

	small, err := shrink.FromBootstrap(runs.Run{Roles: faultyroles.Plants["forgetful"]},
		shrink.Options{Property: runs.Refinement})
	must(t, err)
	first, second := investigateQuickly(small.Outcome), investigateQuickly(small.Outcome)
	if first != second {
		t.Errorf("two reports differ:\n%s\n%s", first, second)
	}
	wantMatch(t, first, `(?s)^FAILED Refinement: .*\nthen Linearizability: client \d got the response`)
	files, err := filepath.Glob(filepath.Join(root, "histories", "out", "*"))
	must(t, err)
	if len(files) != 5 {
		t.Fatalf("saved %v, want five files", files)
	}
	wantText(t, first, "\nPorcupine page: "+files[0]+"\n")
	wantMatch(t, first, `\ncode: +\(\*Acceptor\)\.HandlePrepare \(impl/paxos/acceptor\.go:\d+\)\n`)
	wantText(t, first, "\ntrace page:     "+files[1]+"\n")
	wantText(t, first, " "+shell.Quote(files[2])+"\nreproduce it with\n  "+runs.CommandToReplay(files[3])+"\n")
	scenario := "\nscenario:       go run ./checker/cmd/check replay --out " +
		shell.Quote(strings.TrimSuffix(files[3], ".txtar")) + " " + shell.Quote(files[3]) + "\n"
	wantText(t, first, scenario)
	if strings.Contains(strings.Replace(first, scenario, "", 1), "cmd/check") {
		t.Errorf("the report needs the program check, which takes minutes to compile:\n%s", first)
	}
	elsewhere := slices.DeleteFunc(listTree(t, root), func(path string) bool {
		return strings.HasPrefix(path, "/histories")
	})
	if !slices.Equal(before, elsewhere) {
		t.Errorf("the report changed %v to %v", before, elsewhere)
	}

	small.Outcome.Roles = paxos.Constructors{}
	wantText(t, investigateQuickly(small.Outcome), "not saved: shrink: "+shrink.ErrPasses.Error())
}

func TestExplicitFlagsOverrideFuzzDefaults(t *testing.T) {
	flags := flag.NewFlagSet("test", flag.ContinueOnError)
	minimize, run := flags.String("test.fuzzminimizetime", "60s", ""), flags.String("test.run", "", "")
	must(t, flags.Parse([]string{"-test.fuzzminimizetime=60s"}))
	must(t, setDefaults(flags, fuzzDefaults))
	if *minimize != "60s" {
		t.Errorf("an explicit flag that equals Go's default became %q", *minimize)
	}
	if *run != "^$" {
		t.Errorf("-run is %q, want the package's default", *run)
	}
	for name := range fuzzDefaults {
		if flag.Lookup(name) == nil {
			t.Errorf("package testing has no flag %s", name)
		}
	}
}

// The first report needs no shrinking, and its command repeats the failing run.
func TestFirstReportSavesTheRun(t *testing.T) {
	root := t.TempDir()
	must(t, os.WriteFile(filepath.Join(root, "go.mod"), nil, 0o644))
	t.Chdir(root)
	o, err := episode.Walk{Seed: 1, Roles: faultyroles.Plants["forgetful"]}.AsRun().Do(nil)
	must(t, err)

	report := firstReport(o)
	wantMatch(t, report, `(?s)^found: +Refinement: .*\nreceived: +N\d->N\d \w+ [^\n]*bal=[^\n]*\ncode: +\(\*Acceptor\)`)
	files, err := filepath.Glob(filepath.Join(root, "histories", "out", "*"))
	if err != nil || len(files) != 1 {
		t.Fatalf("saved %v (error: %v), want one file", files, err)
	}
	wantText(t, report, runs.CommandToReplay(files[0])+"\n")

	s, err := runs.ReadRun(files[0])
	must(t, err)
	s.Roles = o.Roles
	again, err := s.Do(nil)
	must(t, err)
	wantText(t, again.Failure(), o.WrongStep().Error())
}

func wantMatch(t *testing.T, text, pattern string) {
	t.Helper()
	if !regexp.MustCompile(pattern).MatchString(text) {
		t.Errorf("%q does not match:\n%s", pattern, text)
	}
}
