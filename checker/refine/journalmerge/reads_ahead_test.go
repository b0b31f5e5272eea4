package journalmerge

import (
	"errors"
	"io"
	"path/filepath"
	"slices"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"multipaxos/checker/tracetlc"
	"multipaxos/impl/member/fullsim"
	"multipaxos/impl/paxos"
	"multipaxos/impl/trace"
	"multipaxos/internal/testutil/testenv"
)

// overlappingReads returns the validated trace of distant members that read through a crash.
func overlappingReads(t *testing.T) (h trace.Header, events []trace.Event) {
	o := fullsim.Options{
		Clients: 1, Commands: 5, Delay: 20 * time.Millisecond, Journal: filepath.Join(t.TempDir(), "journals"),
		Load: &fullsim.Load{At: time.Second, For: time.Second, PerSecond: 100, Nodes: []paxos.Address{2}, Reads: 80,
			Size: 20, Deadline: time.Second},
		Faults: []fullsim.Fault{
			{At: time.Second, Kind: fullsim.Cut, Node: 3, For: time.Millisecond},
			{At: 1500 * time.Millisecond, Kind: fullsim.Kill, Node: 2, For: time.Millisecond},
		},
	}
	_, err := fullsim.Run(o)
	require.NoError(t, err)
	result, validated := mergeAndValidate(t, o.Journal)
	requireNoViolation(t, result, validated)

	r, err := trace.Open(filepath.Join(o.Journal, "trace.ndjson"))
	require.NoError(t, err)
	defer r.Close()
	for {
		e, err := r.Next()
		if errors.Is(err, io.EOF) {
			return r.Header(), events
		}
		require.NoError(t, err)
		events = append(events, e)
	}
}

func isAskAhead(e trace.Event) bool { return e.Action == trace.AskAhead }

func TestMergeJournalsWithOverlappingReads(t *testing.T) {
	_, events := overlappingReads(t)
	require.True(t, slices.ContainsFunc(events, isAskAhead))
}

// withReadNumber returns a trace in which event i has another read number, and is otherwise right.
func withReadNumber(events []trace.Event, i int, number uint64) []trace.Event {
	events = slices.Clone(events)
	e := &events[i]
	e.Read, e.Sent = number, slices.Clone(e.Sent)
	for j := range e.Sent {
		e.Sent[j].Message = paxos.Ask{Number: number}
	}
	if e.Action == trace.BeginRead {
		replica := *e.State.Replica
		replica.Reading = number
		e.State.Replica = &replica
	}
	return events
}

func TestLongValidatorsAgreeOnOverlappingReads(t *testing.T) {
	testenv.Need(t, testenv.CI)
	testenv.NeedTLC(t)
	h, events := overlappingReads(t)
	next := func(after int, action string) int {
		i := slices.IndexFunc(events[after+1:], func(e trace.Event) bool { return e.Node == 2 && e.Action == action })
		require.GreaterOrEqual(t, i, 0, action)
		return after + 1 + i
	}
	first := next(0, trace.AskAhead)
	crash, last := next(first, trace.Crash), first
	for i, e := range events[:crash] {
		if e.Node == 2 && isAskAhead(e) {
			last = i
		}
	}

	cases := []struct {
		name   string
		at     int
		number uint64
	}{
		{"asked twice", next(first, trace.AskAhead), events[first].Read},
		{"resumed twice", next(next(first, trace.BeginRead), trace.BeginRead), events[first].Read},
		{"resumed after a crash", next(crash, trace.BeginRead), events[last].Read},
	}
	sources := []tracetlc.Source{tracetlc.Events("valid", h, events)}
	for _, c := range cases {
		s := tracetlc.Events(c.name, h, withReadNumber(events, c.at, c.number))
		s.From, s.To = events[c.at].Seq, events[c.at].Seq
		sources = append(sources, s)
	}

	o := tracetlc.Options{Dir: testenv.Path("spec"), Segment: 60}
	verdicts, err := tracetlc.Compare(t.Context(), sources, o)
	require.NoError(t, err)
	require.True(t, verdicts[0].Passed(), "%v", verdicts[0])
	for i, c := range cases {
		require.Equal(t, events[c.at].Seq, verdicts[i+1].Seq, "%v", verdicts[i+1])
	}

	strict := tracetlc.Events("strict", h, events)
	strict.From, strict.To = events[first].Seq, events[next(first, trace.BeginRead)].Seq
	o.Config = testenv.Path("spec/TraceStrict.cfg")
	verdicts, err = tracetlc.Judge(t.Context(), []tracetlc.Source{strict}, o)
	require.NoError(t, err)
	require.True(t, verdicts[0].Passed(), "%v", verdicts[0])
}
