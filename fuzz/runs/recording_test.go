package runs

import (
	"fmt"
	"os"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"multipaxos/checker/linear"
	"multipaxos/checker/tracepage"
	"multipaxos/fuzz/runs/faultyroles"
	"multipaxos/impl/sim"
)

func TestFindingKeepsAllItsLines(t *testing.T) {
	findings := []tracepage.Finding{
		{Property: "Expectation", Text: "messages are in flight:\n  N1->N2 Active\n  N1->N3 Active\n", Event: 7},
		{Property: "Agreement", Text: "two values"},
	}
	assert.Equal(t, "FAILED Expectation: messages are in flight: (event 7)\n  N1->N2 Active\n  N1->N3 Active\n"+
		"then Agreement: two values\n", describeFindings(findings))
}

// The history is linearizable, because the write that the read has missed has no response.
func TestPageWithoutTraceDrawsTheReadThatFailed(t *testing.T) {
	h := linear.NewRecorder(linear.Header{Machine: "kv", Initial: "kv 1"})
	for seq := uint64(1); seq <= 40; seq++ {
		h.Call(time.Duration(seq), 1, seq, "N1", fmt.Sprint("put a ", seq))
		h.Return(time.Duration(seq), 1, seq, "N1", fmt.Sprint("ok ", seq), seq)
	}
	h.Call(41, 1, 41, "N1", "put a 41")
	h.Call(42, 2, 1, "N2", "get a")
	h.Read(43, 2, 1, "N2", "ok 40", 41)
	r := Recording{History: h.History(), Violation: &sim.Violation{Property: sim.ReadsSeeAll}}
	_, files, err := r.Save(t.TempDir())
	require.NoError(t, err)
	text, err := os.ReadFile(files.HTML)
	require.NoError(t, err)
	assert.True(t, strings.Contains(string(text), `"Metadata":"client 2 seq 1 `)) // Contains would print the page
}

func TestRecordingFailsWithItsTrace(t *testing.T) {
	record := func(s Run) (string, *linear.History) {
		var text strings.Builder
		o, err := s.Do(&text)
		require.NoError(t, err)
		return text.String(), o.History
	}
	s := Run{Machine: "kv", Nodes: 3, Clients: 1, Operations: 1}
	right, history := record(s)
	s.Roles = faultyroles.Plants["forgetful"]
	wrong, _ := record(s)
	panicked := strings.Replace(right, `"action":"End"`, `"action":"End","text":"NoPanic: planted"`, 1)
	for text, want := range map[string]string{right: "^$", wrong: "^FAILED Refinement", panicked: "^FAILED Trace"} {
		failure, _, err := Recording{Trace: text, History: history}.Save(t.TempDir())
		require.NoError(t, err)
		assert.Regexp(t, want, failure)
		failure, err = Recording{Trace: text, History: history}.Check()
		require.NoError(t, err)
		assert.Regexp(t, want, failure)
	}
}
