package command

import (
	"os"
	"path/filepath"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"multipaxos/impl/internal/member/membertest"
	"multipaxos/impl/member"
)

func TestRegisteredStoreIsServedRestoredAndInspected(t *testing.T) {
	t.Parallel()
	RegisterStore("stored-tickets", func(dir string) (member.Store, error) {
		return membertest.OpenFileStore(dir, new(tickets))
	})
	configure := func() string { return configure(t, 1, "machine = 'stored-tickets'\n") }
	path, backup := configure(), filepath.Join(t.TempDir(), "backup")
	stop := startNode(t, path, "N1", true)
	assert.Equal(t, "1\n", succeed(t, path, "execute", "take"))
	succeed(t, path, "backup", "--to", backup)
	assert.Equal(t, "2\n", succeed(t, path, "execute", "take")) // The store has not committed this one.
	stop()

	next := configure()
	startRestored(t, next, backup)
	assert.Equal(t, "2\n", succeed(t, next, "execute", "take"))

	dir := filepath.Join(filepath.Dir(path), "data", "N1")
	code, stdout, stderr := cluster(t, "inspect", dir)
	require.Equal(t, 0, code, stderr)
	assert.Regexp(t, `(?s), in a store\n.*\nstore       \S+/stores/1, 1 kB.*\ndamaged     nothing\n$`, stdout)

	code, _, stderr = cluster(t, "salvage", dir)
	assert.Equal(t, 2, code)
	assert.Contains(t, stderr, "salvage --machine")
	code, _, stderr = cluster(t, "salvage", "--machine", "stored-tickets", filepath.Join(filepath.Dir(next), "data", "N1"))
	assert.Equal(t, 2, code)
	assert.Contains(t, stderr, "stop its node first")

	for _, perhaps := range []string{"--perhaps=false", "--perhaps"} {
		code, _, stderr = cluster(t, "salvage", "--machine", "stored-tickets", perhaps, "--to", backup, dir)
		require.Equal(t, 0, code, stderr)
		salvaged := configure()
		startRestored(t, salvaged, backup)
		assert.Equal(t, "3\n", succeed(t, salvaged, "execute", "take"))
	}

	require.NoError(t, os.RemoveAll(filepath.Join(dir, "stores", "1")))
	code, stdout, _ = cluster(t, "inspect", dir)
	assert.Equal(t, 1, code)
	assert.Contains(t, stdout, "damaged     the store cannot be read")
}
