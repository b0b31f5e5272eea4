package line

import (
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"multipaxos/checker/refine"
	"multipaxos/fuzz/episode"
	"multipaxos/fuzz/episode/fuzzinput"
	"multipaxos/fuzz/episode/steer"
	"multipaxos/fuzz/runs"
	"multipaxos/fuzz/runs/faultyroles"
	"multipaxos/fuzz/shrink"
	"multipaxos/impl/paxos"
)

func runTyped(t *testing.T, text string, roles paxos.Constructors) *runs.Outcome {
	moves, err := fuzzinput.ParseSchedule([]byte(text))
	require.NoError(t, err)
	moves.Roles = roles
	o, err := moves.AsRun().Do(nil)
	require.NoError(t, err)
	return o
}

func searchFor(t *testing.T, found *runs.Outcome) *Search {
	s := NewSearch(t.Context(), found, true)
	require.NoError(t, s.Continue(shrink.Options{Budget: 500_000}))
	return s
}

func TestLineShowsAWrongResponse(t *testing.T) {
	roles := faultyroles.Plants["forgetful"]
	found := runTyped(t, "MOVES3b00 b", roles)
	s := searchFor(t, found)
	require.NotNil(t, s.Best)
	assert.LessOrEqual(t, len(s.Best.Moves), 10, s.Best.Line)

	typed := runTyped(t, s.Best.String(), roles)
	assert.Equal(t, found.WrongStep().Action, typed.WrongStep().Action)
	assert.NotNil(t, typed.WrongResponse())
	assert.Empty(t, runTyped(t, s.Best.String(), paxos.Constructors{}).Failure())

	harm, err := s.Harm.Outcome.Do(nil)
	require.NoError(t, err)
	assert.NotNil(t, harm.WrongResponse())
}

// Deleting moves leads to the empty line, whose recovery bootstraps the cluster and so fails too.
func TestShortenedLineFailsInItsMoves(t *testing.T) {
	found := runTyped(t, "MOVES3b00 b $", faultyroles.Plants["forgetful"])
	s := NewSearch(t.Context(), found, false)
	s.options.Budget = 100_000
	short := s.shorten(s.run(Line{"3b00", strings.Fields("1b 2c . 3e . 3c . 1k . 1c . 2k .")}))
	assert.False(t, short.FailsInRecovery(), short.Line)
}

// Such a run ends before the simulator asks for the first move.
func TestPanicAtTheStartNeedsNoMoves(t *testing.T) {
	roles := paxos.DefaultRoles()
	roles.Bootstrap = func(*paxos.Node, *paxos.Durable) paxos.Role { panic("a bug") }
	s := NewSearch(t.Context(), runTyped(t, "MOVES3b00 b", roles), true)
	require.NoError(t, s.Continue(shrink.Options{Budget: 10_000}))
	require.NotNil(t, s.Best)
	assert.Empty(t, s.Best.Moves)
	assert.False(t, s.Best.FailsInRecovery())
}

// With two bugs, most lines show the one that was not found.
func TestNoLineForAnotherFailure(t *testing.T) {
	found := runTyped(t, "MOVES3b00 b $", faultyroles.Plants["forgetful"])
	found.WrongStep().Field = "replica.reading"
	s := searchFor(t, found)
	assert.Nil(t, s.Best)
	assert.NotNil(t, s.Harm)
}

func TestFailsAlike(t *testing.T) {
	step := func(action, field string) *runs.Outcome {
		return &runs.Outcome{Failures: []runs.Failure{runs.StepFailure(&refine.Verdict{Action: action, Field: field})}}
	}
	violation := func(property string) *runs.Outcome {
		return &runs.Outcome{Failures: []runs.Failure{{Property: property}}}
	}
	found := step("ReceivePrepare", "sent[0].votes[7].ballot_num")
	assert.True(t, failsAlike(found, step("ReceivePrepare", "sent[1].votes[2]")))
	assert.False(t, failsAlike(found, step("ReceivePrepare", "sent[0].slot")))
	assert.False(t, failsAlike(found, step("ReceiveAccept", "sent[0].votes[7].ballot_num")))
	assert.False(t, failsAlike(found, violation("Agreement")))
	assert.True(t, failsAlike(violation("Liveness"), violation("Liveness")))
	assert.False(t, failsAlike(violation("Liveness"), violation("Agreement")))
	assert.False(t, failsAlike(violation("Liveness"), &runs.Outcome{}))
}

func TestTrialKnowsWhereItFails(t *testing.T) {
	s := NewSearch(t.Context(), runTyped(t, "MOVES3b00 b $", faultyroles.Plants["forgetful"]), true)
	assert.True(t, s.run(Line{Cluster: "3b00"}).FailsInRecovery())
	assert.False(t, s.run(Line{"3b00", []string{"1b"}}).FailsInRecovery())
	assert.False(t, s.run(Line{"3b00", []string{"1b", "2w", "3w"}}).isUsable(), "the second wipe is refused")
}

// The search would silently skip the lines of a mistyped phrase.
func TestPhrasesAreMoves(t *testing.T) {
	for seed := range uint64(2000) {
		a := author{Dice: steer.NewDice(seed)}
		a.learn(Line{"7b00", []string{"1b", "47r", "."}})
		for _, move := range a.moves(3, 10) {
			require.NoError(t, episode.Moves{List: move}.Validate())
			require.Regexp(t, `^[1-3]*\D$`, move)
		}
	}
}
