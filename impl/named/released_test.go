package named

import (
	"fmt"
	"os"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"multipaxos/impl/fence"
	"multipaxos/impl/internal/server/layer"
	"multipaxos/impl/paxos"
)

// The files in this directory were written by the copied files of release 12, with both layers
// around counters. They must never be updated.
const release12 = "testdata/72260e1/"

func readReleased(t *testing.T, name string) string {
	text, err := os.ReadFile(release12 + name)
	require.NoError(t, err)
	return string(text)
}

// Each line has a command, its output, and the snapshot after it.
func TestCommandsOfRelease12KeepTheirMeaning(t *testing.T) {
	machine := Wrap(fence.Wrap(newCounters))
	replayed, restored := machine(), machine()
	for line := range strings.Lines(readReleased(t, "commands.txt")) {
		var command, output, snapshot string
		_, err := fmt.Sscanf(line, "%q %q %q", &command, &output, &snapshot)
		require.NoError(t, err)
		for _, m := range []paxos.StateMachine{replayed, restored} {
			require.Equal(t, output, m.Apply(command), line)
			require.Equal(t, snapshot, m.Snapshot(), line)
		}
		restored = machine()
		require.NoError(t, restored.Restore(snapshot))
	}
	require.Contains(t, replayed.Snapshot(), layer.FencePrefix)
}

// The cluster has two voters and one fenced write. A third node has its ID, but has not started.
func TestDataOfRelease12Opens(t *testing.T) {
	inEmptyWorld(t, 0, map[string]int{}, func(w *world) {
		require.NoError(w.t, os.CopyFS(w.dir, os.DirFS(release12+"nodes")))
		w.voters = []*host{w.newHost(), w.newHost(), w.newHost()}
		for i, h := range w.voters {
			require.NoError(w.t, w.identify(w.ctx(), h, nil))
			require.EqualValues(w.t, i+1, h.identity.ID)
			require.Equal(w.t, readReleased(w.t, fmt.Sprint("nodes/", i+1, "/name.json")), layer.JSON(h.identity)+"\n")
			require.NoError(w.t, w.start(h))
		}
		w.check()
		require.Equal(w.t, 2, w.writeFenced())
		w.join(w.newHost())

		w.create(readReleased(w.t, "backup"))
		require.Equal(w.t, 2, w.writeFenced())
	})
}
