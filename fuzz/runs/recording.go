package runs

import (
	"cmp"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"regexp"
	"strings"

	"multipaxos/checker/linear"
	"multipaxos/checker/refine"
	"multipaxos/checker/tracepage"
	"multipaxos/impl/sim"
	"multipaxos/impl/trace"
	"multipaxos/internal/text/abbrev"
	"multipaxos/internal/text/textfile"
)

// A scenario is a handwritten script of deliveries and faults, and has its own driver instead of
// the simulator. This file gives such a run the same checks and the same files as a simulated one.
// It starts from what the driver has recorded: the clients' history, and usually a trace.

// A Recording is a finished run that the simulator has not made, such as that of a scenario.
type Recording struct {
	Trace     string // Trace is empty if the specification has no counterpart of the run.
	History   *linear.History
	Violation *sim.Violation // Violation has the failures that are already known, if any.
	Command   string         // Command repeats the run.
	Bug       string         // Bug has the ID and title of the mutant that the run was made with, if any.

	WhyNoVerdict string // WhyNoVerdict, if set, says why the history can neither pass nor fail.
}

// Save checks the run, and writes the files of [Run.Save] to dir. Without a trace, these are only
// the history, its page and the summary. The failure lists what is violated, from cause to effect,
// and is empty if nothing is.
func (r Recording) Save(dir string) (failure string, f Files, err error) {
	f, unlock, err := reserve(dir)
	if err != nil {
		return "", f, err
	}
	defer unlock()
	for _, leftover := range []string{f.Trace, f.Page, f.Verdict, f.Ladder} {
		if err := os.Remove(leftover); err != nil && !errors.Is(err, fs.ErrNotExist) {
			return "", f, err
		}
	}

	saved := *r.History // Reports cite the lines of the file that is written here.
	saved.Name = f.History
	saved.Lines = nil
	r.History = &saved

	// KeepGoing says that the run went on after a violation, as a scenario does.
	o := &Outcome{RepeatCommand: r.Command, KeepGoing: true, History: r.History, bug: r.Bug}
	o.Report = &linear.Report{Verdict: linear.Unknown, Reason: "no client has made a call"}
	if len(r.History.Events) > 0 {
		if o.Report, err = linear.Check(r.History, linear.Options{}); err != nil {
			return "", f, err
		}
	}
	if r.WhyNoVerdict != "" {
		o.Report.Verdict = linear.Unknown
		o.Report.Reason = "no verdict: " + r.WhyNoVerdict
	} else if o.Report.Verdict == linear.Violation {
		// If the responses alone are wrong, that says more than a conflict between their slots.
		byResponses, err := CheckResponses(r.History, linear.Options{})
		if err == nil && byResponses.Verdict == linear.Violation {
			o.Report = byResponses
		}
	}
	var v tracepage.Verdict
	if r.Trace == "" {
		o.addFailure(KindViolation, r.Violation)
		v, err = o.saveHistory(f)
	} else {
		v, err = o.saveWithTrace(f, r)
	}
	if err != nil {
		return "", f, err
	}
	failure = describeFindings(v.Findings)
	summary := cmp.Or(failure, "no check has failed\n") + fmt.Sprintf("history: %s\n\n%s\n", o.Report.Reason, r.Command)
	return failure, f, textfile.Write(f.Summary, summary)
}

// A SavedResult is what [Recording.Save] has found. It is read back from the run's summary file.
// For a run without a trace, that file is the only record of a failure that clients did not see,
// such as replicas that diverge.
type SavedResult struct {
	Failure      string // Failure is the first finding, or empty.
	WhyNoVerdict string // WhyNoVerdict and Command are those of the Recording.
	Command      string
}

// savedSummary matches the summary of a Recording, and its groups are the fields of a SavedResult.
var savedSummary = regexp.MustCompile(
	`^(?:no check has failed|FAILED (.+))\n(?:.*\n)*history: (?:no verdict: (.+)|.*)\n\n(.*)\n$`)

// ReadSavedResult reads the summary that [Recording.Save] has written to path.
func ReadSavedResult(path string) (SavedResult, error) {
	text, err := textfile.Read(path)
	if err != nil {
		return SavedResult{}, err
	}
	m := savedSummary.FindStringSubmatch(textfile.Plain(text))
	if m == nil {
		return SavedResult{}, fmt.Errorf("%s is not the summary of a scenario's run", path)
	}
	return SavedResult{Failure: m[1], WhyNoVerdict: m[2], Command: m[3]}, nil
}

