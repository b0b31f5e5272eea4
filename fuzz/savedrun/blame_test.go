package savedrun

import (
	"encoding/csv"
	"flag"
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"sync/atomic"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"multipaxos/checker/tracepage"
	"multipaxos/fuzz/episode"
	"multipaxos/fuzz/internal/blame"
	"multipaxos/fuzz/runs"
	"multipaxos/fuzz/zoo"
	"multipaxos/internal/mutant"
	"multipaxos/internal/mutant/overlay"
	"multipaxos/internal/testutil/testenv"
)

// misses explains each bug for which the report names neither an edited function nor a caller.
var misses = map[string]string{
	"keeps-commanders": "The Commanders keep running after the Leader has dropped them. No trace records that, so the " +
		"first wrong step is a later one, in which one of them sends its Accept.",
	"promoted-no-promise": "The promotion damages only the node's own copy of its disk, which no trace records. The " +
		"first wrong step is a later restart.",
	"orphan": "The bug is in the dispatch: the Leader does not get the Welcome. The report names the handler that " +
		"should have run.",
}

var unmerged = flag.Bool("unmerged", false, "also blame the bugs that need an executable of their own")

// maxBlamed is the number of functions that a report may name. With all of them, it could not miss.
const maxBlamed = 9

// For each known bug that the validator finds, the report names an edited function, or one that
// calls it. The node's dispatch of messages and timers counts as no call.
func testBlame(t *testing.T, run childRunner) {
	var tried, direct atomic.Int32
	t.Cleanup(func() { t.Logf("for %d of %d bugs, the report names an edited function", direct.Load(), tried.Load()) })
	for _, bug := range foundByValidator(t) {
		t.Run(bug.ID, func(t *testing.T) {
			t.Parallel()
			edited, isMerged := editedFunctions(t, bug)
			if !isMerged && !*unmerged {
				t.Skip("it changes a type, and needs a build of its own; run it with -unmerged")
			}
			output := run(t, bug.ID, blameEnv+"="+bug.ID)
			var named []string
			for _, m := range regexp.MustCompile(`(?m)^code: (\S+) `).FindAllStringSubmatch(output, -1) {
				named = append(named, strings.NewReplacer("(*", "", ")", "").Replace(m[1]))
			}
			assert.LessOrEqual(t, len(named), maxBlamed)

			source, err := blame.Read(testenv.Root(), bug.ID)
			require.NoError(t, err)
			isEdited := func(name string) bool { return slices.Contains(edited, name) }
			callsEdited := func(name string) bool { return slices.ContainsFunc(source.Callees(name), isEdited) }
			tried.Add(1)
			if slices.ContainsFunc(named, isEdited) {
				direct.Add(1)
			}
			isNamed := slices.ContainsFunc(named, isEdited) || slices.ContainsFunc(named, callsEdited)
			assert.Equal(t, misses[bug.ID] == "", isNamed, "it edits %v; see misses\n%s", edited, output)
			t.Logf("edits %v, named %v", edited, named)
		})
	}
}

// foundByValidator returns the bugs for which the table of measurements, or the gallery, has a
// wrong step.
func foundByValidator(t *testing.T) (bugs []zoo.Bug) {
	file, err := os.Open(testenv.Path("fuzz/zoo/measured.csv"))
	require.NoError(t, err)
	defer file.Close()
	rows, err := csv.NewReader(file).ReadAll()
	require.NoError(t, err)
	column := slices.Index(rows[0], "trace validator")
	for _, row := range rows[1:] {
		// An empty cell was not measured.
		isFound := row[column] != "" && row[column] != "–" && !strings.Contains(row[column], "Termination")
		f, err := Read(filepath.Join(gallery, row[0]+".txtar"))
		if isFound || err == nil && f.Property() == runs.Refinement {
			bug, err := zoo.Find(row[0])
			require.NoError(t, err)
			bugs = append(bugs, bug)
		}
	}
	require.Greater(t, len(bugs), len(rows)/2)
	return bugs
}

// functionStart matches the first line of a function, with its receiver's type and its name.
var functionStart = regexp.MustCompile(`(?m)^func (?:\(\w* ?\*?(\w+)\S*\) )?(\w+)`)

// editedFunctions returns the functions whose text a bug changes, and whether that is all.
func editedFunctions(t *testing.T, bug zoo.Bug) (names []string, isMerged bool) {
	isMerged = true
	files, err := mutant.Mutant{Hunks: bug.Hunks}.Apply(testenv.Root())
	require.NoError(t, err)
	for path, text := range files {
		original, err := os.ReadFile(filepath.Join(testenv.Root(), path))
		require.NoError(t, err)
		if _, err := overlay.Merge(path, string(original), map[string]string{bug.ID: text}); err != nil {
			isMerged = false
		}
		for _, at := range functionStart.FindAllStringSubmatchIndex(text, -1) {
			function, _, _ := strings.Cut(text[at[0]:], "\n")
			if !strings.HasSuffix(function, "}") {
				function, _, _ = strings.Cut(text[at[0]:], "\n}\n")
				function += "\n}\n"
			}
			if !strings.Contains(string(original), function) {
				names = append(names, strings.TrimPrefix(string(functionStart.ExpandString(nil, "$1.$2", text, at)), "."))
			}
		}
	}
	require.NotEmpty(t, names)
	return names, isMerged
}

// blameSeeds limits the search for a wrong step.
const blameSeeds = 2000

// printBlame prints the code that a report names for the bug of this program. It takes the bug's
// run in the gallery, or else the first walk or soak run that has a wrong step.
func printBlame(t *testing.T, id string) {
	var o *runs.Outcome
	if f, err := Read(filepath.Join(gallery, id+".txtar")); err == nil {
		o, err = f.Run.Do(nil)
		require.NoError(t, err)
	}
	for seed := uint64(0); o == nil || o.WrongStep() == nil; seed++ {
		require.Less(t, seed, uint64(blameSeeds), "no run has a wrong step")
		var err error
		if seed%2 == 0 {
			o, err = episode.Walk{Seed: seed}.AsRun().Do(nil)
		} else {
			o, err = runs.SoakSimulation(seed).Do(nil)
		}
		require.NoError(t, err)
	}
	fmt.Println(o.WrongStep())
	for _, name := range tracepage.WrongStep(o.WrongStep()).Code {
		fmt.Println("code:", name)
	}
}
