package demo

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"multipaxos/checker/linear"
	"multipaxos/fuzz/runs/faultyroles"
)

func TestSmallRunIsWhatItsLineSays(t *testing.T) {
	o, err := smallCluster.By(&failover{}).Do(nil)
	require.NoError(t, err)
	require.Empty(t, o.Failure())
	assert.Less(t, o.Steps, 250)

	var story []string
	for _, e := range o.History.Events {
		switch {
		case e.Kind == linear.Call || e.Kind == linear.Return:
			story = append(story, strings.Fields(e.Input + e.Output)[0])
		case e.Note == linear.NoteLeader || e.Note == linear.NoteCrash:
			story = append(story, e.Note+":"+e.Node)
		}
	}
	assert.Regexp(t, `^leader:N1 transfer ok transfer ok crash:N1 transfer leader:N[23] ok( get-balance| ok)+$`,
		strings.Join(story, " "))
}

func TestSmallRunIsDrawnAndChecked(t *testing.T) {
	right := smallCluster
	t.Cleanup(func() { smallCluster = right })
	for plant, want := range map[string]string{"": "^$", "forgetful": "^Refinement"} {
		smallCluster.Roles = faultyroles.Plants[plant]
		var out strings.Builder
		dir := t.TempDir()
		failure, err := DrawSmall(&out, dir)
		require.NoError(t, err)
		assert.Regexp(t, want, failure)
		html, err := os.ReadFile(filepath.Join(dir, "small.html"))
		require.NoError(t, err)
		assert.True(t, strings.Contains(string(html), `"trace":"small.ndjson"`), "the page cites its own trace")
		assert.FileExists(t, filepath.Join(dir, "small.ndjson"))
		assert.Contains(t, out.String(), filepath.Join(dir, "small.html"))
	}
}
