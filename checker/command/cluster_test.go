package command

import (
	"os"
	"os/exec"
	"path/filepath"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"multipaxos/internal/testutil/testenv"
)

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
		`(?s)4 kills, \d+ operations answered.*\nreplicas: 3 have the same state after slot \d+\n`+
			`checksums: .*\ntrace: each .*\nhistory: one order `, stdout)

	t.Setenv("PATH", filepath.Join(dir, "none"))
	code, _, stderr = check(t, "cluster")
	assert.Equal(t, 2, code)
	assert.Regexp(t, `^check: the cluster binary is neither [^\n]*\n$`, stderr)
}
