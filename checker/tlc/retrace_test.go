package tlc

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"multipaxos/checker/tlc/tlavalue"
	"multipaxos/internal/testutil/testenv"
)

// drawing returns the drawn counterexample to an invariant, in the reduced model votes. The module
// Mine has the definitions, and next replaces the model's steps.
func drawing(t *testing.T, definitions, next string) string {
	testenv.Need(t, testenv.CI)
	testenv.NeedTLC(t)
	t.Setenv(ResultsVariable, results)
	dir := t.TempDir()
	require.NoError(t, os.CopyFS(dir, os.DirFS(protocolSpec)))
	e := protocolModels(t, "votes")[0]
	text, err := os.ReadFile(filepath.Join(dir, e.Cfg))
	require.NoError(t, err)
	config, _, _ := strings.Cut(strings.Replace(string(text), "VotesNext", next, 1), "\nINVARIANTS")
	require.Contains(t, config, "Kept <- Useful")
	e.Module, e.Cfg = "Mine.tla", "Mine.cfg"
	for name, text := range map[string]string{
		e.Module: "---- MODULE Mine ----\nEXTENDS MC\n" + definitions + "\n====\n",
		e.Cfg:    config + "\nINVARIANT Mine\n",
	} {
		require.NoError(t, os.WriteFile(filepath.Join(dir, name), []byte(text), 0o644))
	}
	checks, err := CheckModels(t.Context(), dir, []Entry{e}, 1, Reporter{})
	require.NoError(t, err)
	require.Equal(t, "Mine", checks[0].Result.Property)
	drawn, _ := checks[0].drawCounterexample(t.Context(), dir)
	return drawn
}

func TestOtherSpecificationIsDrawnAsChanges(t *testing.T) {
	r := Result{Trace: []tlavalue.State{{Number: 1, Action: "Init", Vars: ParseState("x = 1")}}}
	text, _ := Check{Result: r}.drawCounterexample(t.Context(), "")
	require.Equal(t, "  1 Init\n      x = 1\n", text)
}

// After a vote, the reduction replaces the Accept by a Prepare that nobody has sent.
func TestLongDrawingShowsNoStandIn(t *testing.T) {
	text := drawing(t, `Mine == acceptor[3].accepted = Empty`, "VotesNext")
	sentBy := map[string]string{
		"ReceivePropose": "Prepare", "ReceivePrepare": "Promise|Preempted", "ReceivePromise": "Accept",
		"ReceiveAccept": "Accepted|Preempted",
	}
	action := ""
	for line := range strings.Lines(text) {
		if _, step, ok := strings.Cut(line, " Receive"); ok {
			action = "Receive" + strings.Fields(step)[0]
			assert.Regexp(t, `^\w+ (\(\d,N\d\) |slot=\d )`, step, "the step must name its message")
		} else if _, sent, ok := strings.Cut(line, " sends "); ok {
			assert.Regexp(t, "^("+sentBy[action]+") ", sent, "sent by %s\n%s", action, text)
		}
	}
	assert.Equal(t, "ReceiveAccept", action)
}

// The reduction erases the sender of a Preempted. Here that cannot be N1, which receives it.
func TestLongDrawingShowsWhoRejects(t *testing.T) {
	text := drawing(t, `Mine == leader[1].ballotNum.n = 1 \/ acceptor[1].ballotNum.leader = 2`, "VotesNext")
	assert.Regexp(t, `●◀.*┤ .*ReceivePreempted `, text)
}

func TestLongDrawingOmitsMessagesThatItCannotRetrace(t *testing.T) {
	text := drawing(t, `Mine == \A n \in Nodes : crashes = 0 \/ acceptor[n].ballotNum = NullBallot
MyNext == VotesNext \/ (crashes = 0 /\ \E n \in Nodes : Restart(n, Node(n)))`, "MyNext")
	assert.Contains(t, text, "acceptor.ballotNum=(1,N")
	assert.Contains(t, text, "no messages are shown")
	assert.NotContains(t, text, " sends ")
}

// The scripts of MCDetours.tla call at nodes that are no Callers.
func TestLongDrawingShowsCallAtAnyNode(t *testing.T) {
	text := drawing(t, `ASSUME 3 \notin Callers
Mine == requester[3] = {}
MyNext == \E c \in Commands : Step(3, NodeInvoke(Node(3), c))`, "MyNext")
	assert.Contains(t, text, " Invoke")
	assert.Contains(t, text, " sends Propose ")
}
