package runs

import (
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
)

func TestScriptedCalls(t *testing.T) {
	s := Run{Machine: "bank", Nodes: 1, Clients: 1, Operations: 4, KeepGoing: true,
		Calls: [][]Call{{CallDeposit, CallRead, CallSpend}, nil}}
	o, err := s.Do(nil)
	require.NoError(t, err)
	assert.Empty(t, o.Failure())
	var outputs []string
	for _, op := range o.History.Operations() {
		outputs = append(outputs, op.Output)
	}
	// The client reads when its script is over, and so does the client that every run adds at its
	// end.
	assert.Equal(t, []string{"ok 110", "ok 110", "ok 10 200", "ok 10", "ok 10"}, outputs)

	text := s.String()
	assert.Contains(t, text, "\nkeep-going\ncalls deposit read spend\ncalls\nend\n")
	parsed, err := ParseSchedule("f", text)
	require.NoError(t, err)
	assert.Equal(t, s, parsed)

	for bad, want := range map[string]string{
		strings.Replace(text, "spend", "steal", 1):                         `f:10: unknown call "steal"`,
		strings.Replace(text, "bank", "kv", 1):                             "f:10: calls are bank operations",
		strings.Replace(text, "calls\n", strings.Repeat("calls\n", 99), 1): "f:18: calls are listed for 9 clients",
	} {
		_, err := ParseSchedule("f", bad)
		assert.ErrorContains(t, err, want)
	}
}
