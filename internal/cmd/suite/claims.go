package main

import (
	"fmt"
	"regexp"
	"strconv"
	"strings"
)

// A claim says in plain words what some parts establish by passing. Its numbers come from their
// output, and a part that does not print them fails.
type claim struct {
	label string // as in "Proved" and "Not proved"

	// describe returns a few words for the line of a part, and a sentence for the summary.
	describe func(*figures) (brief, sentence string)
}

var (
	proved       = &claim{"proved", describeProof}
	modelChecked = &claim{"model-checked", describeModels}
	simulated    = &claim{"simulated", describeSimulation}
	probed       = &claim{"probed", describeProgress}
	runForReal   = &claim{"run for real", describeCluster}

	claims = []*claim{proved, modelChecked, simulated, probed, runForReal}
)

func describeProof(f *figures) (brief, sentence string) {
	code, core := f.sum(`^(\d+) obligations of the code proved`), f.sum(`^(\d+) of \d+ obligations proved`)
	sentence = fmt.Sprintf("every history of impl/paxos is linearizable, for any number of nodes, under the "+
		"assumptions of docs/verify/proof.md. The solver z3 proved %v obligations about the Go code and %v about "+
		"the abstract algorithm", code, core)
	if f.optional(`answers from earlier runs: (\d+)`) > 0 {
		sentence += ". Results for unchanged obligations came from the cache"
	}
	return fmt.Sprintf("z3 proved %v obligations", code+core), sentence
}

func describeModels(f *figures) (brief, sentence string) {
	models := f.sum(`^(\d+) models, 0 failed`)
	flawed := count(len(f.find(`^\S+ +violates +(\d+) .*  ok`)))
	states := f.optional(`^\S+ +pass +(\d+) .*  ok`)
	var results []string
	if models > flawed {
		results = append(results, fmt.Sprintf("no violation in %v states of %s of the TLA+ specification",
			states, (models-flawed).of("finite model")))
	}
	if flawed > 0 {
		results = append(results, "the expected counterexample in "+flawed.of("model")+" designed to fail")
	}
	sentence = "TLC found " + strings.Join(results, ", and ")
	if cached := f.optional(`^results of earlier runs with the same specification: (\d+)`); cached > 0 {
		sentence += fmt.Sprintf(". The cache supplied %s", cached.of("result"))
	}
	const bounds = `^largest bounds of the protocol.* `
	if nodes := f.optional(bounds + `nodes (\d+)`); nodes > 0 {
		sentence += fmt.Sprintf(". Models of the protocol have up to %s, %s, %s and %s, not necessarily at once",
			nodes.of("node"), f.sum(bounds+`ballots (\d+)`).of("ballot"), f.sum(bounds+`slots (\d+)`).of("slot"),
			f.sum(bounds+`crashes (\d+)`).of("restart"))
	}
	return "TLC checked " + models.of("model"), sentence
}

func describeSimulation(f *figures) (brief, sentence string) {
	operations := f.sum(`^ +operations +([\d,]+) called`)
	brief = fmt.Sprintf("%v operations are linearizable", operations)
	porcupine := "Porcupine reached no verdict of its own"
	const passed = `^ +porcupine +whole history: ([\d,]+) operations, linearizable .*: `
	if f.optional(passed+"found an order") == operations {
		porcupine = "Porcupine, an independent checker, agrees"
		brief += "; Porcupine agrees"
	} else if f.optional(passed+"confirmed") == operations {
		porcupine = "Porcupine confirmed that the order of the log explains every response"
		brief += "; Porcupine agrees"
	}
	return brief, fmt.Sprintf("%v nodes took %v steps in a run with %v crashes and %v partitions. The Go "+
		"specification allows each step, and the %v client operations are linearizable. %s",
		f.sum(`^(\d+) nodes, \d+ clients`), f.sum(`^ +ok +refinement .* each of ([\d,]+) steps`),
		f.sum(`^ +faults +(\d+) crashes`), f.sum(`^ +faults .* (\d+) partitions`), operations, porcupine)
}

