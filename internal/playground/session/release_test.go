package session

import (
	"bytes"
	"compress/gzip"
	"crypto/sha256"
	_ "embed"
	"encoding/json"
	"fmt"
	"os"
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"multipaxos/fuzz/zoo"
	"multipaxos/internal/mutation/playback"
	"multipaxos/internal/testutil/testenv"
)

// The session of release 7 has made these runs: random moves, after a part of the solution if the
// bug has a challenge. Each takes other steps with today's choice of slots.
//
//go:embed testdata/release7.ndjson.gz
var release7Runs []byte

type releasedRun struct {
	Bug   string
	Seed  int
	Moves string // as in its link
	Saved string // the SHA-256 of its file, which has all effects and the final states
	Wrong int    // the move that the validator rejected, or 0
}

func releasedRunsByBug(t *testing.T) map[string][]releasedRun {
	text, err := gzip.NewReader(bytes.NewReader(release7Runs))
	require.NoError(t, err)
	byBug := map[string][]releasedRun{}
	for d := json.NewDecoder(text); d.More(); {
		var r releasedRun
		require.NoError(t, d.Decode(&r))
		byBug[r.Bug] = append(byBug[r.Bug], r)
	}
	return byBug
}

func TestReleasedRunsPlayAsBefore(t *testing.T) {
	runs := releasedRunsByBug(t)[os.Getenv(withBug)]
	require.NotEmpty(t, runs)
	if !testenv.AtLeast(testenv.CI) {
		runs = runs[:1]
	}
	for _, r := range runs {
		t.Run(fmt.Sprint(r.Seed), func(t *testing.T) {
			s := new(Session)
			open := func(run, origin string) (saved string) {
				imported := mustHandle(t, s, Request{Op: "import", Run: run, Origin: origin})
				opened := mustHandle(t, s, Request{Op: "open", Run: imported.Scenario})
				require.Zero(t, opened.Skipped, origin)
				require.Equal(t, r.Wrong, opened.View.Spec.Position, opened.View.Spec.Text)
				return strings.Replace(save(s.run.moves, r.Bug, ""), " release=7", "", 1)
			}

			file := open(r.Moves, "release 7")
			require.Equal(t, r.Saved, fmt.Sprintf("%x", sha256.Sum256([]byte(file))))
			require.Equal(t, file, open(file, "file"))
			played := playback.Play(playback.Request{Scenario: file})
			require.Equal(t, file, played.Output)
		})
	}
}

// A link of release 8 gets the rules of that release only if they matter, so that a lesson still
// recognizes its setup.
func TestLinkOfRelease8KeepsItsRules(t *testing.T) {
	const gap = "cluster 3\nbootstrap clean\ninvoke N1 c1#1 \"add x 1\"\ninvoke N1 c2#1 \"add x 2\"\n" +
		"drop Propose slot=1\ndeliver Propose\ndeliver Prepare\ndeliver Promise\nsettle"
	for run, needsThem := range map[string]bool{gap: false, gap + "\nfire N1 Requester c2#1": true} {
		imported := mustHandle(t, new(Session), Request{Op: "import", Run: run, Origin: "release 8"})
		require.Equal(t, needsThem, strings.Contains(imported.Scenario, "release=8"), run)
		opened := mustHandle(t, new(Session), Request{Op: "open", Run: imported.Scenario})
		require.Zero(t, opened.Skipped)
		require.Zero(t, opened.View.Spec.Position, opened.View.Spec.Text)
	}
}

func TestCommentDoesNotHideTheRelease(t *testing.T) {
	pinned, _, err := pinRelease("cluster 3 # three nodes\nbootstrap", "release 7")
	require.NoError(t, err)
	require.Equal(t, "cluster 3 release=7\nbootstrap", pinned)
}

// In release 10, a proposal made a restarted leader campaign.
func TestLinkOfRelease10KeepsItsRules(t *testing.T) {
	const led = "cluster 3\nbootstrap clean\ncampaign N1 now\nsettle"
	const restarted = led + "\ncrash N1\nstart N1\ninvoke N2 c1#1 \"add x 1\"\ndeliver Propose\ndeliver Prepare\nsettle"
	for run, needsThem := range map[string]bool{led: false, restarted: true} {
		imported := mustHandle(t, new(Session), Request{Op: "import", Run: run, Origin: "release 10"})
		require.Equal(t, needsThem, strings.Contains(imported.Scenario, "release=10"), run)
		opened := mustHandle(t, new(Session), Request{Op: "open", Run: imported.Scenario})
		require.Zero(t, opened.Skipped)
		require.Zero(t, opened.View.Spec.Position, opened.View.Spec.Text)
	}
}

// Releases 12 to 14 all write release=12 into their links.
func TestLinkOfRelease14KeepsItsRules(t *testing.T) {
	const led = "cluster 3\nbootstrap clean\ncampaign N1 now\nsettle"
	const tick = "\nfire N2 Replica FollowTimeout"
	const ballot = tick + tick + "\ncampaign N3 now\ndeliver Prepare N3->N2\ndrop all\ncrash N3\nstart N3"
	for name, c := range map[string]struct {
		run       string
		needsThem bool
	}{
		"no restart":         {led, false},
		"crashed candidate":  {led + "\ncampaign N2 now\ndrop all\ncrash N2\nstart N2" + tick + tick, true},
		"too many ballots":   {led + strings.Repeat(ballot, 5) + tick + tick, true},
		"not enough ballots": {led + strings.Repeat(ballot, 4) + tick + tick, false},
	} {
		imported := mustHandle(t, new(Session), Request{Op: "import", Run: c.run, Origin: "release 12"})
		require.Equal(t, c.needsThem, strings.Contains(imported.Scenario, "release=12"), name)
		s := new(Session)
		opened := mustHandle(t, s, Request{Op: "open", Run: imported.Scenario})
		require.Zero(t, opened.Skipped, name)
		require.Zero(t, opened.View.Spec.Position, opened.View.Spec.Text)
		require.NotContains(t, save(s.run.moves, "", ""), "Stalled", name)
	}
}

func TestMutantsPlayReleasedRunsAsBefore(t *testing.T) {
	testenv.Need(t, testenv.CI)
	tests, err := zoo.BuildTestTogether(t.Context(), "../../..", t.TempDir(), "./internal/playground/session")
	require.NoError(t, err)
	byBug := releasedRunsByBug(t)
	delete(byBug, "")
	for bug := range byBug {
		cmd, err := tests.Command(t.Context(), bug, "-test.short", "-test.run", "^TestReleasedRunsPlayAsBefore$")
		require.NoError(t, err)
		cmd.Env = append(cmd.Env, withBug+"="+bug)
		output, err := cmd.CombinedOutput()
		assert.NoError(t, err, "bug %s: %s", bug, output)
	}
}

// A list of moves may end with messages in flight, although a scenario may not.
func TestFileOfMovesKeepsItsRelease(t *testing.T) {
	const moves = "cluster 3 alpha=4\nbootstrap\ninvoke N2 c1#1 \"add x 1\"\ndeliver N2->N1 Propose slot=2\n" +
		"invoke N1 c2#1 \"add x 10\"\ndeliver N1->N1 Propose slot="
	pinned, note, err := pinRelease(moves+"2", "file")
	require.NoError(t, err)
	require.Contains(t, pinned, "release=7")
	require.Contains(t, note, "of release 7")

	for _, current := range []string{moves + "3", "cluster 3\nbootstrap"} {
		pinned, note, err = pinRelease(current, "file")
		require.NoError(t, err)
		require.Equal(t, current, pinned)
		require.Empty(t, note)
	}
}
