package command

import (
	"path/filepath"
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"multipaxos/impl/httpapi"
)

func TestCommandsLeaveAnotherClusterAlone(t *testing.T) {
	t.Parallel()
	production := configure(t, 1, twoAccounts)
	startNode(t, production, "N1", true)
	awaitVotes(t, production)

	// N1 of staging has the addresses of production's node, and N2 is down.
	text := strings.Replace(readFile(t, production), "'test'", "'staging'", 1) + nodeSection(t, "N2")
	staging := filepath.Join(filepath.Dir(production), "staging.toml")
	writeFile(t, staging, text)
	const reason = `the request is for cluster "staging", but has reached N1 of cluster "test"`
	backup := filepath.Join(t.TempDir(), "backup")
	for _, args := range [][]string{{"transfer", "alice", "bob", "50"}, {"backup", "--to", backup}} {
		code, _, _ := cluster(t, append([]string{args[0], "--config", staging, "--timeout", "1s"}, args[1:]...)...)
		require.Equal(t, 2, code, args)
	}
	assert.NoFileExists(t, backup)
	assert.Contains(t, statusOutput(t, staging), reason)
	assert.Equal(t, "alice 100\n", succeed(t, production, "balance", "alice"))

	config, err := readConfig(staging)
	require.NoError(t, err)
	client := &httpapi.Client{
		Endpoints: []string{"http://" + config.Nodes[1].HTTP, "http://" + config.Nodes[2].HTTP},
		Cluster:   config.Cluster,
	}
	assert.Contains(t, outageReason(fetchReports(t.Context(), config, client)), reason, "a timeout must be explained")
}

func TestCommandPassesANodeOfAnotherCluster(t *testing.T) {
	t.Parallel()
	production := configure(t, 1, twoAccounts)
	startNode(t, production, "N1", true)
	awaitVotes(t, production)

	own := nodeSection(t, "N2")
	staging := writeConfig(t, "cluster = 'staging'\n"+twoAccounts+own)
	succeed(t, staging, "keys")
	startNode(t, staging, "N2", true)

	// The client's file lists production's node first.
	mixed := filepath.Join(filepath.Dir(staging), "mixed.toml")
	writeFile(t, mixed, strings.Replace(readFile(t, production), "'test'", "'staging'", 1)+own)
	succeed(t, mixed, "transfer", "alice", "bob", "50")
	assert.Equal(t, "alice 50\n", succeed(t, staging, "balance", "alice"))
	assert.Equal(t, "alice 100\n", succeed(t, production, "balance", "alice"))
}
