package command

import (
	"os"
	"os/exec"
	"path/filepath"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"multipaxos/checker/refine/journalmerge"
	"multipaxos/internal/testutil/testenv"
)

func TestJournalsMustReachTheConvergedSlotAndMayPassIt(t *testing.T) {
	all := journalmerge.Replicas{{Node: 1, Slot: 8}, {Node: 2, Slot: 7}, {Node: 3, Slot: 8}}
	assert.True(t, allReached(all, 7))
	assert.False(t, allReached(all, 8))
	assert.False(t, allReached(all, 0), "the nodes never converged")
}

// TestLongClusterKills kills nodes of a real cluster, and runs all checkers on what it recorded.
func TestLongClusterKills(t *testing.T) {
	testenv.Need(t, testenv.CI)
	dir := t.TempDir()
	text, err := exec.Command("go", "build", "-o", dir, "multipaxos/impl/cmd/cluster").CombinedOutput()
	require.NoError(t, err, "%s", text)
	t.Setenv("PATH", dir+string(os.PathListSeparator)+os.Getenv("PATH"))
	t.Chdir(dir)
	code, stdout, stderr := check(t, "cluster", "--kills", "4", "--clients", "3")
	require.Equal(t, 0, code, stdout+stderr)
	assert.Regexp(t,
		`(?s)4 kills, \d+ operations answered.*\n`+
			`replicas: (3 have the same state after|N1 has executed up to) slot \d+[^\n]*\n`+
			`checksums: .*\ntrace: each .*\nhistory: one order `, stdout)

	t.Setenv("PATH", filepath.Join(dir, "none"))
	code, _, stderr = check(t, "cluster")
	assert.Equal(t, 2, code)
	assert.Regexp(t, `^check: the cluster binary is neither [^\n]*\n$`, stderr)
}
