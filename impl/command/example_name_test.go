package command

import (
	"log/slog"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"multipaxos/impl/kv"
	"multipaxos/impl/member"
	"multipaxos/impl/paxos"
)

func mustExampleName(t *testing.T, dir, machine string) string {
	t.Helper()
	name, err := exampleName(dir, machine)
	require.NoError(t, err)
	return name
}

// leaveData leaves the data directory of a node that has run in a cluster.
func leaveData(t *testing.T, dir, node, cluster string) (data string) {
	data = filepath.Join(dir, "data", node)
	m, err := member.Start(member.Options{Cluster: cluster, Self: 1, Members: map[paxos.NodeID]string{1: "127.0.0.1:0"},
		Dir: data, Bootstrap: true, Machine: func() paxos.StateMachine { return kv.New() },
		Log: slog.New(slog.DiscardHandler)})
	require.NoError(t, err)
	require.NoError(t, m.Close())
	return data
}

func TestEachExampleHasItsOwnName(t *testing.T) {
	printedName := func() string {
		_, stdout, _ := cluster(t, "example")
		c, err := readConfig(writeConfig(t, stdout))
		require.NoError(t, err)
		return c.Cluster
	}
	t.Chdir(t.TempDir())
	name := printedName()
	assert.Regexp(t, `^bank-[0-9a-f]{8}$`, name)
	assert.NotEqual(t, name, printedName())
	assert.Len(t, mustExampleName(t, ".", strings.Repeat("x", 63)), 63)

	leaveData(t, ".", "N1", name)
	assert.Equal(t, name, printedName())
}

func TestExampleKeepsTheNameOfExistingData(t *testing.T) {
	for _, name := range []string{"bank", "bank-5d1c09e2", "production"} {
		dir := t.TempDir()
		require.NoError(t, os.MkdirAll(filepath.Join(dir, "data", "N1"), 0o700))
		leaveData(t, dir, "N2", name)
		leaveData(t, dir, "N3", name)
		leaveData(t, dir, "N3.old", "former")
		assert.Equal(t, name, mustExampleName(t, dir, "bank"))
		assert.Equal(t, name == "production", mustExampleName(t, dir, "kv") == name, "kv must not open a bank's data")
	}
}

func TestExampleDoesNotGuessTheNameOfExistingData(t *testing.T) {
	dir := t.TempDir()
	segments, _ := filepath.Glob(filepath.Join(leaveData(t, dir, "N1", "east"), "log-*"))
	for _, segment := range segments {
		writeFile(t, segment, "damaged")
	}
	_, err := exampleName(dir, "bank")
	assert.ErrorContains(t, err, "cannot read the cluster's name")

	leaveData(t, dir, "N2", "east")
	assert.Equal(t, "east", mustExampleName(t, dir, "bank"))
	leaveData(t, dir, "N3", "west")
	_, err = exampleName(dir, "bank")
	assert.ErrorContains(t, err, `the clusters ["east" "west"]`)
}
