package zoo

import (
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"multipaxos/checker/linear"
	"multipaxos/fuzz/savedrun"
	"multipaxos/internal/testutil/testenv"
)

// With a bug in the protocol, many seeds of the fuzz targets fail. The test binary reports one
// failure, with a short history that is not linearizable. It also saves the shrunk run from which
// the search for that history began.
func TestMutantsGiveOneReport(t *testing.T) {
	testenv.Need(t, testenv.CI)
	binary, err := BuildTestTogether(t.Context(), testenv.Root(), t.TempDir(), "./fuzz")
	require.NoError(t, err)
	root := t.TempDir()
	require.NoError(t, os.WriteFile(filepath.Join(root, "go.mod"), nil, 0o644))
	require.NoError(t, os.CopyFS(filepath.Join(root, "testdata"), os.DirFS(testenv.Path("fuzz/testdata"))))
	cmd, err := binary.Command(t.Context(), "promise-skips-slot", "-test.run", "^Fuzz(Schedule|Restart)$")
	require.NoError(t, err)
	cmd.Dir = root
	output, err := cmd.CombinedOutput()
	require.Error(t, err)
	assert.Greater(t, strings.Count(string(output), "    --- FAIL: "), 1, "%s", output)
	assert.Equal(t, 1, strings.Count(string(output), "fuzz: shrinking the failure"), "%s", output)
	assert.Equal(t, 1, strings.Count(string(output), "Porcupine page: "), "%s", output)
	assert.Equal(t, 1, strings.Count(string(output), "\nFAILED "), "%s", output)
	assert.Regexp(t, `(?s)\nfound: +Refinement: .*REPLAY=\S+unshrunk-\w+\.txt\nfuzz: shrinking`, string(output),
		"the failure is reported before it is shrunk")

	saved, _, err := savedrun.ReadGallery(filepath.Join(root, "histories", "out"))
	require.NoError(t, err)
	require.Len(t, saved, 2)
	i := slices.IndexFunc(saved, func(f *savedrun.File) bool { return slices.Contains(f.Properties(), "Linearizability") })
	require.NotEqual(t, -1, i, "%s", output)
	history, err := linear.Read(strings.NewReader(saved[i].History), "history")
	require.NoError(t, err)
	assert.LessOrEqual(t, len(history.Operations()), 8)
	assert.Equal(t, linear.Violation, linear.Porcupine(history, linear.Options{KeepPending: true}))
}
