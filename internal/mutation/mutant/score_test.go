package mutant

import (
	"flag"
	"fmt"
	"os"
	"os/exec"
	"path"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"multipaxos/internal/testutil/testenv"
)

var (
	diffs  = flag.String("diffs", "", "a directory of mutants to score")
	budget = flag.Duration("budget", 2*time.Minute, "the CPU time that the workloads get for each mutant")
)

// A workload is a seeded random test with its default options.
type workload struct {
	pkg    string
	args   []string
	covers []string // patterns of the packages whose mutants it gets; see path.Match
	share  float64  // of the budget; the shares for a package add up to at most 1
}

var workloads = []workload{
	{"impl/batch", []string{"-test.run=^TestRandomSequences$", "-seeds=1000000"}, []string{"impl/batch"}, 0.125},
	{"impl/disk", []string{"-test.run=^TestRandomSequences$", "-seeds=1000000"}, []string{"impl/disk"}, 0.125},
	{"impl/httpapi", []string{"-test.run=^TestRandom", "-test.failfast"}, []string{"impl/httpapi"}, 1},
	{"impl/transport", []string{"-test.run=^TestRandom", "-test.failfast"}, []string{"impl/transport"}, 1},
	{"impl/transfer", []string{"-test.run=UnderFaults$"}, []string{"impl/transfer"}, 0.125},
	{"impl/fullsim", []string{"-test.run=^TestSeeds$", "-seeds=1000000", "-shrink=0"},
		[]string{"impl/member", "impl/internal/member/*", "impl/batch", "impl/disk", "impl/transfer"}, 0.875},
}

// gets reports whether m is in a package that the workload covers.
func (w workload) gets(m Mutant) bool {
	return slices.ContainsFunc(w.covers, func(pattern string) bool {
		matches, _ := path.Match(pattern, path.Dir(m.Hunks[0].File)) // the patterns are well-formed
		return matches
	})
}

// TestMutantsScore measures how many mutants the random workloads find, each within a budget of CPU
// time. The score means something only for bugs that were written without knowledge of the
// workloads:
//
//	go test ./internal/mutation/mutant -run Score -v -timeout 0 -args -diffs /path/to/directory
//
// It then fails only if a workload does without a mutant. Without -diffs, it tests the measurement
// on one mutant that is easy to find.
func TestMutantsScore(t *testing.T) {
	testenv.Need(t, testenv.Release)
	selfTest := *diffs == ""
	if selfTest {
		*diffs, *budget = "testdata/score", 16*time.Second
	}
	mutants, err := Load(os.DirFS(*diffs), ".")
	require.NoError(t, err)
	found := map[string]string{}
	for _, w := range workloads {
		left := slices.DeleteFunc(slices.Clone(mutants), func(m Mutant) bool {
			return found[m.ID] != "" || !w.gets(m)
		})
		if len(left) == 0 {
			continue
		}
		target := Target{Root: "../../..", Dir: t.TempDir(), Package: "./" + w.pkg, Test: true}
		binary, err := target.BuildAll(t.Context(), left)
		require.NoError(t, err)
		require.Empty(t, w.failure(t, binary, None), "%s fails without a mutant", w.pkg)
		for _, m := range left {
			found[m.ID] = w.failure(t, binary, m.ID)
			t.Logf("%s in %s: %s", m.ID, w.pkg, found[m.ID])
		}
	}
	var missed []string
	for _, m := range mutants {
		if found[m.ID] == "" {
			missed = append(missed, m.ID)
		}
	}
	t.Logf("found %d of %d; missed: %s", len(mutants)-len(missed), len(mutants), strings.Join(missed, " "))
	require.False(t, selfTest && missed != nil)
}

var failureLine = regexp.MustCompile(`(?m)(seed \d+: |--- FAIL: |^panic: |^fatal error: ).*`)

// failure runs the workload with a mutant, and describes how it fails. It returns "" if the
// workload passes, or is still running at the end of its budget.
func (w workload) failure(t *testing.T, binary *Binary, id string) string {
	test, err := binary.Command(t.Context(), id, append([]string{"-test.timeout=0"}, w.args...)...)
	require.NoError(t, err)
	script := fmt.Sprintf(`ulimit -t %d; exec "$@"`, max(1, int(w.share*budget.Seconds())))
	limited := exec.Command("sh", append([]string{"-c", script, "sh"}, test.Args...)...)
	limited.Env = append(test.Env, "GOMAXPROCS=1") // so that seeds run in order, and a failure ends the test
	outcome, err := RunTest(t.Context(), limited, filepath.Join("../../..", w.pkg), 5*(*budget))
	require.NoError(t, err)
	if outcome.TimedOut {
		t.Logf("%s hangs after %v of CPU, which does not count as found", id, outcome.CPU.Round(time.Second))
	}
	lines := failureLine.FindAll(outcome.Output, 2)
	if lines == nil {
		return ""
	}
	return fmt.Sprintf("after %v of CPU: %.200s", outcome.CPU.Round(time.Second/10), lines[len(lines)-1])
}
