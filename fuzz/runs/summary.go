package runs

import (
	"fmt"
	"slices"
	"strings"

	"multipaxos/checker/tracepage"
	"multipaxos/impl/sim"
	"multipaxos/internal/text/digits"
)

// This file describes an [Outcome] as text, as 'check run' and 'make demo' print it: first the
// statistics of the run, and then a line for the verdict of each check.

// Summary returns the statistics of the run as text.
func (o *Outcome) Summary() string {
	var b strings.Builder
	s := &o.Stats
	line := func(label, format string, args ...any) {
		fmt.Fprintf(&b, "  %-12s %s\n", label, fmt.Sprintf(format, args...))
	}
	fmt.Fprintf(&b, "%d nodes, %d clients, machine %s, seed %d, faults %v\n",
		o.Nodes, o.Clients, o.Machine, o.Seed, o.faultsText())
	line("operations", "%s called, %s answered, %d abandoned, %s retried", digits.Thousands(s.Calls),
		digits.Thousands(s.Answered), s.Abandoned, digits.Thousands(s.Retried))
	if s.Reads > 0 {
		line("reads", "%s served by quorum reads, bypassing the log", digits.Thousands(s.Reads))
	}
	line("log", "%s slots decided, %d of them no-ops; %d checkpoints, %d snapshots transferred",
		digits.Thousands(s.Slots), s.Noops, s.Checkpoints, s.Welcomes)
	line("leaders", "%d elections", s.Elections)
	line("messages",
		"%s sent between nodes: %s lost, %s blocked by partitions, %s to a node that was down, %s duplicated",
		digits.Thousands(s.Sent), digits.Thousands(s.Lost), digits.Thousands(s.Cut), digits.Thousands(s.Missed),
		digits.Thousands(s.Duplicated))
	line("faults", "%d crashes (%d within a step, %d with disk loss); %d partitions; %d long faults", s.Crashes,
		s.TornSteps, s.Wiped, s.Partitions, s.Lasting)
	waits := Waits{}
	waits.add(o.History)
	line("latency", "p50, p99 and maximum, in s: %v", waits)
	line("unavailable", "for at most %.1f s while a client's node could reach a majority", s.Silence.Seconds())
	recovery := fmt.Sprintf("; recovered %.1f s after the faults ended", s.Healing.Seconds())
	if s.Healing == 0 && !o.passed() { // the run has ended before that
		recovery = ""
	}
	line("time", "%s steps in %.1f s of virtual time%s", digits.Thousands(s.Steps), s.Virtual.Seconds(), recovery)
	return b.String()
}

// faultsText names the faults of the run. A run from acts has them among its acts, and not in
// Faults.
func (o *Outcome) faultsText() string {
	if o.IsRandom() {
		return o.Faults.String()
	}
	// The kinds before the crashes only trigger a pending event, and Campaign starts an election.
	isFault := func(a sim.Act) bool { return a.Kind >= sim.CrashBeforeWrites && a.Kind != sim.Campaign }
	// The statistics count the injected faults, whichever Scheduler has chosen them.
	injected := o.Stats.Crashes + o.Stats.Partitions + o.Stats.Lost + o.Stats.Duplicated
	if injected > 0 || o.Probe != nil || slices.ContainsFunc(o.Acts, isFault) {
		return "scheduled"
	}
	return o.Faults.String()
}

// Verdict returns the checkers' verdicts, one per line.
func (o *Outcome) Verdict() string {
	var b strings.Builder
	line := func(ok bool, name, text string) {
		mark := "ok    "
		if !ok {
			mark = "FAILED"
		}
		fmt.Fprintf(&b, "  %s  %-14s %s\n", mark, name, text)
	}
	b.WriteString("verdicts\n")
	if !o.passed() {
		if broken := o.CheckMachine(); broken != nil { // the other verdicts rely on the machine
			line(false, "state machine", broken.Error())
			return b.String()
		}
	}
	if step := o.WrongStep(); step != nil {
		line(false, "refinement", step.Error())
		withCode := *step
		withCode.Methods = tracepage.WrongStep(step).Code
		b.WriteString(withCode.Report("trace.ndjson"))
	} else if o.Violation() == nil {
		line(true, "refinement",
			fmt.Sprintf("the specification allows each of %s steps, and the state after it", digits.Thousands(o.Steps)))
	}
	for x := o.Violation(); x != nil; x = x.Next {
		line(false, x.Property, x.Detail)
		b.WriteString(x.Stack)
	}
	if o.Stuck != nil {
		b.WriteString(o.Stuck.String())
	}
	if o.WrongResponse() != nil {
		line(false, "linearizable", o.WrongResponse().Detail)
	}
	if o.Violation() != nil || o.WrongResponse() != nil {
		return b.String()
	}
	line(true, "agreement",
		fmt.Sprintf("no two nodes executed different proposals in any of %s slots", digits.Thousands(o.Slots)))
	line(true, "ballots",
		"no ballot was used twice or had two proposals for a slot; no promise or ballot decreased")
	line(true, "same state", fmt.Sprintf("%d nodes ended with equal state machines", o.Nodes))
	line(true, "liveness", fmt.Sprintf(
		"every call was answered, and every node had caught up, %.1f s after the faults ended", o.Healing.Seconds()))
	if o.Probed != nil && o.Probed.Majority != 0 {
		line(true, "progress", o.Probed.Summary())
	}
	line(o.Report.Passed(), "linearizable", o.Report.Reason)
	for _, j := range o.Report.Judgements { // without wall times, so that a run always has the same text
		fmt.Fprintf(&b, "          %-14s %s: %s operations, %v: %s\n", j.Judge, j.Scope,
			digits.Thousands(j.Operations), j.Verdict, j.Comment)
	}
	return strings.TrimRight(b.String(), "\n")
}
