package command

import (
	"path/filepath"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"multipaxos/checker/command/internal/console"
	"multipaxos/checker/command/internal/history"
	"multipaxos/checker/linear"
)

// Without its tools, the check says that it was skipped, and its exit code is not that of success.
func TestClusterNetworkRefusals(t *testing.T) {
	t.Setenv("PATH", t.TempDir())
	for _, c := range []struct {
		args []string
		want string
	}{
		{[]string{"--network", "all"}, `^check: cluster: network faults skipped: [^\n]+\n$`},
		{[]string{"--network", "chains"}, `^check: cluster: unknown cut "chains": `},
		{[]string{"--network", "chain", "--kills", "1"}, `^check: cluster: --network and --kills are mutually `},
	} {
		code, stdout, stderr := check(t, append([]string{"cluster"}, c.args...)...)
		assert.Equal(t, 2, code)
		assert.Empty(t, stdout)
		assert.Regexp(t, c.want, stderr)
	}
}

func TestPorcupineRejectsStaleRead(t *testing.T) {
	for read, want := range map[string]error{"ok 2": nil, "ok 1": console.ErrViolated} {
		r := linear.NewRecorder(linear.Header{Machine: "kv", Initial: "kv 1"})
		for i, op := range [][2]string{{"put x 1", "ok 1"}, {"put x 2", "ok 2"}, {"get x", read}} {
			at, seq := time.Duration(i)*time.Second, uint64(i+1)
			r.Call(at, 1, seq, "", op[0])
			r.Return(at+time.Millisecond, 1, seq, "", op[1], 0)
		}
		path := filepath.Join(t.TempDir(), "history.ndjson")
		require.NoError(t, linear.WriteFile(path, r.History()))
		assert.Equal(t, want, history.RequirePorcupinePass(path, 0), read)
	}
}
