package command

import (
	"fmt"
	"io"
	"path/filepath"
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"multipaxos/impl/paxos"
	"multipaxos/internal/testutil/saveas"
)

func TestExampleIsValid(t *testing.T) {
	path := writeConfig(t, example)
	c, err := readConfig(path)
	require.NoError(t, err)
	assert.Equal(t, []paxos.Address{1, 2, 3}, c.nodes())
	assert.Equal(t, filepath.Join(filepath.Dir(path), "data"), c.Data)
	assert.Equal(t, map[string]int64{"alice": 100, "bob": 100}, c.Accounts)
}

func TestInvalidConfigErrors(t *testing.T) {
	for _, test := range []struct{ line, change, want string }{
		{`cluster = "bank"`, `cluster = "The Bank"`,
			`: cluster: invalid name "The Bank"`},
		{`cluster = "bank"`, `cluster = bank`, `:2: `},
		{`cluster = "bank"`, `cluster = 7`, `:2: cluster: `},
		{`cluster = "bank"`, `clutser = "bank"`, `:2: unknown key clutser`},
		{`[nodes.N2]`, `[nodes.2]`, `: nodes.2: invalid name: use N1 to N63`},
		{`[nodes.N2]`, `[nodes.N1]`, `:21: nodes.N1: table N1 already exists`},
		{`http = "127.0.0.1:8002"`, ``, `: nodes.N2: both address and http are required`},
		{`http = "127.0.0.1:8002"`, `http = "127.0.0.1:8001"`,
			`: nodes.N2.http: address 127.0.0.1:8001 is already used by N1`},
		{`http = "127.0.0.1:8002"`, `http = "192.0.2.1:8002"`,
			`: nodes.N2.http: "192.0.2.1:8002": a non-loopback address requires TLS`},
		{`address = "127.0.0.1:7002"`, `address = "192.0.2.1:7002"`,
			`: members: N2: "192.0.2.1:7002": a non-loopback address requires TLS`},
		{`# bind = "0.0.0.0"`, `bind = "0.0.0.0" #`,
			`: nodes.N1.http: "0.0.0.0:8001": a non-loopback address requires TLS`},
		{`http = "127.0.0.1:8001"     #`, `http = "127.0.0.1:7001" #`,
			`: nodes.N1: address and http both use 127.0.0.1:7001`},
		{`# bind = "0.0.0.0"`, `bind = "[::]" #`, `: nodes.N1.http: "[::]:8001": a non-loopback address requires TLS`},
		{`# priority = 1`, `priority = -1 #`, `: nodes.N1.priority: -1 is negative`},
		{`# priority = 1`, `priority = "high" #`, `:19: nodes.N1.priority: `},
		{`alice = 100`, `alice = -1`,
			`: accounts: the balance of "alice" is negative`},
		{`alice = 100`, `"al ice" = 1`, `invalid name "al ice"`},
		{`open = false`, `leader_timeout = 200`, `invalid duration "200"`},
		{`open = false`, "open = false\nOpen = true", `: open: the key is also given as Open`},
		{`[nodes.N2]`, "[nodes.N2]\njoins = true\nJOINS = false", `: nodes.N2.joins: the key is also given as JOINS`},
		{`open = false`, `leader_timeout = "5"`, `invalid duration "5"`},
		{`open = false`, "open\u00a0= false", `:11: the line has a no-break space`},
		{`open = false`, "\u00a0open = false", `:11: the line has a no-break space`},
		{`open = false`, "open =\u00a0false", `:11: the line has a no-break space`},
		{`open = false`, "open = false\u00a0# no", `:11: the line has a no-break space`},
		{`open = false`, "open = 7 #\u00a0no", `:11: open: `},
		{`[nodes.N2]`, "[nodes.N2]\u00a0", `:21: the line has a no-break space`},
		{`bob = 100`, "bob = 100\u202f000", `:32: the line has a no-break space`},
		{`open = false`, `checkpoint_bytes = -1`, `checkpoint_bytes: -1 is negative`},
		{`open = false`, `hosts = ["a b"]`, `hosts: "a b" is neither a DNS name nor an IP address`},
	} {
		require.Contains(t, example, test.line)
		path := writeConfig(t, strings.Replace(example, test.line, test.change, 1))
		_, err := readConfig(path)
		require.Error(t, err, test.change)
		assert.True(t, strings.HasPrefix(err.Error(), path+":"), err)
		assert.Contains(t, err.Error(), test.want)
		assert.NotContains(t, err.Error(), "\n")
	}
	_, err := readConfig(filepath.Join(t.TempDir(), "missing.toml"))
	assert.ErrorContains(t, err, "'cluster example > ")
}

