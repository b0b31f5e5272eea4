package explain_test

import (
	"regexp"
	"slices"
	"strconv"
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"multipaxos/checker/linear"
	"multipaxos/checker/linear/figure"
	"multipaxos/checker/refine"
	"multipaxos/checker/tracepage"
	"multipaxos/checker/tracepage/suspect"
	"multipaxos/fuzz/internal/explain"
	"multipaxos/fuzz/savedrun"
	"multipaxos/impl/sim/probe"
	"multipaxos/impl/trace"
	"multipaxos/internal/testutil/testenv"
)

// In this run, two nodes lead at once, and each gets another deposit decided in slot 2. A client's
// text stays text.
func TestStoryHasBothLeadersAndBothDecisions(t *testing.T) {
	f, err := savedrun.Read(testenv.Path("histories/lowest-vote.txtar"))
	require.NoError(t, err)
	hostile := strings.NewReplacer("deposit alice 30", `deposit \u003cdave\u003e 30`)
	history, err := linear.Read(strings.NewReader(hostile.Replace(f.History)), "history")
	require.NoError(t, err)
	story, err := explain.Run{
		Verdict: tracepage.Verdict{Findings: []tracepage.Finding{{Property: "Agreement", Text: "<dave>"}}},
		History: history, Report: &linear.Report{}, Notes: []string{"<dave>"},
		Trace: func() (*trace.Reader, error) {
			return trace.Read(strings.NewReader(hostile.Replace(f.Trace)), "trace")
		},
	}.Story()
	require.NoError(t, err)

	decisions, leaders := story.Figure.Decisions, story.Figure.Leaders
	require.Len(t, decisions, 2)
	assert.Equal(t, "deposit <dave> 30", decisions[0].Text)
	assert.Equal(t, "deposit alice 10", decisions[1].Text)
	assert.Less(t, decisions[0].Start, decisions[1].Start)
	last, before := leaders[len(leaders)-1], leaders[len(leaders)-2]
	assert.NotEqual(t, before.Row, last.Row)
	assert.Less(t, last.Start, before.End, "the terms overlap")

	assert.Equal(t, 2, strings.Count(string(story.Figure.Beside), "<b>chosen</b>"))
	for _, part := range []string{string(story.Explanation), string(story.Figure.Beside), string(story.Figure.Below)} {
		assert.Contains(t, part, "&lt;dave&gt;")
		assert.NotContains(t, part, "<dave>")
	}
}

// In every run of the gallery, bars are drawn in the order of the events at which they begin.
func TestBarsFollowTheOrderOfTheTrace(t *testing.T) {
	files, names, err := savedrun.ReadGallery(testenv.Path("histories"))
	require.NoError(t, err)
	firstEvent := regexp.MustCompile(`event (\d+)`)
	eventOf := func(bar figure.Bar) int {
		event, err := strconv.Atoi(firstEvent.FindStringSubmatch(bar.Details)[1])
		require.NoError(t, err)
		return event
	}
	for i, f := range files {
		history, err := linear.Read(strings.NewReader(f.History), "history")
		require.NoError(t, err)
		// As in the history of a scenario, only calls and responses are left.
		history.Events = slices.DeleteFunc(history.Events, func(e linear.Event) bool {
			return e.Kind == linear.Note || e.Kind == linear.Decided
		})
		story, err := explain.Run{
			Verdict: tracepage.Verdict{Findings: []tracepage.Finding{{Property: "Agreement"}}},
			History: history, Report: &linear.Report{},
			Trace: func() (*trace.Reader, error) { return trace.Read(strings.NewReader(f.Trace), "trace") },
		}.Story()
		require.NoError(t, err)

		bars := slices.Concat(story.Figure.Leaders, story.Figure.Decisions)
		for _, a := range bars {
			for _, b := range bars {
				if eventOf(a) < eventOf(b) {
					assert.Less(t, a.Start, b.Start, "%s: %s; %s", names[i], a.Details, b.Details)
				}
			}
		}
	}
}

func TestStoryHasTheStuckCallBesideTheDrawing(t *testing.T) {
	f, err := savedrun.Read(testenv.Path("histories/lowest-vote.txtar"))
	require.NoError(t, err)
	history, err := linear.Read(strings.NewReader(f.History), "history")
	require.NoError(t, err)
	history.Events = append(history.Events, linear.Event{Kind: linear.Call, Client: 99, Node: "N2", Input: "<dave>"})
	story, err := explain.Run{
		Verdict: tracepage.Verdict{Findings: []tracepage.Finding{{Property: "Liveness"}}},
		History: history, Report: &linear.Report{},
		Stuck: &probe.Report{Client: 99, Call: "<dave>", Nodes: []string{"N1 campaigns"}},
		Trace: func() (*trace.Reader, error) { return trace.Read(strings.NewReader(f.Trace), "trace") },
	}.Story()
	require.NoError(t, err)

	assert.Equal(t, "c99 at N2: <dave> -> no response", story.Figure.Stuck.Text)
	assert.Contains(t, story.Explanation, "&lt;dave&gt;")
	assert.Contains(t, story.Figure.Beside, "N1 campaigns")
}

