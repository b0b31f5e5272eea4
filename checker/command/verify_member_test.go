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