// saveWithTrace validates the recording's trace, lists the failures, and writes all files but the
// summary.
func (o *Outcome) saveWithTrace(f Files, r Recording) (tracepage.Verdict, error) {
	if err := textfile.Write(f.Trace, r.Trace); err != nil {
		return tracepage.Verdict{}, err
	}
	result, err := refine.File(f.Trace)
	if err != nil {
		return tracepage.Verdict{}, err
	}
	o.Virtual = result.Summary.Time

	if result.Verdict != nil {
		o.Failures = append(o.Failures, StepFailure(result.Verdict))
	}
	o.addFailure(KindViolation, r.Violation)
	if x := result.Violation; x != nil && o.passed() {
		o.addFailure(KindViolation, &sim.Violation{Property: "Trace", Detail: x.Error(), Event: x.Event})
	}
	o.addFailure(KindWrongHistory, o.historyFailure())
	return o.save(f)
}

// saveHistory writes the history and its page, for a recording without a trace.
func (o *Outcome) saveHistory(f Files) (tracepage.Verdict, error) {
	v := tracepage.Verdict{Command: o.Command()}
	for x := o.Violation(); x != nil; x = x.Next {
		v.Findings = append(v.Findings, tracepage.Finding{Property: x.Property, Text: x.Detail})
	}
	if o.Report.Verdict == linear.Violation {
		v.Findings = append(v.Findings, tracepage.Finding{Property: Linearizability, Text: o.Report.Reason})
	}
	// The story is the text around Porcupine's drawing of the history.
	story := v.Story("")
	story.Page = "" // there is no trace page
	story.Cause = strings.ReplaceAll(story.Cause, ", event 0", "")
	if o.bug != "" {
		story.Cause = strings.TrimSpace("Injected bug " + o.bug + ".\n" + story.Cause)
	}
	if events := o.History.Events; o.Violation() != nil && len(events) > 0 {
		story.At = events[len(events)-1].Time // the violation has no time, so the page shows the end
	}
	return v, errors.Join(linear.WriteFile(f.History, o.History), linear.Draw(o.History, o.Report, story, f.HTML))
}

// describeFindings returns the text of each finding, and then the functions that may be at fault.
func describeFindings(findings []tracepage.Finding) (text string) {
	word, code := "FAILED", ""
	for _, f := range findings {
		line, rest, _ := strings.Cut(abbrev.Tokens(f.Text), "\n")
		if f.Property == Refinement && f.Field != "" {
			line += ": " + f.Field
		}
		if f.Expected != "" {
			line += abbrev.Tokens(fmt.Sprintf(": want %s, found %s", f.Expected, f.Found))
		}
		if f.Event != 0 {
			line += fmt.Sprintf(" (event %d)", f.Event)
		}
		if rest = strings.TrimRight(rest, "\n"); rest != "" {
			line += "\n" + rest
		}
		text += fmt.Sprintf("%s %s: %s\n", word, f.Property, line)
		word = "then"
		if len(f.Code) > 0 {
			code = "code:           " + strings.Join(f.Code, "\n                ") + "\n"
		}
	}
	return text + code
}

// Check validates the trace, and checks the responses against their slots. It describes the first
// failure in a line, and returns "" if there is none. Unlike [Recording.Save], it writes no file.
//
// Check does not search for an order of the calls, which is exponential in the number of open ones.
// If there is no such order, the driver of the scenario must say so in r.Violation.
func (r Recording) Check() (failure string, err error) {
	findings, err := r.findings()
	failure, _, _ = strings.Cut(describeFindings(findings), "\n")
	return failure, err
}

// findings returns the finding of the first check that fails, or none.
func (r Recording) findings() ([]tracepage.Finding, error) {
	if x := r.Violation; x != nil {
		return []tracepage.Finding{{Property: x.Property, Text: x.Detail, Event: x.Event}}, nil
	}
	if r.Trace != "" {
		events, err := trace.Read(strings.NewReader(r.Trace), "trace.ndjson")
		if err != nil {
			return nil, err
		}
		switch result, err := refine.Events(events, "trace.ndjson"); {
		case err != nil:
			return nil, err
		case result.Verdict != nil: // a step that the specification forbids
			return []tracepage.Finding{tracepage.WrongStep(result.Verdict)}, nil
		case result.Violation != nil:
			return []tracepage.Finding{{Property: "Trace", Text: result.Violation.Error()}}, nil
		}
	}
	if r.WhyNoVerdict != "" || len(r.History.Events) == 0 {
		return nil, nil
	}
	if err := linear.Validate(r.History); err != nil {
		return nil, err
	}
	// Certificate replays the operations in the order of their slots.
	if verdict, bad := linear.Certificate(r.History, linear.Options{}); verdict == linear.Violation {
		text := fmt.Sprintf("the responses break the rule %s in slot %d", bad.Rule, bad.Slot)
		return []tracepage.Finding{{Property: Linearizability, Text: text}}, nil
	}
	return nil, nil
}