func describeProgress(f *figures) (brief, sentence string) {
	calls := f.sum(`^progress: (\d+) calls ended`)
	sentence = fmt.Sprintf("%v simulated client calls completed while a majority of the nodes was connected, "+
		"without waiting for other faults to be repaired. A time limit (docs/library/guarantees.md) applied to "+
		"%v of these calls, and each met its limit", calls, f.sum(`^progress: .* the (\d+) on short links`))
	if open := f.optional(`^progress: .* (\d+) stayed open`); open > 0 {
		return fmt.Sprintf("%v calls end; %v more met a known defect", calls, open),
			sentence + ". A known defect (docs/reference/defects.md) blocked " + open.of("other call")
	}
	return fmt.Sprintf("none of %v calls is stuck", calls), sentence
}

func describeCluster(f *figures) (brief, sentence string) {
	operations := f.sum(`^history: one order of the (\d+) operations`)
	sentence = fmt.Sprintf("%v nodes, each a process with its own files, served %v linearizable operations despite "+
		"%v crashes. The Go specification allows each of the %v recorded events",
		f.sum(`: \d+ steps of (\d+) nodes in `), operations, f.sum(`: \d+ steps of .*, with (\d+) crashes`),
		f.sum(`^trace: each of (\d+) events`))
	if events := f.optional(`: TLC: each of (\d+) events`); events > 0 {
		sentence += fmt.Sprintf(". TLC also checked the first %v events against the TLA+ specification", events)
	}
	brief = fmt.Sprintf("%v operations are linearizable", operations)
	if f.optional(`^Porcupine: all (\d+) operations are linearizable`) != operations {
		return brief + "; Porcupine gave up", sentence
	}
	return brief + "; Porcupine agrees", sentence
}

// brief describes the output of a part that has passed.
func (c *claim) brief(output []string) (string, error) {
	f := &figures{lines: output}
	brief, _ := c.describe(f)
	return brief, f.err
}

// sentence returns what the results establish, or "" if none has this claim.
func (c *claim) sentence(results []result) string {
	var output, missing []string
	for _, res := range results {
		switch {
		case res.part.claim != c:
		case res.skipped != "":
			missing = append(missing, fmt.Sprintf("the part %s did not run (%s)", res.part.name, res.skipped))
		case res.err != nil:
			missing = append(missing, fmt.Sprintf("the part %s failed", res.part.name))
		default:
			output = append(output, res.output...)
		}
	}
	if len(missing) > 0 {
		return fmt.Sprintf("Not %s: %s.", c.label, strings.Join(missing, ", and "))
	}
	if len(output) == 0 {
		return ""
	}
	_, sentence := c.describe(&figures{lines: output})
	return fmt.Sprintf("%s%s: %s.", strings.ToUpper(c.label[:1]), c.label[1:], sentence)
}

// figures reads numbers from the output of parts. Each pattern has one group, for the number.
type figures struct {
	lines []string
	err   error
}

func (f *figures) find(pattern string) (found []count) {
	re := regexp.MustCompile(pattern)
	for _, line := range f.lines {
		if match := re.FindStringSubmatch(line); match != nil {
			n, err := strconv.Atoi(strings.ReplaceAll(match[1], ",", ""))
			if err != nil {
				f.err = err
			}
			found = append(found, count(n))
		}
	}
	return found
}

// optional adds the numbers on all lines that match.
func (f *figures) optional(pattern string) (total count) {
	for _, n := range f.find(pattern) {
		total += n
	}
	return total
}

// sum is like optional, but some line must match.
func (f *figures) sum(pattern string) count {
	if len(f.find(pattern)) == 0 {
		f.err = fmt.Errorf("no line of its output matches %#q: update internal/cmd/suite/claims.go", pattern)
	}
	return f.optional(pattern)
}

// A count prints with separators, as in 12,345.
type count int

func (n count) String() string {
	if n < 1000 {
		return strconv.Itoa(int(n))
	}
	return fmt.Sprintf("%v,%03d", n/1000, int(n%1000))
}

func (n count) of(noun string) string {
	if n != 1 {
		noun += "s"
	}
	return n.String() + " " + noun
}
