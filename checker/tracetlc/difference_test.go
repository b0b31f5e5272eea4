package tracetlc

import (
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"multipaxos/impl/paxos"
	"multipaxos/impl/trace"
	"multipaxos/internal/testutil/testenv"
)

func TestVerdictOnMessagesShowsOnlyTheirDifference(t *testing.T) {
	testenv.Need(t, testenv.CI)
	testenv.NeedTLC(t)
	h, events := recordTrace(t, 3, 0, 4)
	at := slices.IndexFunc(events, func(e trace.Event) bool {
		isOther := func(m trace.Message) bool { _, ok := m.Message.(paxos.Prepare); return !ok }
		return len(e.Sent) == 3 && e.Left == 3 && !slices.ContainsFunc(e.Sent, isOther)
	})
	require.Positive(t, at, "no step sends only three Prepares")
	edited := func(name string, edit func(e *trace.Event)) Source {
		copied := slices.Clone(events)
		copied[at].Sent = slices.Clone(copied[at].Sent)
		edit(&copied[at])
		source := Events(name, h, copied)
		source.From, source.To = copied[at].Seq, copied[at].Seq
		return source
	}
	verdicts, err := Judge(t.Context(), []Source{
		edited("replaced", func(e *trace.Event) { e.Sent[1].Message = paxos.Active{Slot: 9} }),
		edited("repeated", func(e *trace.Event) {
			e.Sent, e.Left = append(e.Sent, trace.Message{ID: e.Sent[2].ID + 1, Envelope: e.Sent[0].Envelope}), 4
		}),
	}, testOptions)
	require.NoError(t, err)
	replaced := verdicts[0].String()
	assert.Regexp(t, `msgs\n  only in the specification  \{.*"Prepare".*\}\n  only in the trace +\{.*"Active".*\}\n`,
		replaced)
	assert.Equal(t, 2, strings.Count(replaced, "type |->"), replaced)
	assert.Contains(t, verdicts[1].String(), "msgs count\n  want  3\n  found 4\n")
}