func TestByteOrderMark(t *testing.T) {
	for name, saved := range saveas.Variants(example) {
		_, err := readConfig(writeConfig(t, saved))
		assert.NoError(t, err, name)
	}
	_, err := readConfig(writeConfig(t, saveas.CR(example)))
	assert.ErrorContains(t, err, ":1:", "a comment must not hide the lines after it")

	table := withChecksum(twoAccounts)
	for name, saved := range saveas.Variants(table) {
		_, err := readAccounts(strings.NewReader(saved), make([]byte, 32))
		assert.NoError(t, err, name)
	}
	for name, saved := range saveas.Variants(strings.TrimSuffix(table, "bob = 100\n")) {
		_, err := readAccounts(strings.NewReader(saved), make([]byte, 32))
		assert.ErrorContains(t, err, "checksum mismatch", name)
	}
}

func TestSnapshotThatBeginsLikeAMarkIsRestoredUnchanged(t *testing.T) {
	for name, snapshot := range saveas.Variants("any bytes\n") {
		from, _, err := (&config{Machine: "kv"}).openBackup(strings.NewReader(snapshot))
		require.NoError(t, err, name)
		restored, err := io.ReadAll(from)
		require.NoError(t, err, name)
		assert.Equal(t, snapshot, string(restored), name)
	}
}

func TestJoiningNodesAreNotInitialMembers(t *testing.T) {
	joins := func(names ...string) string {
		text := example
		for _, name := range names {
			text = strings.Replace(text, "[nodes."+name+"]\n", "[nodes."+name+"]\njoins = true\n", 1)
		}
		return writeConfig(t, text)
	}
	c, err := readConfig(joins("N2"))
	require.NoError(t, err)
	assert.Equal(t, []paxos.Address{1, 3}, c.initialMembers())
	_, err = readConfig(joins("N1", "N2", "N3"))
	assert.ErrorContains(t, err, "nodes: at least one must be an initial member")
}

func TestAccountsInEveryTOMLNotation(t *testing.T) {
	read := func(accounts string) (map[string]int64, error) {
		text, _, _ := strings.Cut(example, "[accounts]")
		c, err := readConfig(writeConfig(t, text+accounts))
		if err != nil {
			return nil, err
		}
		return c.Accounts, nil
	}
	for text, want := range map[string]map[string]int64{
		"": {},
		"[accounts]\nalice = 1 # one\n'b.c' = 1_000\n\"d\" = 0x10\n-_ = +5 \n": {"alice": 1,
			"b.c": 1000, "d": 16, "-_": 5},
		"[ accounts ]\r\nalice=7\r\n":     {"alice": 7},
		"accounts = 5\n":                  nil,
		"[accounts]\na = 1\n'a' = 2\n":    nil,
		"[accounts]\na = 1\na = 0x2\n":    nil,
		"[accounts]\na = 1.5\n":           nil,
		"[accounts]\na = -1\n":            nil,
		"[accounts]\na = 1 b = 2\n":       nil,
		"[accounts]\na.b = 1\n":           nil,
		"[accounts]\na = 1\n[accounts]\n": nil,
	} {
		found, err := read(text)
		assert.Equal(t, want, found, text)
		assert.Equal(t, want == nil, err != nil, "%s: %v", text, err)
	}
	_, err := read("[accounts]\na = 1\nb = 1.5\n")
	assert.ErrorContains(t, err, ":32: accounts.b: ")

	const many = 100_000 // the decoder alone takes minutes
	var text strings.Builder
	text.WriteString("[accounts]\n")
	for i := range many {
		fmt.Fprintf(&text, "'customer.%d' = %d\n", i*7919%many, i)
	}
	accounts, err := read(text.String())
	require.NoError(t, err)
	require.Len(t, accounts, many)
	assert.EqualValues(t, 2, accounts["customer.15838"])
}

func TestNodeIsSelectedByHostName(t *testing.T) {
	c := &config{Nodes: map[paxos.Address]node{
		1: {Address: "n1:7001"}, 2: {Address: "n2.example.org:7001"}, 3: {Address: "n10:7001"},
		4: {Address: "shared:7001"}, 5: {Address: "shared:7002"}}}
	for name, want := range map[string]paxos.Address{
		"n1": 1, "N1.example.org": 1, "n2": 2, "n2.example.org": 2, "n10": 3, "n2.example.com": 0, "n": 0, "shared": 0,
	} {
		got, err := c.nodeOnHost(name)
		assert.Equal(t, want, got, name)
		assert.Equal(t, want == 0, err != nil, name)
	}
}

func TestEndlessConfigIsRejected(t *testing.T) {
	_, err := readConfig("/dev/zero")
	assert.ErrorContains(t, err, "exceeds the limit of 128 MiB")
}
