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
	require.False(t, resp.Script.Broken, strings.Join(s.script.moves, "\n"))
	return s, resp.View
}

// followToEnd presses the guide's button while there is one.
func followToEnd(t *testing.T, s *Session, v *View) *View {
	for v.Guide.Label != "" {
		v = followAction(t, s, v)
	}
	require.Equal(t, len(s.script.Parts), v.Guide.Part, v.Run)
	return v
}

// followAction makes the moves of the suggested action, of which there must be at least one.
func followAction(t *testing.T, s *Session, v *View) *View {
	for action, more := v.Guide.Action, true; more; {
		resp := s.Handle(Request{Op: "follow", Action: action})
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

// Each lesson ends by its own moves, and also if the reader makes two of them in the other order.
func TestLessonsEndByAnyRoute(t *testing.T) {
	for _, path := range lessonsOnCorrectCode(t) {
		t.Run(filepath.Base(path), func(t *testing.T) {
			s, v := openScript(t, path)
			require.Zero(t, v.Guide.Part)
			requirePassed(t, followToEnd(t, s, v))
			require.Equal(t, s.script.moves, s.run.moves)
			requireQuestions(t, s.script)
			requireSavedRunIsValid(t, s)
			require.True(t, endsInOtherOrder(t, s))
		})
	}
}

func TestLessonShowsAllItsTextOnItsOwnRoute(t *testing.T) {
	for _, path := range lessonsOnCorrectCode(t) {
		s, v := openScript(t, path)
		shown := []string{""}
		for v.Guide.Label != "" {
			for action, more := v.Guide.Action, true; more; { // The page draws each move of a press.
				resp := mustHandle(t, s, Request{Op: "follow", Action: action})
				v, more = resp.View, resp.More
				assert.False(t, v.Guide.LacksPremise, "%s: part %d", path, v.Guide.Part)
			}
			shown = append(shown, v.Guide.Outcome)
		}
		for _, p := range s.script.Parts {
			assert.Contains(t, shown, p.outcome, path)
		}
	}
}

// A goal or a claim must name each node and each command that an outcome names.
func TestOutcomesAreBacked(t *testing.T) {
	named := regexp.MustCompile(`"[^"]*"|N\d`)
	for _, path := range lessonPaths(t) {
		text, err := os.ReadFile(path)
		require.NoError(t, err)
		script, err := readScript(string(text))
		require.NoError(t, err)
		for _, p := range script.Parts {
			backing := strings.Join(slices.Concat(p.goals, p.outcomeClaims), "\n")
			for _, name := range named.FindAllString(p.outcome, -1) {
				assert.Contains(t, backing, name, "%s: %s", filepath.Base(path), p.outcome)
			}
		}
	}
}

func TestGuideLeavesOutWhatADetourMakesUntrue(t *testing.T) {
	// after presses the main button in the lesson "The highest vote", and then plays commands.
	after := func(presses int, commands ...string) Guide {
		s, v := openScript(t, testenv.Path("checker/playground/lessons/highest-vote.txt"))
		for range presses {
			v = followAction(t, s, v)
		}
		for _, line := range commands {
			v = mustHandle(t, s, Request{Op: "command", Line: line}).View
		}
		return v.Guide
	}

	otherCommand := after(3, `invoke N3 c1#1 "add x 1"`, "deliver Accept N3->N2")
	assert.Equal(t, 2, otherCommand.Part, `the goal is that "add x 10" is chosen`)

	assert.Equal(t, `"add x 10" is chosen, and no node knows.`, after(5).Outcome)
	known := after(5, "deliver Accepted N2->N3", "drop Decision")
	assert.NotEmpty(t, known.Label)
	assert.Empty(t, known.Outcome)

	assert.False(t, after(2).LacksPremise)
	assert.True(t, after(1, "crash N1", "settle N2 N3").LacksPremise, "two nodes no longer believe that they lead")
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
		require.NotEmpty(t, p.goals)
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

// endsInOtherOrder makes some move of a finished lesson early, and follows the guide from there.
func endsInOtherOrder(t *testing.T, s *Session) bool {
	moves := s.script.moves
	var choices []int
	for i := s.start; i < len(moves); i++ {
		if !s.run.steps[i].isMinor(s.network) {
			choices = append(choices, i)
		}
	}
	for n, later := range choices[1:] {
		s.run = replay(moves[:choices[n]])
		resp := s.Handle(Request{Op: "command", Line: moves[later]})
		if resp.Error == "" && resp.View.Guide.Label != "" && moves[later] != moves[choices[n]] {
			requirePassed(t, followToEnd(t, s, resp.View))
			return true
		}
	}
	return false
}

func TestLessonLeadsBackFromDeadEnd(t *testing.T) {
	s, v := openScript(t, testenv.Path("checker/playground/lessons/command.txt"))
	v = mustHandle(t, s, Request{Op: "follow", Action: v.Guide.Action}).View
	require.Equal(t, "Deliver N1’s Accept to N2", v.Guide.Label)
	v = mustHandle(t, s, Request{Op: "command", Line: "drop Accept N1->N2"}).View
	require.Equal(t, "Deliver N1’s Accept to N3", v.Guide.Label)
	lost := mustHandle(t, s, Request{Op: "command", Line: "drop Accept N1->N3"}).View
	require.Equal(t, Guide{Part: 1, Resume: v.Position}, lost.Guide)

	// The goal can still be reached, by a move that the script does not have.
	followToEnd(t, s, mustHandle(t, s, Request{Op: "command", Line: "fire N1 Commander"}).View)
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
	require.True(t, v.Guide.Foreign)
}
