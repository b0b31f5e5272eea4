package fuzz

import (
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strconv"
	"strings"
	"testing"

	"multipaxos/checker/model"
	"multipaxos/checker/predicate"
	"multipaxos/internal/testutil/testenv"
	"multipaxos/internal/text/textfile"
)

// predicateEnv adds a false predicate to the fuzzer and its workers. An edit of predicates.go would
// have the same effect, but the test would have to compile the fuzzer again.
const predicateEnv = "FUZZ_TEST_PREDICATE"

func init() {
	if os.Getenv(predicateEnv) == "" {
		return
	}
	predicate.All["AtMostTwoSlots"] = func(nodes []*model.Node) error {
		for _, n := range nodes {
			if n.Replica.Slot > 3 {
				return fmt.Errorf("N%d is at slot %d", n.Self, n.Replica.Slot)
			}
		}
		return nil
	}
}

func TestLongFuzzerShrinksAndDrawsViolatedPredicate(t *testing.T) {
	testenv.Need(t, testenv.CI)
	root := t.TempDir()
	must(t, os.WriteFile(filepath.Join(root, "go.mod"), nil, 0o644))
	must(t, os.Mkdir(filepath.Join(root, "fuzz"), 0o755))
	must(t, os.CopyFS(filepath.Join(root, "spec"), os.DirFS(testenv.Path("spec"))))
	invariants := filepath.Join(root, "spec", "Invariants.tla")
	text, err := textfile.Read(invariants)
	must(t, err)
	must(t, textfile.Write(invariants, strings.Replace(text, "\n====", "\nOnlyInTLA == crashes >= 0\n====", 1)))

	self, err := os.Executable()
	must(t, err)
	fuzzer := exec.CommandContext(t.Context(), self, "-test.fuzz=FuzzSchedule", "-test.parallel=1",
		"-test.fuzztime=100x", "-test.fuzzcachedir=cache")
	fuzzer.Dir, fuzzer.Env = filepath.Join(root, "fuzz"), append(os.Environ(), predicateEnv+"=1")
	output, err := fuzzer.CombinedOutput()
	t.Logf("%s", output)
	if fuzzer.ProcessState.ExitCode() != 1 {
		t.Fatalf("the fuzzer ended with %v, want exit code 1", err)
	}
	find := func(pattern string) string {
		match := regexp.MustCompile(pattern).FindSubmatch(output)
		if match == nil {
			t.Fatalf("the output does not match %q", pattern)
		}
		return string(match[len(match)-1])
	}

	find(`not evaluated: OnlyInTLA`)
	find(`next: .*your predicate`)
	const failure = `Refinement: event (\d+), \w+: AtMostTwoSlots: N\d is at slot \d+\n`
	found, _ := strconv.Atoi(find(`\nfound: +` + failure))
	shrunk, _ := strconv.Atoi(find(`\nFAILED ` + failure))
	if shrunk >= found {
		t.Errorf("the run fails at event %d after shrinking, and at event %d before", shrunk, found)
	}
	if strings.Contains(string(output), "No non-linearizable history") {
		t.Error("the fuzzer searched for harm, although the specification allows the run")
	}
	if strings.Contains(string(output), "Porcupine page") {
		t.Error("the report names the page of a linearizable history")
	}
	tracePage := find(`\nopen: +(.+)`)
	for page, want := range map[string]string{
		tracePage: "violates AtMostTwoSlots",
		strings.TrimSuffix(tracePage, "html") + "history.html": "AtMostTwoSlots is broken",
	} {
		html, err := textfile.Read(page)
		must(t, err)
		if !strings.Contains(html, want) {
			t.Errorf("%s does not say %q", page, want)
		}
	}
}
