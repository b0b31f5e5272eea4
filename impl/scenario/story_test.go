package scenario_test

import (
	"fmt"
	"os"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"multipaxos/fuzz/zoo"
	"multipaxos/impl/scenario"
	"multipaxos/internal/testutil/testenv"
)

// The recorded output below is not that of the roles, so they count as the faulty ones.
const otherRun = `# The rule.

cluster 1
quietly bootstrap
----
ok

# N1 proposes nothing.

invoke N1 c1#1 "add x 1"
expect no Propose
----
N1 invokes c1#1 "add x 1"

# This prose describes the other run.

drop Prepare
deliver Propose
expect answer c1#1 slot=1 "x=1"
settle
----
ok
`

func TestStory(t *testing.T) {
	story, violation, ok := scenario.Story(otherRun, "no such response")
	require.True(t, ok)
	require.Equal(t, 19, violation.Line)
	require.Equal(t, `# The rule.

cluster 1
quietly bootstrap
----
ok

# The bug strikes below. The correct run goes like this:
# N1 proposes nothing.

invoke N1 c1#1 "add x 1"
----
N1 invokes c1#1 "add x 1"
  N1->N1 Propose slot=1 c1#1@N1 "add x 1"   <-- only with the bug
# With the bug, N1->N1 Propose slot=1 c1#1@N1 "add x 1" is sent.
# Without it, no Propose is sent.

deliver Propose
----
N1->N1 Propose slot=1 c1#1@N1 "add x 1"
  write Scouted (1,N1)
  N1->N1 Prepare bal=(1,N1) slot=1

VIOLATION: the client gets no response.
Without the bug, the client gets c1#1 slot=1 "x=1".
`, story)

	_, _, ok = scenario.Story(otherRun, "decided twice")
	require.False(t, ok)
}

// storyOf names the bug whose story a child process of the test below prints.
const storyOf = "PLAY_STORY_OF"

// The story of every bug that has a scenario shows where the bug strikes, ends in a violation, and
// has no complaint about a command that does not apply.
func TestMutantsStoriesEndInViolation(t *testing.T) {
	testenv.Need(t, testenv.Release)
	if id := os.Getenv(storyOf); id != "" {
		printStory(t, id)
		return
	}
	tests, err := zoo.BuildTestTogether(t.Context(), testenv.Root(), t.TempDir(), "./impl/scenario")
	require.NoError(t, err)
	name := t.Name()
	for _, b := range zoo.Bugs() {
		if b.Scenario == "" {
			continue
		}
		t.Run(b.ID, func(t *testing.T) {
			cmd, err := tests.Command(t.Context(), b.ID, "-test.run", "^"+name+"$")
			require.NoError(t, err)
			cmd.Env = append(cmd.Env, storyOf+"="+b.ID)
			output, err := cmd.CombinedOutput()
			require.NoError(t, err, "%s", output)
			story := strings.TrimSuffix(string(output), "PASS\n")
			t.Log("\n" + story)
			require.Regexp(t, `\nVIOLATION: .+\.\n(Without the bug, .+\.\n)?$`, story)
			require.Contains(t, story, "# The bug strikes below.")
			require.NotRegexp(t, `no (message|timer|role) matches`, story)
		})
	}
}

func printStory(t *testing.T, id string) {
	b, err := zoo.Find(id)
	require.NoError(t, err)
	script, err := os.ReadFile(testenv.Path("impl/paxos/testdata/" + b.Scenario + ".txt"))
	require.NoError(t, err)
	story, _, ok := scenario.Story(string(script), b.Shows)
	if !ok {
		_, problems := scenario.Play(string(script))
		t.Fatalf("no problem contains %q: %v", b.Shows, problems)
	}
	fmt.Print(story)
}
