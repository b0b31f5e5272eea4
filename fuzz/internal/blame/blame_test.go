package blame

import (
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"multipaxos/checker/tracepage/suspect"
	"multipaxos/internal/testutil/testenv"
)

// TestMutants in fuzz/savedrun judges the suspects of all known bugs.

func read(t *testing.T, bug string) *Source {
	s, err := Read(testenv.Root(), bug)
	require.NoError(t, err)
	return s
}

func assigning(e suspect.Excerpt) (lines []string) {
	for _, l := range e.Lines {
		if l.Assigns {
			lines = append(lines, strings.TrimSpace(l.Text))
		}
	}
	return lines
}

func TestMarksAssignmentInBothLanguages(t *testing.T) {
	suspects := read(t, "").suspectsOfStep(suspect.Step{
		Action: "ReceivePrepare", Conjunct: "acceptor", Field: "acceptor.ballot_num", Expected: "(2,N1)", Found: "(1,N1)",
	})
	require.Len(t, suspect.Code(suspects), 2)
	s := suspects[0]
	assert.Equal(t, "(*Acceptor).HandlePrepare", s.Go[0].Name)
	assert.Equal(t, []string{"a.BallotNum = m.BallotNum"}, assigning(s.Go[0]))
	assert.Equal(t, "AcceptorHandlePrepare", s.Spec[0].Name)
	require.Len(t, assigning(s.Spec[0]), 1)
	assert.Contains(t, assigning(s.Spec[0])[0], "!.acceptor.ballotNum = m.ballotNum")
	assert.False(t, s.LacksAssignment)
	assert.True(t, suspects[1].IsBystander)
}

// No handler of a Decision calls stepDown: the node does, after them. And without the deleted line,
// only the specification says where the field should be assigned.
func TestFindsDeletedAssignmentAfterTheHandlers(t *testing.T) {
	suspects := read(t, "still-active").suspectsOfStep(suspect.Step{
		Action: "ReceiveDecision", Conjunct: "leader", Field: "leader.active", Expected: "false", Found: "true",
	})
	assert.True(t, suspects[0].LacksAssignment)
	assert.Regexp(t, `^\(\*Leader\).restartPhase1 \S+ \(\*Leader\).stepDown `, strings.Join(suspect.Code(suspects), " "))
}

// The page says in red that an assignment is missing, which must never be said of the right code.
func TestRightCodeLacksNoAssignment(t *testing.T) {
	s := read(t, "")
	var steps []suspect.Step
	for field := range strings.FieldsSeq(`acceptor.ballot_num acceptor.accepted[1] acceptor.first acceptor.decided
		replica.slot replica.next_slot replica.proposals[1] replica.decisions[1] replica.leader replica.first
		replica.sessions[1] replica.voters[1] replica.reading replica.told leader.ballot_num leader.active
		leader.proposals[1] scout.ballot_num scout.promised scout.accepted_proposals[1] commanders[1] requesters[1]
		bootstrap.peer bootstrap.decisions[1] seed.disks[1]`) {
		steps = append(steps, suspect.Step{Field: field}, suspect.Step{Field: field, Found: "none"})
		if strings.HasPrefix(field, "acceptor.") {
			steps = append(steps, suspect.Step{Conjunct: "disk", Field: field})
		}
	}
	for _, field := range []string{"scouted", "slot", "state", "first"} {
		steps = append(steps, suspect.Step{Conjunct: "disk", Field: field})
	}
	for message := range strings.FieldsSeq(`Propose Prepare Promise Accept Accepted Preempted Decision Active Join
		Welcome Ask Told`) {
		steps = append(steps, suspect.Step{Conjunct: "msgs", Expected: "N1->N2 " + message})
	}

	for _, step := range append(steps, suspect.Step{Conjunct: "answers"}) {
		a := analysis{Source: s, target: targetOf(step)}
		assert.True(t, slices.ContainsFunc(s.functions, func(f *function) bool { return len(a.assignments(f)) > 0 }),
			"nothing assigns %v", step)
		for _, f := range s.functions {
			assert.False(t, a.lacksAssignment(f), "%s, for %v", f.name, step)
		}
	}
}

func TestNoSuspectsWithoutSource(t *testing.T) {
	s, err := Read(t.TempDir(), "")
	require.Error(t, err)
	assert.Nil(t, s.suspectsOfStep(suspect.Step{Action: "ReceivePrepare"}))
}

