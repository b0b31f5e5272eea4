package tlc

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"multipaxos/internal/testutil/testenv"
)

// Each rule of Paxos.tla that docs/learn/paxos.md argues from must be needed for Agreement.
func TestMutantsOfPaxos(t *testing.T) {
	testenv.Need(t, testenv.Release)
	testenv.NeedTLC(t)
	t.Setenv(ResultsVariable, results)
	text, err := os.ReadFile(filepath.Join(protocolSpec, "Paxos.tla"))
	require.NoError(t, err)
	for name, change := range map[string][2]string{
		"a promise is taken back":   {"b > promised[a]", "TRUE"},
		"a promise is broken":       {"p.ballot >= promised[a]", "TRUE"},
		"no promise is needed":      {"promised[a] >= p.ballot", "TRUE"},
		"the lowest vote wins":      {"w.ballot <= v.ballot", "w.ballot >= v.ballot"},
		"a ballot has two values":   {"p.ballot = q.ballot /\\ p.slot", "FALSE /\\ p.slot"},
		"one vote decides the slot": {"\\A a \\in Q : p \\in votes[a]", "\\E a \\in Q : p \\in votes[a]"},
	} {
		t.Run(name, func(t *testing.T) {
			require.Equal(t, 1, strings.Count(string(text), change[0]))
			module := filepath.Join(t.TempDir(), "Paxos.tla")
			edited := strings.Replace(string(text), change[0], change[1], 1)
			require.NoError(t, os.WriteFile(module, []byte(edited), 0o644))
			r, err := Run(t.Context(), Model{Module: module, Config: filepath.Join(protocolSpec, "Paxos.cfg"),
				Workers: 1, Short: true})
			require.NoError(t, err)
			require.Equal(t, "Agreement", r.Property)
		})
	}
}
