package tlc

import (
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"multipaxos/internal/testutil/testenv"
)

// The README lets an acceptor forget its promise. The comment of the default model says what TLC
// reports for that edit.
func TestMutantsOfThePromiseFailAsTheDefaultModelSays(t *testing.T) {
	testenv.Need(t, testenv.CI)
	testenv.NeedTLC(t)
	t.Setenv(ResultsVariable, results)
	dir := t.TempDir()
	require.NoError(t, os.CopyFS(dir, os.DirFS(protocolSpec)))
	read := func(name string) string {
		text, err := os.ReadFile(filepath.Join(dir, name))
		require.NoError(t, err)
		return string(text)
	}
	write := func(name, text string) {
		require.NoError(t, os.WriteFile(filepath.Join(dir, name), []byte(text), 0o644))
	}
	violated := func(module, config string) string {
		r, err := Run(t.Context(), Model{Module: filepath.Join(dir, module), Config: filepath.Join(dir, config),
			Workers: 1, Short: true})
		require.NoError(t, err)
		return r.Property
	}

	const promise = "promise(ReplicaHandleAccepting([x EXCEPT !.acceptor.ballotNum = m.ballotNum],"
	require.Equal(t, 1, strings.Count(read("MultiPaxos.tla"), promise))
	write("MultiPaxos.tla", strings.Replace(read("MultiPaxos.tla"), promise, "promise(ReplicaHandleAccepting(x,", 1))
	claim := regexp.MustCompile(`(?s)(\w+) is violated.*-config (\S+) (\w+)`)
	claims := claim.FindStringSubmatch(read("MultiPaxos.cfg"))
	require.NotNil(t, claims)

	testenv.Need(t, testenv.Release) // CI checks only that the edit applies.
	require.Equal(t, claims[1], violated("MultiPaxos.tla", "MultiPaxos.cfg"))

	config, module := claims[2], claims[3]+".tla"
	model, _, _ := strings.Cut(read(config), "\nINVARIANTS")
	write(config, model+"\nINVARIANT Agreement\n")
	require.Equal(t, "Agreement", violated(module, config))
}

// The TLA+ editor runs an unmodified TLC with -coverage, which expands each use of each definition
// before the first state. That cost depends on Next, and not on the bounds, so one node is enough.
// If the heap overflows, look for a LET whose value calls large handlers: make that an argument.
func TestLongDefaultModelFitsTheEditor(t *testing.T) {
	testenv.Need(t, testenv.CI)
	testenv.NeedTLC(t)
	config := filepath.Join(protocolSpec, "models/MCOneNode.cfg")
	r, err := Run(t.Context(), Model{Module: filepath.Join(protocolSpec, "MultiPaxos.tla"), Config: config,
		Toolbox: stockToolbox(t), Workers: 1, Coverage: true, HeapMB: 1024, Short: true})
	require.NoError(t, err)
	require.Equal(t, Passed, r.Verdict)
	require.Empty(t, listedFailures(Entry{Cover: []string{"ReceiveDecision"}}, r))
}
