package zoo

import (
	"bufio"
	"context"
	"flag"
	"fmt"
	"os"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"multipaxos/internal/mutant"
	"multipaxos/internal/testutil/testenv"
)

// The bugs show that make try finds harm. The ideas show that it finds none where there is none.
// An idea is a mutant in testdata/ideas, with these headers:
//
//	idea    what the edit does
//	safe    why clients cannot see it; a model has written that argument, and nobody has proved it
//	unsafe  in place of safe: how the edit, which is the twin of a safe one, does harm
//	breaks  optional: a rule of today's design that a safe edit gives up. For an unsafe edit whose
//	        harm is too rare for the search, it is the rule that exposes the edit.

var seeds = flag.Int("seeds", 0, "run TestHarmOfUnsafeIdeas, with this many searches for each idea")

// buildIdeas returns the ideas that have one of the headers, and the program of make try with them.
func buildIdeas(t *testing.T, headers ...string) (ideas []mutant.Mutant, try *mutant.Binary) {
	all, err := mutant.Load(os.DirFS("testdata"), "ideas")
	require.NoError(t, err)
	for _, m := range all {
		require.NotEqual(t, m.Header["safe"] == "", m.Header["unsafe"] == "", "%s is either safe or unsafe", m.Path)
		if slices.ContainsFunc(headers, func(h string) bool { return m.Header[h] != "" }) {
			ideas = append(ideas, m)
		}
	}
	require.NotEmpty(t, ideas)
	target := mutant.Target{Root: moduleRoot, Dir: t.TempDir(), Package: "./fuzz/internal/cmd/try"}
	try, err = target.BuildAll(t.Context(), all)
	require.NoError(t, err)
	return ideas, try
}

// fullSearch is about the number of runs that make try makes by default.
const fullSearch = 10_000

func TestIdeasGetTheirVerdicts(t *testing.T) {
	testenv.Need(t, testenv.Release)
	ideas, try := buildIdeas(t, "safe", "unsafe")
	for _, idea := range ideas {
		t.Run(idea.ID, func(t *testing.T) {
			isSafe, rule, runs := idea.Header["safe"] != "", idea.Header["breaks"], fullSearch
			if !isSafe && rule == "" {
				runs *= 5 // so that the test does not depend on a lucky seed
			}
			switch report, code := tryIdea(t, try, idea.ID, runs); {
			case !isSafe && rule != "":
				assert.Regexp(t, `\nbroken: (?s:.*)`+rule+`: |\nharm: +found: `, report)
				assert.Equal(t, 1, code)
			case !isSafe:
				assert.Regexp(t, `\nharm: +found: [\w, ]+\n`, report)
				assert.NotContains(t, report, "before it was shrunk")
				assert.Equal(t, 1, code)
			case rule != "":
				assert.Regexp(t, `\nharm: +none found in .*\nnext: .*make try DROP=\S*`+rule, report)
				assert.Equal(t, 1, code)
			default:
				assert.Regexp(t, `\nharm: +none found in `, report)
				assert.NotContains(t, report, "not evaluated")
				assert.Equal(t, 0, code)
				if idea.ID == "thrifty" {
					edited, unchanged := messagesPerCommand(t, report)
					assert.Less(t, edited, unchanged)
				}
			}
		})
	}
}

// tryIdea runs the program of make try for this many runs, and returns its report and exit code.
func tryIdea(t *testing.T, try *mutant.Binary, id string, runs int, flags ...string) (report string, code int) {
	cmd, err := try.Command(t.Context(), id, append(flags, "-limit=0", "-runs="+strconv.Itoa(runs))...)
	require.NoError(t, err)
	cmd.Dir = t.TempDir()
	output, _ := cmd.Output()
	t.Log(string(output))
	return string(output), cmd.ProcessState.ExitCode()
}

// Only an edit of package paxos can give the code other quorums than the checks count. These edits
// share one program, and a short search is enough for each.
func TestIdeasAboutQuorumsAndMembers(t *testing.T) {
	testenv.Need(t, testenv.CI)
	_, try := buildIdeas(t, "safe", "unsafe")
	const noHarm = `\nharm: +none found`
	for _, c := range []struct {
		idea, drop, want string
		runs, code       int
	}{
		{"removed-count", "", `\ninvariants: +broken: ToleratesMinority` + noHarm, 4000, 1},
		{"large-quorums", "ToleratesMinority", `was no quorum(?s:.*)dropped: ToleratesMinority` + noHarm, 4000, 0},
		{"keeps-four", "", `\nspecification: .*` + noHarm, 1500, 0},
		{"leaving-leader", "", `\nharm: +found: `, fullSearch, 1},
		{"replaced-promise", "", `\nharm: +found: `, fullSearch, 1},
	} {
		t.Run(c.idea, func(t *testing.T) {
			report, code := tryIdea(t, try, c.idea, c.runs, "-drop="+c.drop)
			assert.Regexp(t, c.want, report)
			assert.Equal(t, c.code, code)
		})
	}
}

func messagesPerCommand(t *testing.T, report string) (edited, unchanged float64) {
	m := regexp.MustCompile(`\na command: +(\S+) messages.*unchanged: (\S+) messages`).FindStringSubmatch(report)
	require.NotNil(t, m)
	_, err := fmt.Sscan(m[1]+" "+m[2], &edited, &unchanged)
	require.NoError(t, err)
	return edited, unchanged
}

// TestHarmOfUnsafeIdeas counts the searches with the default limit that find harm, for measured.md.
func TestHarmOfUnsafeIdeas(t *testing.T) {
	testenv.InGroup(t, "optional")
	if *seeds == 0 {
		t.Skip("a measurement; set -seeds")
	}
	ideas, try := buildIdeas(t, "unsafe")
	for _, idea := range ideas {
		if idea.Header["breaks"] != "" {
			continue // the search is only expected to find that rule
		}
		found := 0
		for seed := 1; seed <= *seeds; seed++ {
			if findsHarm(t, try, idea.ID, seed) {
				found++
			}
		}
		t.Logf("%-26s harm in %d of %d searches", idea.ID, found, *seeds)
	}
}

// findsHarm runs make try up to its first line, which comes before the shrinking.
func findsHarm(t *testing.T, try *mutant.Binary, id string, seed int) bool {
	ctx, stop := context.WithCancel(t.Context())
	defer stop()
	cmd, err := try.Command(ctx, id, "-seed="+strconv.Itoa(seed))
	require.NoError(t, err)
	cmd.Dir = t.TempDir()
	output, err := cmd.StdoutPipe()
	require.NoError(t, err)
	require.NoError(t, cmd.Start())
	first, err := bufio.NewReader(output).ReadString('\n')
	stop()
	_ = cmd.Wait() // it was killed
	require.NoError(t, err)
	return strings.HasPrefix(first, "FAILED ")
}
