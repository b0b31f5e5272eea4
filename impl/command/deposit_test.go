package command

import (
	"crypto/ed25519"
	"net/http"
	"net/http/httptest"
	"net/http/httputil"
	"net/url"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"multipaxos/impl/bank"
	"multipaxos/impl/httpapi"
	"multipaxos/impl/member"
	"multipaxos/impl/paxos"
	"multipaxos/impl/workload"
	"multipaxos/internal/testutil/await"
)

// signed returns a deposit to alice from "cluster sign".
func signed(t *testing.T, path, amount string) string {
	key := filepath.Join(filepath.Dir(path), "keys", "teller.key")
	code, stdout, stderr := cluster(t, "sign", "--key", key, "alice", amount)
	require.Zero(t, code, stderr)
	return strings.TrimSpace(stdout)
}

// startBankOfFormat1 runs a node whose cluster was bootstrapped with a bank that has no serials.
func startBankOfFormat1(t *testing.T) (path string, c *config, teller ed25519.PrivateKey) {
	path = loneNode(t, "")
	c, err := readConfig(path)
	require.NoError(t, err)
	teller, err = readPrivate(c.tellerKey())
	require.NoError(t, err)
	o, err := c.member("N1")
	require.NoError(t, err)
	o.Bootstrap = true
	o.Machine = func() paxos.Machine { return bank.New(teller.Public().(ed25519.PublicKey), bank.WithoutSerials()) }

	m, err := member.Start(o)
	require.NoError(t, err)
	_, err = m.Invoke(await.Context(t), bank.GetBalance("alice"))
	require.NoError(t, err)
	require.NoError(t, m.Close())
	startNode(t, path, "N1", false)
	return path, c, teller
}

func TestDepositIsPaidOnceAlsoAfterARestore(t *testing.T) {
	t.Parallel()
	path := loneNode(t, "serial = 3\n") // That is also the name of an account.
	stop := startNode(t, path, "N1", true)
	deposit := signed(t, path, "20")
	assert.Equal(t, "ok 20\n", succeed(t, path, "execute", deposit))
	assert.Equal(t, "refused already-paid\n", succeed(t, path, "execute", deposit))

	whole, printed := filepath.Join(t.TempDir(), "whole"), filepath.Join(t.TempDir(), "printed")
	succeed(t, path, "backup", "--to", whole)
	writeFile(t, printed, succeed(t, path, "backup"))
	for _, backup := range []string{whole, printed} {
		stop()
		require.NoError(t, os.RemoveAll(dataDir(path, "N1")))
		stop = startRestored(t, path, backup)
		assert.Equal(t, "refused already-paid\n", succeed(t, path, "execute", deposit))
		assert.Contains(t, succeed(t, path, "backup"), strings.Fields(deposit)[3][:24])
		assert.Equal(t, "alice 21\n", succeed(t, path, "deposit", "alice", "1"))
		assert.Equal(t, "serial 3\n", succeed(t, path, "balance", "serial"))
	}
}

// futureSerial is a serial from a clock that is thousands of years ahead.
var futureSerial = strings.Repeat("e", 24)

func TestSerialOfAFastClockStopsNoDepositAfterARestore(t *testing.T) {
	t.Parallel()
	path, table := loneNode(t, ""), filepath.Join(t.TempDir(), "table")
	writeFile(t, table, "serial = '#"+futureSerial+"'\n[accounts]\n")
	for _, want := range []string{"alice 1\n", "alice 2\n"} {
		stop := startRestored(t, path, table)
		assert.Equal(t, want, succeed(t, path, "deposit", "alice", "1"))
		writeFile(t, table, succeed(t, path, "backup"))
		assert.Contains(t, readFile(t, table), " #"+futureSerial+"'\n")
		stop()
		require.NoError(t, os.RemoveAll(dataDir(path, "N1")))
	}
}

// The table has the form of 7d773e0b, so all lower serials have expired.
func TestRemedyForExpiredDepositsWorks(t *testing.T) {
	t.Parallel()
	path, table := loneNode(t, ""), filepath.Join(t.TempDir(), "table")
	writeFile(t, table, withChecksum("serial = '"+futureSerial+"'\n[accounts]\nalice = 5\n"))
	stop := startRestored(t, path, table)
	old := signed(t, path, "20")
	assert.Equal(t, "refused expired\n", succeed(t, path, "execute", old))
	assert.Regexp(t, "refused expired; .*clock.*replace the teller's key", fail(t, path, "deposit", "alice", "1"))

	lines := strings.SplitAfterN(succeed(t, path, "backup"), "\n", 3)
	assert.Equal(t, "serial = '#.."+futureSerial+"'\n", lines[1])
	writeFile(t, table, lines[2])
	stop()
	rekeyed := loneNode(t, "")
	startRestored(t, rekeyed, table)
	assert.Equal(t, "alice 6\n", succeed(t, rekeyed, "deposit", "alice", "1"))
	assert.Equal(t, "refused wrong-signature\n", succeed(t, rekeyed, "execute", old))
}