func TestNamesHelpers(t *testing.T) {
	s := read(t, "")
	for helper, step := range map[string]suspect.Step{
		"Ballot.Less":             {Action: "ReceivePrepare", Field: "acceptor.ballot_num"},
		"Voters.IsQuorum":         {Action: "ReceivePromise", Field: "leader.active"},
		"Voted.apply":             {Action: "CrashRestart", Field: "acceptor.ballot_num"},
		"(*Node).trackWrites":     {Action: "ReceiveJoin", Conjunct: "msgs", Expected: "N1->N2 Welcome"},
		"(*Leader).stepDown":      {Action: "FireCommanderSendAccept", Field: "role", Found: "no such role"},
		"(*Replica).canCampaign":  {Action: "FireReplicaCampaign", Conjunct: "action", Field: "role"},
		"(*Leader).resumeWaiting": {Action: "Fire", Conjunct: "action", Field: "action"},
	} {
		helpers := suspect.Helpers(s.suspectsOfStep(step))
		assert.Contains(t, strings.Join(helpers, "\n"), helper+" ")
		assert.LessOrEqual(t, len(helpers), 8)
		assert.NotRegexp(t, `slots\.go|chunk\.go|byclient\.go`, helpers)
	}
}

// Two entry points take the step FireReplicaWriteCheckpoint, and neither calls the other.
func TestStartsFromTheEntryPointThatRan(t *testing.T) {
	s := read(t, "")
	step := suspect.Step{Action: "FireReplicaWriteCheckpoint", Conjunct: "disk", Field: "state.sessions[1].seq"}
	assert.Equal(t, []string{"Replica.WriteCheckpoint", "Replica.WriteState", "Replica.compact", "Replica.Fire"},
		codeOf(s, step))

	step.IsBackground = true
	assert.Equal(t, []string{"Node.Snapshot", "Node.Compact", "Replica.compact"}, codeOf(s, step))
	step.Field = "first"
	assert.Equal(t, []string{"Node.Compact", "Replica.compact"}, codeOf(s, step))
}

func TestLeavesOutTheHandlersOfAbsentRoles(t *testing.T) {
	s := read(t, "")
	step := suspect.Step{Action: "ReceiveJoin", Conjunct: "msgs", Expected: "N1->N2 Welcome"}
	assert.Contains(t, codeOf(s, step), "Seed.HandleJoin")
	step.Absent = []string{"Seed", "Bootstrap"}
	assert.NotContains(t, codeOf(s, step), "Seed.HandleJoin")
	assert.Contains(t, codeOf(s, step), "Replica.HandleJoin")
}

// codeOf returns the names in the line "code" of a report, as in "Leader.stepDown".
func codeOf(s *Source, step suspect.Step) (names []string) {
	for _, line := range suspect.Code(s.suspectsOfStep(step)) {
		names = append(names, strings.NewReplacer("(*", "", ")", "").Replace(strings.Fields(line)[0]))
	}
	return names
}

func TestSuspectsOfStuckCluster(t *testing.T) {
	s := read(t, "")
	for want, stuck := range map[string]suspect.Stuck{
		"campaignIfWanted": {LostTimers: []suspect.Timer{{Role: "Replica", Kind: "ElectionTimeout", Flag: "plan"}}},
		"HandleStalled":    {},
		"watchRoute":       {HasHeartbeats: true},
	} {
		assert.Contains(t, strings.Join(suspect.Code(s.suspectsOfStuck(stuck)), "\n"), want)
	}
	for _, name := range slices.Concat(electionRules, routeRules, ubiquitous) {
		assert.Len(t, s.named(name), 1, "%s was renamed", name)
	}
}

// A verdict on the argument for safety has no field, and its step may reach far beyond a handler.
func TestNamesTheCodeThatAnInvariantRestricts(t *testing.T) {
	s := read(t, "")
	for _, c := range []struct{ action, invariant, want string }{
		{"ReceiveAsk", "AcceptorsTellTruth", "HandleAsk"},
		{"ReceiveDecision", "LeadersPromised", "restartPhase1"},
		{"ReceivePromise", "ProposalsSafe", "HandleAdopted"},
		{"ReceiveAccepted", "ChosenInOneBallot", "HandleAccepted"},
		{"ReceiveAccepted", "QuorumsIntersect", "HandleAccepted"},
		{"ReceiveDecision", "ReadsConfirmed", "stateIsCurrent"},
		{"ReceiveDecision", "SessionsNeverFall", "recordOutput"},
	} {
		suspects := s.suspectsOfStep(suspect.Step{Action: c.action, Conjunct: c.invariant})
		assert.Contains(t, strings.Join(suspect.Code(suspects), " "), c.want, c.invariant)
	}
}
