package session

import (
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"multipaxos/checker/internal/playback"
	"multipaxos/checker/refine"
	"multipaxos/impl/paxos"
	"multipaxos/impl/scenario/registers"
	"multipaxos/internal/testutil/testenv"
)

func init() {
	refine.Register(playback.Registers, func() paxos.Machine { return registers.Registers{} })
}

// openScript begins a lesson or a challenge.
func openScript(t *testing.T, path string) (*Session, *View) {
	text, err := os.ReadFile(path)
	require.NoError(t, err)
	s := new(Session)
	resp := mustHandle(t, s, Request{Op: "open", Script: string(text)})
	require.False(t, resp.Script.Broken, path)
	return s, resp.View
}

// followToEnd presses the guide's button while there is one.
func followToEnd(t *testing.T, s *Session, v *View) *View {
	for v.Guide.Label != "" {
		v = followAction(t, s, v)
	}
	require.Equal(t, Guide{Route: OnPath, Part: len(s.script.Parts)}, v.Guide, v.Run)
	return v
}

// followAction makes the moves of the suggested action, of which there must be at least one.
func followAction(t *testing.T, s *Session, v *View) *View {
	for more := true; more; {
		resp := s.Handle(Request{Op: "follow"})
		require.Empty(t, resp.Error, "%q after:\n%s", v.Guide.Label, v.Run)
		v, more = resp.View, resp.More
	}
	return v
}

func lessonPaths(t *testing.T) []string {
	paths, err := filepath.Glob(testenv.Path("checker/playground/lessons/[^.]*.txt"))
	require.NoError(t, err)
	require.NotEmpty(t, paths)
	return paths
}

// lessonsOnCorrectCode leaves out the lessons that need other code. The browser's tests play those.
func lessonsOnCorrectCode(t *testing.T) []string {
	return slices.DeleteFunc(lessonPaths(t), func(path string) bool {
		_, err := os.Stat(strings.TrimSuffix(path, "txt") + "diff")
		return err == nil
	})
}

func TestLessonShowsAllItsTextOnItsOwnPath(t *testing.T) {
	for _, path := range lessonsOnCorrectCode(t) {
		t.Run(filepath.Base(path), func(t *testing.T) {
			s, v := openScript(t, path)
			require.Equal(t, s.script.Intro, v.Guide.Intro)
			shown := []string{""}
			for v.Guide.Label != "" {
				v = mustHandle(t, s, Request{Op: "follow"}).View // The page draws each move of a press.
				require.Equal(t, OnPath, v.Guide.Route, v.Run)
				shown = append(shown, v.Guide.Outcome)
			}
			for _, p := range s.script.Parts {
				assert.Contains(t, shown, p.outcome)
			}
			require.Equal(t, len(s.script.Parts), v.Guide.Part)
			requirePassed(t, v)
			requireQuestions(t, s.script)
			requireSavedRunIsValid(t, s)
		})
	}
}

func TestLessonIsBrokenIfAnExpectationFails(t *testing.T) {
	text, err := os.ReadFile(testenv.Path("checker/playground/lessons/command.txt"))
	require.NoError(t, err)
	for _, edit := range [][2]string{
		{"expect N1 Leader bal=(1,N1)", "expect N1 Leader bal=(2,N1)"}, // in the setup
		{"expect N2 Replica slot=2", "expect N2 Replica slot=3"},
		{"#| deliver Accept N1->N3", "#| drop Accept N1->N3"}, // only on the second path
	} {
		script, err := readScript(strings.Replace(string(text), edit[0], edit[1], 1))
		require.NoError(t, err)
		assert.True(t, script.Broken, edit[1])
	}
}

// An expectation must name each node and each command that an outcome names.
func TestOutcomesAreBacked(t *testing.T) {
	named := regexp.MustCompile(`"[^"]*"|N\d`)
	for _, path := range lessonPaths(t) {
		text, err := os.ReadFile(path)
		require.NoError(t, err)
		script, err := readScript(string(text))
		require.NoError(t, err)
		for _, p := range script.Parts {
			backing := strings.Join(p.expectations, "\n")
			for _, name := range named.FindAllString(p.outcome, -1) {
				assert.Contains(t, backing, name, "%s: %s", filepath.Base(path), p.outcome)
			}
		}
	}
}

// requireSavedRunIsValid plays the saved run as check trace does, and validates its trace.
func requireSavedRunIsValid(t *testing.T, s *Session) {
	played := playback.Play(playback.Request{Scenario: mustHandle(t, s, Request{Op: "save"}).Scenario})
	require.Empty(t, played.Problems)
	require.Nil(t, played.Recording.Unspecified)

	path := filepath.Join(t.TempDir(), "trace.ndjson")
	require.NoError(t, os.WriteFile(path, played.Recording.Trace, 0o644))
	result, err := refine.File(path)
	require.NoError(t, err)
	require.Nil(t, result.Violation)
	require.Nil(t, result.Verdict)
}

func requireQuestions(t *testing.T, s *Script) {
	questions := 0
	for _, p := range s.Parts {
		require.NotEmpty(t, p.expectations)
		if p.Question == "" {
			continue
		}
		questions++
		wrong := slices.DeleteFunc(slices.Clone(p.Choices), func(c Choice) bool { return c.Right })
		require.Len(t, wrong, len(p.Choices)-1, p.Question)
		for _, c := range p.Choices {
			require.NotEmpty(t, c.Reason, c.Text)
		}
	}
	require.NotZero(t, questions)
}

// The last move applied under the rules of release 7. Today its slot would be 3.
func TestRunThatNamesItsReleaseOpensUnderTodaysRules(t *testing.T) {
	const run = "cluster 3 release=7\nbootstrap\ninvoke N2 c1#1 \"add x 1\"\ndeliver N2->N1 Propose slot=2\n" +
		"invoke N1 c2#1 \"add x 10\"\ndeliver N1->N1 Propose slot=2"
	assert.Equal(t, 1, mustHandle(t, new(Session), Request{Op: "open", Run: run}).Skipped)
}

// A link of an earlier release has another setup than today's lesson. Its run opens as it was.
func TestLessonKeepsRunWithOtherSetup(t *testing.T) {
	text, err := os.ReadFile(testenv.Path("checker/playground/lessons/command.txt"))
	require.NoError(t, err)
	const run = "cluster 3\nbootstrap\ninvoke N2 c1#1 \"add x 5\"\ndeliver N2->N1 Propose slot=2"
	v := mustHandle(t, new(Session), Request{Op: "open", Script: string(text), Run: run}).View
	require.Equal(t, run, v.Run)
	require.Equal(t, Foreign, v.Guide.Route)
}
