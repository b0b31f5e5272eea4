package scenario

import (
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"multipaxos/impl/paxos"
	"multipaxos/impl/trace"
	"multipaxos/impl/trace/ballots"
)

// worldAfter plays commands, separated by semicolons, on three nodes of which N1 leads.
func worldAfter(t *testing.T, commands string) *World {
	w := new(World)
	for command := range strings.SplitSeq("cluster 3; bootstrap clean; campaign N1 now; settle;"+commands, ";") {
		require.NoError(t, w.Command(command), command)
	}
	return w
}

func brokenRule(err error) string { return Problem{Err: err}.Rule() }

func TestVotesChooseWithoutDecision(t *testing.T) {
	w := worldAfter(t, `invoke N1 c1#1 "add x 1"; settle N1; inject N2->N2 Accept slot=1 bal=(1,N2) c1#1@N1 "add x 1"`)
	require.Error(t, w.Command("expect chosen slot=1"), "votes of two ballots do not add up")
	require.NoError(t, w.Command("deliver Accept N1->N3"))
	require.NoError(t, w.Command(`expect chosen slot=1 bal=(1,N1) "add x 1"`))

	require.NoError(t, w.Command("inject N3->N3 Accept slot=1 bal=(1,N3) noop"))
	require.Equal(t, "Agreement", brokenRule(w.Command("inject N3->N2 Accept slot=1 bal=(1,N3) noop")))
	require.Error(t, w.Command("expect sent Decision"))
}

func TestVoteBelowPromise(t *testing.T) {
	w := worldAfter(t, `invoke N1 c1#1 "add x 1"; settle N1; campaign N3 now; settle N2 N3`)
	w.Members[1].Node.Acceptor.BallotNum = paxos.NullBallot
	w.words = ballots.Words{} // as if it had sent the Promise without ever noting it
	require.Equal(t, "PromisesNeverFall", brokenRule(w.Command("deliver Accept N1->N2")))
}

func TestRestartKeepsPromisesAndVotes(t *testing.T) {
	w := worldAfter(t, "crash N1")
	w.Members[0].Disk.BallotNum = paxos.NullBallot
	assert.Equal(t, "PromisesNeverFall", brokenRule(w.Command("start N1")))

	w = worldAfter(t, `invoke N1 c1#1 "add x 1"; settle N1; crash N1`)
	w.Members[0].Disk.Accepted = paxos.Slots[paxos.Vote]{}
	assert.Equal(t, "VotesSurvive", brokenRule(w.Command("start N1")))
}

func TestProgressIsAboutWaitingClients(t *testing.T) {
	for commands, want := range map[string]string{
		`invoke N2 c1#1 "add x 1"; drop all`:                                   "Progress",
		`read N2 "get x"; drop all`:                                            "Progress",
		`invoke N2 c1#1 "add x 1"; drop all; invoke N3 c1#1 "add x 1"; settle`: "",
		`invoke N2 c1#1 "add x 1"; drop all; invoke N3 c1#2 "add x 2"; settle`: "",
		`invoke N2 c1#1 "add x 1"; drop all; abandon N2 c1#1`:                  "",
		`invoke N2 c1#1 "add x 1"; drop all; wipe N1; wipe N3`:                 "",
	} {
		w := worldAfter(t, commands)
		for _, m := range w.Members {
			m.Alarms = nil // nothing is ever repeated
		}
		assert.Equal(t, want, brokenRule(w.Command("recover")), commands)
	}
}

func TestHistoryVerdicts(t *testing.T) {
	first := paxos.Answer{ClientID: 1, Seq: 1, Slot: 1, Output: "x=1"}
	oldRead := paxos.Answer{Seq: 1, Slot: 1, Output: "x=0"}
	const call = `invoke N1 c1#1 "add x 1"`

	w := worldAfter(t, call+`; settle; read N2 "get x"`)
	assert.Equal(t, "Linearizability", brokenRule(w.endCall(oldRead)))
	assert.Equal(t, "SameResponse", brokenRule(w.endCall(paxos.Answer{ClientID: 1, Seq: 1, Slot: 2, Output: "x=2"})))

	// No node has executed these calls, so only the search can explain their responses.
	w = worldAfter(t, call+`; read N2 "get x"; invoke N1 c2#1 "add x 10"`)
	assert.NoError(t, w.endCall(paxos.Answer{ClientID: 2, Seq: 1, Slot: 2, Output: "x=11"}))
	assert.NoError(t, w.endCall(first))
	assert.NoError(t, w.endCall(oldRead))

	_, unknown := worldAfter(t, call+`; inject N2->N1 Propose slot=2 c1#1@N2 "add x 2"; settle`).Calls()
	assert.Contains(t, unknown, "one sequence number")

	w = worldAfter(t, `invoke N1 c1#1 "add x 2"`)
	for client := range paxos.ClientID(30) {
		w.beginCall(w.Members[0], trace.Request{Client: 10 + client, Seq: 1}, "add x 2")
	}
	assert.ErrorContains(t, w.endCall(first), "too many orders")
}

func TestResponsesAreCheckedAfterInject(t *testing.T) {
	const forged = `inject N3->N1 Propose slot=1 c9#1@N3 "add x 7"; settle; invoke N2 c1#1 "add x 1"`
	response := func(output string) paxos.Answer { return paxos.Answer{ClientID: 1, Seq: 1, Slot: 2, Output: output} }
	assert.Equal(t, "Linearizability", brokenRule(worldAfter(t, forged).endCall(response("x=15"))))

	// The injected command explains the response, and nobody waits for its own.
	w := worldAfter(t, forged+`; settle; expect answer c1#1 "x=8"; recover`)
	_, unknown := w.Calls()
	assert.Empty(t, unknown)
	assert.Equal(t, "SameResponse", brokenRule(w.endCall(response("x=9"))))

	for commands, want := range map[string]string{
		`invoke N2 c1#1 "add x 1"; inject N3->N1 Propose slot=1 c1#1@N2 "add x 2"; settle`: "one sequence number",
		`inject N1->N2 Welcome slot=9 machine=x=3`:                                         "injected Welcome",
	} {
		_, unknown := worldAfter(t, commands).Calls()
		assert.Contains(t, unknown, want)
	}
	_, unknown = worldAfter(t, "inject N1->N2 Welcome slot=9 machine=junk").Calls()
	assert.Empty(t, unknown, "the node has refused the Welcome")
}
