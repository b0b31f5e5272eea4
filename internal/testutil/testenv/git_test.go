package testenv

import (
	"os"
	"os/exec"
	"path/filepath"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
)

func TestRepositoryOfHookStaysUntouched(t *testing.T) {
	users := t.TempDir()
	t.Setenv("GIT_DIR", users)
	t.Setenv("GIT_INDEX_FILE", filepath.Join(users, "index"))

	commit := exec.Command("sh", "-ec", "touch a; git add a; git commit -m a")
	commit.Dir = NewRepository(t)
	output, err := commit.CombinedOutput()
	require.NoError(t, err, "%s", output)

	written, err := os.ReadDir(users)
	require.NoError(t, err)
	assert.Empty(t, written)
}
