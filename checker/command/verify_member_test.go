package command

import (
	"crypto/ed25519"
	"log/slog"
	"net"
	"os"
	"path/filepath"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"multipaxos/checker/linear"
	"multipaxos/impl/bank"
	"multipaxos/impl/journal"
	"multipaxos/impl/member"
	"multipaxos/impl/paxos"
	"multipaxos/internal/testutil/await"
)

// recordUpgrade returns the journals of a bank of one node, which is upgraded between two deposits.
func recordUpgrade(t *testing.T, options ...bank.Option) (dir string) {
	listener, err := net.Listen("tcp", "127.0.0.1:0")
	require.NoError(t, err)
	dir, teller := t.TempDir(), bank.TellerKey(1)
	o := member.Options{Cluster: "test", Self: 1, Members: map[paxos.NodeID]string{1: listener.Addr().String()},
		Dir: t.TempDir(), Bootstrap: true, MachineName: "bank", Journal: dir, Log: slog.New(slog.DiscardHandler)}
	o.Transport.Listener = listener
	o.Machine = func() paxos.StateMachine {
		return bank.Upgradable{Bank: bank.New(teller.Public().(ed25519.PublicKey), options...)}
	}
	m, err := member.Start(o)
	require.NoError(t, err)
	defer func() { require.NoError(t, m.Close()) }()

	ctx := await.Context(t)
	_, err = m.Invoke(ctx, bank.DepositWithSerial(teller, "alice", 5, 1))
	require.NoError(t, err)
	_, err = m.Upgrade(ctx)
	require.NoError(t, err)
	_, err = m.Invoke(ctx, bank.DepositWithSerial(teller, "alice", 5, 2))
	require.NoError(t, err)
	return dir
}

func TestUpgradeThatHidesResponsesHasNoVerdict(t *testing.T) {
	code, stdout, stderr := check(t, "verify", recordUpgrade(t, bank.WithoutSerials()))
	assert.Equal(t, 2, code, stdout)
	assert.Contains(t, stdout, "is a step of the specification")
	assert.Contains(t, stderr, "no verdict: the responses are not checked")
}

// The first response is right only before the upgrade, and the second only after it.
func TestClientsHistoryAcrossUpgradeIsNoViolation(t *testing.T) {
	dir, teller := recordUpgrade(t, bank.WithoutSerials()), bank.TellerKey(1)
	h := &linear.History{Machine: "bank",
		Initial: bank.New(teller.Public().(ed25519.PublicKey), bank.WithoutSerials()).Snapshot()}
	for i, want := range []exit{{code: 0, says: "explains every response"}, {code: 2, says: "changed its version"}} {
		seq := uint64(i + 1)
		h.Events = append(h.Events,
			linear.Event{Kind: linear.Call, Client: 1, Seq: seq, Input: bank.DepositWithSerial(teller, "alice", 5, seq)},
			linear.Event{Kind: linear.Return, Client: 1, Seq: seq, Output: []string{"error bad-signature", "ok 5"}[i]})
		require.NoError(t, linear.WriteFile(filepath.Join(dir, "history.ndjson"), h))
		expect(t, want.code, "verify "+dir, want.says)
	}
}

func TestResponsesOfBankWithSerialsAreCheckedAcrossUpgrade(t *testing.T) {
	code, stdout, stderr := check(t, "verify", recordUpgrade(t))
	assert.Zero(t, code, stderr)
	assert.Contains(t, stdout, "one order of the 2 operations explains every response")
}

func TestVerifyAcceptsNodeThatWasKilledBeforeItsHeader(t *testing.T) {
	dir := recordUpgrade(t)
	require.NoError(t, os.WriteFile(filepath.Join(dir, "N1-killed"+journal.Suffix), nil, 0o600))
	code, _, stderr := check(t, "verify", dir)
	assert.Zero(t, code, stderr)
}
