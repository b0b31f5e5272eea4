package tracetlc

import (
	"os"
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"multipaxos/impl/paxos"
	"multipaxos/impl/trace"
	"multipaxos/internal/testutil/onefield"
	"multipaxos/internal/testutil/testenv"
)

func TestEveryFieldOfARoleIsWritten(t *testing.T) {
	for _, p := range onefield.Pairs[trace.State]() {
		w := &writer{names: newNames([]paxos.Address{1, 2}), executed: newExecution("kv", 0)}
		assert.NotEqual(t, w.changes(trace.State{}, p.Zero), w.changes(trace.State{}, p.Changed), p.Name)
		assert.NotEmpty(t, w.changes(p.Zero, p.Changed), p.Name)
	}
}

// TLC compares only the fields that Fields names.
func TestTraceModuleNamesEveryField(t *testing.T) {
	module, err := os.ReadFile(testenv.Path("spec/Trace.tla"))
	require.NoError(t, err)
	_, fields, _ := strings.Cut(string(module), "\nFields ==")
	fields, _, _ = strings.Cut(fields, "]")
	for _, p := range onefield.Pairs[trace.State]() {
		if role, field, _ := strings.Cut(p.Name, "."); role != "Commanders" && role != "Requesters" { // compared whole
			assert.Regexp(t, `(?i)`+role+` \|-> \{[^}]*"`+field+`"`, fields)
		}
	}
}