func TestDepositsBeforeAndAfterTheUpgrade(t *testing.T) {
	t.Parallel()
	path, c, teller := startBankOfFormat1(t)
	run := func(args ...string) (stdout, stderr string) {
		code, stdout, stderr := cluster(t, withConfig(path, args)...)
		require.Zero(t, code, stderr)
		return stdout, stderr
	}
	early, repeatable := signed(t, path, "10"), bank.DepositWithoutSerial(teller, "alice", 1)

	stdout, stderr := run("deposit", "alice", "1")
	assert.Equal(t, "alice 1\n", stdout)
	assert.Contains(t, stderr, "until you run 'cluster upgrade'")
	stdout, stderr = run("execute", early)
	assert.Equal(t, "error bad-signature\n", stdout)
	assert.Contains(t, stderr, "run 'cluster upgrade'")
	err := new(httpapi.Client).Send(await.Context(t), "http://"+c.Nodes[1].HTTP, http.MethodPost, "/deposits", "",
		map[string]any{"account": "alice", "amount": 10, "signature": strings.Fields(early)[3]}, new(any))
	var refusal *httpapi.Refusal
	require.ErrorAs(t, err, &refusal)
	assert.Equal(t, http.StatusConflict, refusal.Code)
	assert.Contains(t, refusal.Text, "run 'cluster upgrade'")
	assert.NotContains(t, succeed(t, path, "backup"), "serial")

	succeed(t, path, "upgrade")
	assert.Contains(t, fail(t, path, "upgrade"), member.ErrNoUpgrade.Error())
	stdout, stderr = run("execute", repeatable)
	assert.Equal(t, "refused no-serial\n", stdout)
	assert.Contains(t, stderr, "sign the deposit again")
	assert.Equal(t, "ok 11\n", succeed(t, path, "execute", early))
	stdout, stderr = run("deposit", "alice", "1")
	assert.Equal(t, "alice 12\n", stdout)
	assert.Empty(t, stderr)

	next, backup := loneNode(t, ""), filepath.Join(t.TempDir(), "backup")
	succeed(t, path, "backup", "--to", backup)
	startRestored(t, next, backup)
	assert.Equal(t, "alice 13\n", succeed(t, next, "deposit", "alice", "1"))
}

func TestUpgradeNamesTheLearnerThatStops(t *testing.T) {
	t.Parallel()
	path, _, teller := startBankOfFormat1(t)
	writeFile(t, path, readFile(t, path)+nodeSection(t, "N2")+"learner = true\n")
	c, err := readConfig(path)
	require.NoError(t, err)
	o, err := c.member("N2")
	require.NoError(t, err)
	o.Machine = func() paxos.Machine { return bank.New(teller.Public().(ed25519.PublicKey), bank.WithoutSerials()) }
	old, err := member.Start(o)
	require.NoError(t, err)
	defer old.Close()
	awaitStatus(t, path, `^learners: N2\n`)

	code, stdout, stderr := cluster(t, withConfig(path, []string{"upgrade"})...)
	require.Zero(t, code, stderr)
	assert.Equal(t, "version 2 of the state machine has begun\n", stdout)
	assert.Contains(t, stderr, "the learner N2 has not reported version 2")
	await.Receive(t, "the learner to stop", old.Done())
	_ = old.Close()

	startServer(t, path, "serve", "--node", "N2")
	client := &httpapi.Client{Endpoints: []string{"http://" + c.Nodes[1].HTTP, "http://" + c.Nodes[2].HTTP}}
	lacks := func(version uint64) bool {
		return len(awaitVersion(t.Context(), c, client, []paxos.Address{2}, version)) > 0
	}
	poll(t, "the learner's new version", func() bool { return !lacks(2) })
	assert.True(t, lacks(3))
}

// A proxy upgrades the cluster after "cluster deposit" has asked for the bank's format.
func TestDepositOutlastsAnUpgrade(t *testing.T) {
	t.Parallel()
	path, c, _ := startBankOfFormat1(t)
	node := &url.URL{Scheme: "http", Host: c.Nodes[1].HTTP}
	upgrade := sync.OnceFunc(func() {
		_, err := (&httpapi.Client{Endpoints: []string{node.String()}}).Upgrade(await.Context(t))
		assert.NoError(t, err)
	})
	proxy := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if r.URL.Path == "/execute" {
			upgrade()
		}
		httputil.NewSingleHostReverseProxy(node).ServeHTTP(w, r)
	}))
	defer proxy.Close()

	proxied := filepath.Join(filepath.Dir(path), "proxied.toml")
	writeFile(t, proxied, strings.Replace(readFile(t, path), node.Host, proxy.Listener.Addr().String(), 1))
	assert.Equal(t, "alice 5\n", succeed(t, proxied, "deposit", "alice", "5"))
}

// Both versions of the bank reproduce such a snapshot, so the member would ask for one.
func TestBareSnapshotOfABankNeedsNoVersion(t *testing.T) {
	t.Parallel()
	path, backup := loneNode(t, ""), filepath.Join(t.TempDir(), "backup")
	old := bank.New(make([]byte, ed25519.PublicKeySize), bank.WithoutSerials(), bank.WithAccount("alice", 1))
	writeFile(t, backup, gzipped(t, old.Snapshot()))
	startRestored(t, path, backup)
	assert.Equal(t, "ok 3\n", succeed(t, path, "execute", signed(t, path, "2")))
}

func TestCallPaysASignedDepositOnce(t *testing.T) {
	_, deposit, _ := cluster(t, "sign", "alice", "5")
	code, stdout, stderr := cluster(t, "call", deposit, deposit)
	require.Zero(t, code, stderr)
	assert.Regexp(t, `(?s)ok 105\n.*refused already-paid\n`, stdout)

	code, _, stderr = cluster(t, "call", bank.DepositWithoutSerial(bank.TellerKey(workload.Teller), "alice", 5))
	assert.Equal(t, 2, code)
	assert.Contains(t, stderr, "sign the deposit again")
}
