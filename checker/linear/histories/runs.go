package histories

import (
	"fmt"
	"path/filepath"
	"slices"
	"strings"

	"multipaxos/checker/internal/historyformat"
	"multipaxos/checker/internal/rescue"
	"multipaxos/checker/linear"
	"multipaxos/internal/system/listing"
	"multipaxos/internal/system/ospath"
)

// This file checks a tree of directories that each hold a history, and detects when they may
// instead be the clients of a single run.

// Runs lists the directories under dir that hold a history of another system, as in a Jepsen store.
// They may also be the clients of one run: [JudgeRuns] tells whether that matters. A hidden
// directory is listed if it has a history such as history.edn, but is never read as a client of a
// run. A run is listed even if its history is empty, missing or unreadable, so that it keeps the
// others from passing.
func Runs(dir string) (runs []string, err error) {
	defer rescue.Caught(&err)
	err = listing.Walk(dir, func(d *listing.Dir) error {
		file := historyIn(d.Path)
		lostHistory := file == "" && d.Path != ospath.Join(dir) && (d.Has(historyNames...) || d.Has(jepsenFiles...))
		if lostHistory || file != "" && !strings.HasSuffix(file, ".ndjson") || len(etcdFiles(d.Path)) > 0 {
			runs = append(runs, d.Path)
			d.Dirs = nil // Jepsen's subdirectories repeat the history key by key.
		}
		return nil
	})
	return runs, err
}

// A RunResult is the report on one directory of [Runs], or the reason why there is none.
type RunResult struct {
	Dir    string
	Report *linear.Report
	Err    error
}

// JudgeRuns checks each of the [Runs] under dir, and passes the results to report. It reports no
// verdict, and returns an error, if they may be the clients of one run and the verdict depends on
// that.
//
// The function judge must call [Read] and [File.Judge]. It can limit their time, or show progress.
func JudgeRuns(dir string, o Options, judge func(dir string, o Options) (*File, *linear.Report, error),
	report func(RunResult)) (err error) {
	defer rescue.Caught(&err)
	o.validate()
	runs := rescue.Must(Runs(dir))
	mayBeClients := o.Layout == "" && slices.ContainsFunc(runs, func(run string) bool {
		return !definesLayout(run) && len(filesIn(run)) > 0
	})
	runs = append(runs, otherRuns(dir, runs)...)
	mayBeClients = mayBeClients && len(runs) > 1

	for _, path := range rescue.Must(listing.LostBeside(dir, runs)) {
		report(RunResult{Dir: path, Err: listing.UnreadError(path)})
	}

	var results []RunResult
	survey := runSurvey{verdict: linear.Linearizable, clients: map[string]bool{}}
	for _, run := range runs {
		options := o
		if run == ospath.Join(dir) { // The directories below it are checked here.
			options.Layout = layoutRuns
		}
		f, r, err := judge(run, options)
		if !mayBeClients {
			report(RunResult{run, r, err})
			continue
		}
		results = append(results, RunResult{run, r, err})
		survey.add(run, f, r)
	}

	if mayBeClients && survey.dependsOnLayout(dir, o, judge) {
		return fmt.Errorf("%s: no verdict: its directories may be the clients of one run, and the verdict may "+
			"depend on that; %s", dir, chooseLayout)
	}
	for _, result := range results {
		if result.Err == nil && result.Report.Verdict != linear.Unknown {
			result.Report.Assumptions = append(result.Report.Assumptions,
				"the directory is a run of its own (--layout clients says otherwise)")
		}
		report(result)
	}
	return nil
}

// otherRuns returns the directories with operations that Runs misses, because of their files'
// names.
func otherRuns(dir string, runs []string) (others []string) {
	isRun := map[string]bool{}
	for _, run := range runs {
		isRun[run] = true
	}
	for _, file := range filesBelow(dir) {
		parent := filepath.Dir(file)
		within := parent
		for !isRun[within] && within != filepath.Dir(within) {
			within = filepath.Dir(within)
		}
		if !isRun[within] {
			others = append(others, parent)
		}
	}
	return slices.Compact(others)
}

// A runSurvey sums up directories that were checked one by one.
type runSurvey struct {
	verdict linear.Verdict
	clients map[string]bool

	numbered      int  // the directories whose clients are known
	repeats       bool // two of them give a client the same name or number
	hasLoneClient bool // one of them has only one client
	hasUnreadable bool // a directory with times could not be read
}

// add takes the result of a directory. The report is nil if it could not be read.
func (s *runSurvey) add(dir string, f *File, report *linear.Report) {
	verdict := linear.Unknown
	if report != nil {
		verdict = report.Verdict
	}
	if verdict == linear.Violation || s.verdict == linear.Linearizable {
		s.verdict = verdict
	}

	switch {
	case report == nil:
		timed, _, err := historyformat.OperationFiles(dir)
		s.hasUnreadable = s.hasUnreadable || len(timed) > 0 || err != nil
	case len(f.clients) > 0:
		s.numbered++
		s.hasLoneClient = s.hasLoneClient || len(f.clients) == 1
		for client := range f.clients {
			s.repeats = s.repeats || s.clients[client]
			s.clients[client] = true
		}
	}
}

// dependsOnLayout reports whether the directories may be one run that has another verdict.
func (s *runSurvey) dependsOnLayout(dir string, o Options,
	judge func(string, Options) (*File, *linear.Report, error)) bool {
	// Each run numbers its clients anew. But a client that records on its own may call itself 0 too.
	showsRuns := s.repeats && !s.hasLoneClient
	if showsRuns && s.verdict != linear.Violation {
		return false
	}

	o.Layout, o.Order, o.Partial = layoutClients, "time", true
	if _, err := readTree(dir, o); err != nil { // The files differ in format or model, or lack times.
		hasDistinctClients := !s.repeats && s.numbered > 1
		return s.verdict != linear.Unknown && !showsRuns && (hasDistinctClients || s.hasUnreadable)
	}
	_, merged, err := judge(dir, o)
	return err != nil || merged.Verdict != s.verdict
}
