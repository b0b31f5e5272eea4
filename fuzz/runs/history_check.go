package runs

import (
	"fmt"
	"slices"

	"multipaxos/checker/linear"
	"multipaxos/impl/sim"
)

// This file checks the history at the end of a run. The check is fast because it follows the order
// of the decided slots. But another design may answer correctly in another order, so a failure is
// one of Linearizability only once a second check, of the calls and responses alone, has confirmed
// it. Otherwise the run has only broken the rule SlotOrder. A run may drop that rule: it then lists
// the breach in o.Rules, and does not fail.

// checkHistory checks linearizability, even if the run ended in a violation.
func (o *Outcome) checkHistory(options linear.Options) error {
	if o.WrongResponse() != nil {
		return o.explainWrongResponse(options)
	}
	err := o.makeReport(options)
	o.addFailure(KindWrongHistory, o.historyFailure())
	return err
}

// historyFailure returns the failure that o.Report adds to the earlier ones, or nil.
func (o *Outcome) historyFailure() *sim.Violation {
	switch r := o.Report; {
	case o.Violation() != nil: // a wrong history is then only a consequence
		return nil
	case o.historyProperty() == "":
		return nil
	case o.WrongStep() != nil && r.Verdict == linear.Unknown: // the wrong step already fails the run
		return nil
	case r.Disagreement != "":
		return &sim.Violation{Property: Linearizability, Detail: "the checkers disagree: " + r.Disagreement}
	default:
		return &sim.Violation{Property: o.historyProperty(), Detail: fmt.Sprintf("%v: %s", r.Verdict, r.Reason)}
	}
}

// makeReport sets o.Report, and notes the dropped rules that the history breaks.
func (o *Outcome) makeReport(options linear.Options) (err error) {
	o.Report, err = linear.Check(o.History, options)
	switch r := o.Report; {
	case err != nil && o.Violation() != nil: // the violation may have made the history invalid
		return nil
	case err != nil && len(o.Rules) > 0: // a broken rule can leave slots that contradict each other
		o.Report, err = CheckResponses(o.History, options)
	case err == nil && r.Verdict == linear.Violation && r.Disagreement == "":
		err = o.confirmViolation(options)
	}
	if err == nil && o.Report.Verdict == linear.Unknown {
		o.Unjudged = true
		if !o.onlySlotsFail && o.Drops(HistoryJudged) {
			o.Rules = append(o.Rules, sim.Violation{Property: HistoryJudged, Detail: o.Report.Reason})
		}
	}
	return err
}

// confirmViolation decides whether the violation in o.Report is one of Linearizability, or only one
// of SlotOrder. In the second case it sets o.onlySlotsFail.
func (o *Outcome) confirmViolation(options linear.Options) error {
	bySlots := o.Report
	// The report has a judgement from each checker. One may already have ordered all operations.
	hasOrder := slices.ContainsFunc(bySlots.Judgements, func(j linear.Judgement) bool {
		return j.Operations == bySlots.Operations && j.IsWhole && j.Verdict == linear.Linearizable
	})
	if hasOrder && !o.Drops(SlotOrder) {
		o.onlySlotsFail = true
		return nil
	}

	// A counterexample is needed only if the new report replaces the one by slots.
	options.VerdictOnly = options.VerdictOnly || !o.Drops(SlotOrder)
	byResponses, err := CheckResponses(o.History, options)
	if err != nil {
		return err
	}
	o.onlySlotsFail = byResponses.Verdict != linear.Violation
	o.Unjudged = byResponses.Verdict == linear.Unknown
	if !o.Drops(SlotOrder) {
		return nil // the report by slots says more
	}
	o.Report = byResponses
	if o.onlySlotsFail {
		detail := bySlots.Reason
		if bad := bySlots.Counterexample; bad != nil {
			detail += fmt.Sprintf(" (slot %d)", bad.Slot)
		}
		o.Rules = append(o.Rules, sim.Violation{Property: SlotOrder, Detail: detail})
	}
	return nil
}

// historyProperty returns the property that o.Report shows to be violated. It returns "" if there
// is none, or only a dropped rule.
func (o *Outcome) historyProperty() string {
	switch r := o.Report; {
	case r == nil || r.Passed():
		return ""
	case o.onlySlotsFail && o.Drops(SlotOrder):
		return ""
	case r.Verdict == linear.Unknown && o.Drops(HistoryJudged):
		return ""
	case r.Verdict == linear.Unknown:
		return HistoryJudged
	case o.onlySlotsFail:
		return SlotOrder
	}
	return Linearizability
}

// CheckSkippedHistory checks the history of a run that had SkipLinearizability. Unlike
// the usual check, it accepts a run without responses, and costs little if the order of the slots
// explains the responses, which linear.Certificate tests.
func (o *Outcome) CheckSkippedHistory() error {
	if o.Answered == 0 || !o.passed() {
		return nil
	}
	options := o.linearOptions()
	if verdict, _ := linear.Certificate(o.History, options); verdict == linear.Linearizable {
		return nil
	}
	return o.checkHistory(options)
}
