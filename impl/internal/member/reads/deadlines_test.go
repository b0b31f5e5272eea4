package reads

import (
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"multipaxos/impl/internal/member/call"
)

// For a reported timeout the leader proposes less, which helps only a query that awaits the state.
func TestTimeoutIsReportedOnlyIfTheWaitForTheStateEndangersIt(t *testing.T) {
	const wait, tight = 900 * time.Millisecond, time.Second
	for name, test := range map[string]struct {
		timeout, want time.Duration
		steps         string
	}{
		"a slow read":              {tight, tight, "wait read"},
		"it gives up on the read":  {tight, tight, "wait cancel"},
		"a patient caller":         {time.Hour, 0, "wait read"},
		"no deadline":              {0, 0, "wait read"},
		"it waits for the applier": {tight, 0, "read wait cancel"},
		"it is slow itself":        {tight, 0, "read run wait cancel"},
	} {
		q, c := newReadQueueTest(t), &call.Call{Query: true}
		if test.timeout > 0 {
			c.Deadline = q.env.Now.Add(test.timeout)
		}
		require.NoError(t, q.AddQuery(c))
		steps := map[string]func(){
			"wait":   func() { q.env.Now = q.env.Now.Add(wait) },
			"read":   func() { q.read(0) },
			"run":    func() { q.TakeReady() },
			"cancel": func() { q.Cancel(c) },
		}
		for step := range strings.FieldsSeq(test.steps) {
			steps[step]()
		}
		require.Equal(t, test.want, q.ShortestTimeout(), name)
	}
}

func TestQueryThatCannotFinishInTimeYieldsToOneThatCan(t *testing.T) {
	const cost = time.Minute
	q := newReadQueueTest(t)
	q.add("first", 0)
	require.NoError(t, q.AddQuery(&call.Call{Query: true, Deadline: q.env.Now.Add(cost + cost/4)}))
	for range 10 {
		q.add("patient", 0)
	}
	q.read(0)
	q.TakeReady()
	q.env.Now = q.env.Now.Add(cost)
	q.FinishServing(make([]call.Response, 1), call.NewResponseQueue(nil))
	require.Equal(t, "patient", q.serve(1))
}
