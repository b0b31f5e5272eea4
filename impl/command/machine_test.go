package command

import (
	"path/filepath"
	"strconv"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"multipaxos/impl/httpapi"
	"multipaxos/impl/paxos"
)

// tickets is a user's state machine, which issues numbers.
type tickets struct{ taken int }

func (t *tickets) Apply(string) string { t.taken++; return t.Snapshot() }
func (t *tickets) Snapshot() string    { return strconv.Itoa(t.taken) }
func (t *tickets) Restore(snapshot string) (err error) {
	t.taken, err = strconv.Atoi(snapshot)
	return err
}

func TestRegisteredMachineIsServedBackedUpAndRestored(t *testing.T) {
	t.Parallel()
	Register("tickets", func() paxos.Machine { return new(tickets) })
	configure := func() string { return configure(t, 1, "machine = 'tickets'\n") }
	path, backup := configure(), filepath.Join(t.TempDir(), "backup")
	assert.Empty(t, succeed(t, path, "keys"), "it needs neither a teller nor certificates")
	startNode(t, path, "N1", true)
	assert.Equal(t, "1\n", succeed(t, path, "execute", "take"))
	assert.Contains(t, fail(t, path, "transfer", "alice", "bob", "5"), `the state machine is "tickets", not the bank`)
	assert.Contains(t, fail(t, path, "backup"), "use --to")
	c, err := readConfig(path)
	require.NoError(t, err)
	assert.ErrorContains(t, new(httpapi.Client).Send(t.Context(), "http://"+c.Nodes[1].HTTP, "POST", "/transfers", "",
		map[string]any{"from": "alice", "to": "bob", "amount": 5}, new(any)), "no such route")
	assert.Equal(t, "2\n", succeed(t, path, "execute", "take"))
	succeed(t, path, "backup", "--to", backup)

	next := configure()
	startRestored(t, next, backup)
	assert.Equal(t, "3\n", succeed(t, next, "execute", "take"))
	writeFile(t, backup, "many")
	assert.Contains(t, fail(t, configure(), "restore", "--node", "N1", backup), `parsing "many"`)

	_, stdout, stderr := cluster(t, "call", "--machine", "tickets", "take", "take")
	assert.Regexp(t, `take  →  1\n.*take  →  2\n$`, stdout, stderr)
	code, _, stderr := cluster(t, "simulate", "--machine", "tickets")
	assert.Equal(t, 2, code)
	assert.Contains(t, stderr, "has no workload")
	assert.Panics(t, func() { Register("bank", nil) })
}

func TestConfigSelectsMachine(t *testing.T) {
	_, err := readConfig(writeConfig(t, "machine = \"kv\"\n"+example))
	assert.ErrorContains(t, err, "has accounts")
	_, err = readConfig(writeConfig(t, "machine = \"cards\"\n"+example))
	assert.ErrorContains(t, err, `"cards"`)
	code, _, stderr := cluster(t, "example", "--machine", "cards")
	assert.Equal(t, 2, code)
	assert.Contains(t, stderr, `unknown state machine "cards"`)

	_, stdout, _ := cluster(t, "example", "--machine", "kv")
	assert.NotContains(t, stdout, "bank")
	c, err := readConfig(writeConfig(t, stdout))
	require.NoError(t, err)
	machine, err := c.machine()
	require.NoError(t, err)
	assert.Equal(t, "ok 1", machine().Apply("put x 1"))
}