// If the specification breaks an invariant too, then the code does not differ from it.
// An Acceptor's promise exists in memory and on the disk. If only the write is missing, the page
// must not say that the assignment is.
func TestStorySaysWhereTheWrongFieldIs(t *testing.T) {
	f, err := savedrun.Read(testenv.Path("histories/lowest-vote.txtar"))
	require.NoError(t, err)
	history, err := linear.Read(strings.NewReader(f.History), "history")
	require.NoError(t, err)
	for conjunct, want := range map[string]struct{ field, line string }{
		refine.Acceptor: {"For acceptor.ballot_num in memory,", "a line to set acceptor.ballot_num,"},
		refine.Disk:     {"For acceptor.ballot_num on the disk,", "a line to write acceptor.ballot_num to the disk,"},
	} {
		wrong := tracepage.WrongStep(&refine.Verdict{Seq: 9, Action: "ReceivePrepare", Conjunct: conjunct,
			Field: "acceptor.ballot_num", Expected: "(2,N1)", Found: "(1,N1)"})
		wrong.Suspects = []suspect.Suspect{{Go: []suspect.Excerpt{{}}, LacksAssignment: true}}
		story, err := explain.Run{
			Verdict: tracepage.Verdict{Findings: []tracepage.Finding{wrong}}, History: history, Report: &linear.Report{},
			Trace: func() (*trace.Reader, error) { return trace.Read(strings.NewReader(f.Trace), "trace") },
		}.Story()
		require.NoError(t, err)
		assert.Contains(t, story.Explanation, want.field)
		assert.Contains(t, story.Figure.Below, want.line)
	}
}

func TestStoryNamesTheBrokenInvariant(t *testing.T) {
	f, err := savedrun.Read(testenv.Path("histories/lowest-vote.txtar"))
	require.NoError(t, err)
	history, err := linear.Read(strings.NewReader(f.History), "history")
	require.NoError(t, err)
	for want, v := range map[string]refine.Verdict{
		"N2 omits its vote. The rule: Report all votes.": {
			Conjunct: "AcceptorsTellTruth", Expected: "Report all votes.", Found: "N2 omits its vote"},
		"For slot 2, the invariant requires x, but the step has y.": {
			Conjunct: "DecidedChosen", Field: "slot 2", Expected: "x", Found: "y"},
	} {
		v.Seq, v.Action, v.IsInvariant = 9, "ReceivePrepare", true
		wrong := tracepage.WrongStep(&v)
		wrong.Suspects = []suspect.Suspect{{Go: []suspect.Excerpt{{IsEdited: true}}}}
		verdict, err := tracepage.Verdict{Findings: []tracepage.Finding{wrong}}.With(nil, nil)
		require.NoError(t, err)
		story, err := explain.Run{
			Verdict: verdict, History: history, Report: &linear.Report{},
			Trace: func() (*trace.Reader, error) { return trace.Read(strings.NewReader(f.Trace), "trace") },
		}.Story()
		require.NoError(t, err)

		assert.Equal(t, "event 9 violates "+v.Conjunct, verdict.Title)
		assert.Contains(t, story.Failure, v.Conjunct)
		assert.Contains(t, story.Explanation, v.Conjunct+" is broken")
		assert.Contains(t, story.Explanation, want)
		assert.Contains(t, story.Explanation, "may lie in an earlier step")
		assert.Contains(t, story.Figure.Below, "The step that breaks "+v.Conjunct)
		assert.Regexp(t, "(?s)These functions are a guess.*edited since the last commit", story.Figure.Below)
		assert.NotRegexp(t, "(?i)first wrong step|but the code has", story.Explanation+story.Figure.Below)
	}
}

func TestStoryQuotesOnlyRealResponses(t *testing.T) {
	f, err := savedrun.Read(testenv.Path("histories/lowest-vote.txtar"))
	require.NoError(t, err)
	history, err := linear.Read(strings.NewReader(f.History), "history")
	require.NoError(t, err)
	bad := &linear.Counterexample{Rule: linear.RuleOrder, Want: "another response",
		Operation: &linear.Operation{Client: 1, Input: "get-balance alice", Output: "ok 7"}}
	story, err := explain.Run{
		Verdict: tracepage.Verdict{Findings: []tracepage.Finding{{Property: "Linearizability"}}},
		History: history, Report: &linear.Report{Verdict: linear.Violation, Counterexample: bad},
		Trace: func() (*trace.Reader, error) { return trace.Read(strings.NewReader(f.Trace), "trace") },
	}.Story()
	require.NoError(t, err)
	assert.Contains(t, story.Failure, "which no order of the operations explains")
}

func TestStoryDoesNotCallSlotOrderLinearizability(t *testing.T) {
	f, err := savedrun.Read(testenv.Path("histories/lowest-vote.txtar"))
	require.NoError(t, err)
	history, err := linear.Read(strings.NewReader(f.History), "history")
	require.NoError(t, err)
	bad := &linear.Counterexample{Operation: &linear.Operation{Client: 1, Input: "get-balance alice", Output: "ok 7"}}
	story, err := explain.Run{
		Verdict: tracepage.Verdict{Findings: []tracepage.Finding{{Property: "SlotOrder", Text: "another order"}}},
		History: history, Report: &linear.Report{Verdict: linear.Violation, Counterexample: bad},
		Trace: func() (*trace.Reader, error) { return trace.Read(strings.NewReader(f.Trace), "trace") },
	}.Story()
	require.NoError(t, err)
	assert.Equal(t, "SlotOrder: another order", story.Failure)
}
