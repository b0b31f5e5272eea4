package main

import (
	"errors"
	"fmt"
	"strings"

	"multipaxos/internal/evidence"
	"multipaxos/internal/text/digits"
)

// This file writes the sentences that end make check, such as "Proved: ..." and "Simulated: ...".
// make check runs a list of scripts, called parts. A part reports its figures, such as the number
// of states that it has checked, through package evidence. A sentence is built from those figures,
// so it never claims more than this run has done.

// A claim says in plain words what some parts establish by passing. A part that has a claim, and
// does not report the figures for it, fails.
type claim struct {
	label string // as in "Proved" and "Not proved"

	// describe returns a few words for the line of a part, and a sentence for the summary. They are
	// empty if a figure is missing.
	describe func(evidence.Figures) (brief, sentence string)
}

var (
	proved       = &claim{"proved", describeProof}
	modelChecked = &claim{"model-checked", describeModels}
	simulated    = &claim{"simulated", describeSimulation}
	probed       = &claim{"probed", describeProgress}
	runForReal   = &claim{"run for real", describeCluster}

	claims = []*claim{proved, modelChecked, simulated, probed, runForReal}
)

func describeProof(f evidence.Figures) (brief, sentence string) {
	code, core := count(f.CodeObligations), count(f.AlgorithmObligations)
	if code == 0 || core == 0 {
		return "", ""
	}
	sentence = fmt.Sprintf("every history of impl/paxos is linearizable, for any number of nodes, under the "+
		"assumptions of docs/verify/proof.md. The solver z3 proved %v obligations about the Go code and %v about "+
		"the abstract algorithm", code, core)
	if f.CachedAnswers > 0 {
		sentence += ". Results for unchanged obligations came from the cache"
	}
	return fmt.Sprintf("z3 proved %v obligations", code+core), sentence
}

func describeModels(f evidence.Figures) (brief, sentence string) {
	sound, flawed := count(f.SoundModels), count(f.FlawedModels)
	var results []string
	if sound > 0 {
		results = append(results, fmt.Sprintf("no violation in %v states of %s of the TLA+ specification",
			count(f.States), sound.of("finite model")))
	}
	if flawed > 0 {
		results = append(results, "the expected counterexample in "+flawed.of("model")+" designed to fail")
	}
	if results == nil {
		return "", ""
	}
	sentence = "TLC found " + strings.Join(results, ", and ")
	if f.CachedModels > 0 {
		sentence += fmt.Sprintf(". The cache supplied %s", count(f.CachedModels).of("result"))
	}
	if b := f.Bounds; b.Nodes > 0 {
		sentence += fmt.Sprintf(". Models of the protocol have up to %s, %s, %s and %s, not necessarily at once",
			count(b.Nodes).of("node"), count(b.Ballots).of("ballot"), count(b.Slots).of("slot"),
			count(b.Crashes).of("restart"))
	}
	return "TLC checked " + (sound + flawed).of("model"), sentence
}

func describeSimulation(f evidence.Figures) (brief, sentence string) {
	if f.Operations == 0 || f.Steps == 0 {
		return "", ""
	}
	brief = fmt.Sprintf("%v operations are linearizable", count(f.Operations))
	porcupine := "Porcupine reached no verdict of its own"
	switch f.Operations {
	case f.PorcupineFound:
		porcupine = "Porcupine, an independent checker, agrees"
		brief += "; Porcupine agrees"
	case f.PorcupineConfirmed:
		porcupine = "Porcupine confirmed that the order of the log explains every response"
		brief += "; Porcupine agrees"
	}
	return brief, fmt.Sprintf("%v nodes took %v steps in a run with %v crashes and %v partitions. The Go "+
		"specification allows each step, and the %v client operations are linearizable. %s",
		count(f.Nodes), count(f.Steps), count(f.Crashes), count(f.Partitions), count(f.Operations), porcupine)
}

func describeProgress(f evidence.Figures) (brief, sentence string) {
	calls := count(f.EndedCalls)
	if calls == 0 {
		return "", ""
	}
	sentence = fmt.Sprintf("%v simulated client calls completed while a majority of the nodes was connected, "+
		"without waiting for other faults to be repaired. A time limit (docs/library/guarantees.md) applied to "+
		"%v of these calls, and each met its limit", calls, count(f.BoundedCalls))
	if open := count(f.BlockedCalls); open > 0 {
		return fmt.Sprintf("%v calls end; %v more met a known defect", calls, open),
			sentence + ". A known defect (docs/reference/defects.md) blocked " + open.of("other call")
	}
	return fmt.Sprintf("none of %v calls is stuck", calls), sentence
}

func describeCluster(f evidence.Figures) (brief, sentence string) {
	if f.Nodes == 0 || f.Operations == 0 || f.Events == 0 {
		return "", ""
	}
	sentence = fmt.Sprintf("%v nodes, each a process with its own files, served %v linearizable operations despite "+
		"%v crashes. The Go specification allows each of the %v recorded events",
		count(f.Nodes), count(f.Operations), count(f.Crashes), count(f.Events))
	if f.TLCEvents > 0 {
		sentence += fmt.Sprintf(". TLC also checked the first %v events against the TLA+ specification",
			count(f.TLCEvents))
	}
	brief = fmt.Sprintf("%v operations are linearizable", count(f.Operations))
	if f.PorcupineFound+f.PorcupineConfirmed != f.Operations {
		return brief + "; Porcupine gave up", sentence
	}
	return brief + "; Porcupine agrees", sentence
}

// brief returns a few words on the figures of a part that has passed.
func (c *claim) brief(reports []evidence.Figures) (string, error) {
	brief, _ := c.describe(evidence.Total(reports))
	if brief == "" {
		return "", errors.New("it has not reported the figures for its claim; see internal/evidence")
	}
	return brief, nil
}

// sentence returns what the results establish, or "" if none has this claim.
func (c *claim) sentence(results []result) string {
	var reports []evidence.Figures
	var missing []string
	for _, res := range results {
		switch {
		case res.part.claim != c: // The part is irrelevant to this claim.
		case res.skipped != "":
			missing = append(missing, fmt.Sprintf("the part %s did not run (%s)", res.part.name, res.skipped))
		case res.err != nil:
			missing = append(missing, fmt.Sprintf("the part %s failed", res.part.name))
		default:
			reports = append(reports, res.figures...)
		}
	}
	if len(missing) > 0 {
		return fmt.Sprintf("Not %s: %s.", c.label, strings.Join(missing, ", and "))
	}
	if len(reports) == 0 {
		return ""
	}
	_, sentence := c.describe(evidence.Total(reports))
	return fmt.Sprintf("%s%s: %s.", strings.ToUpper(c.label[:1]), c.label[1:], sentence)
}

// A count prints with separators, as in 12,345.
type count int

func (n count) String() string { return digits.Thousands(int(n)) }

func (n count) of(noun string) string {
	if n != 1 {
		noun += "s"
	}
	return n.String() + " " + noun
}
