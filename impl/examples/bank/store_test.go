package main

import (
	"crypto/ed25519"
	"fmt"
	"math/rand/v2"
	"os"
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"multipaxos/impl/bank"
	"multipaxos/impl/examples/internal/damagetest"
	"multipaxos/impl/member"
	"multipaxos/impl/paxos"
	"multipaxos/impl/storetest"
)

func TestStore(t *testing.T) {
	teller := bank.TellerKey(1)
	newBank := func() paxos.StateMachine {
		return bank.Upgradable{Bank: bank.New(teller.Public().(ed25519.PublicKey))}
	}
	account := func(r *rand.Rand) string { return fmt.Sprint("a", r.IntN(50)) }

	storetest.Check(t, storetest.Options{
		Open:    openStore,
		Strict:  true,
		Machine: newBank,
		Restore: newBank().Snapshot(),
		Query:   func(r *rand.Rand) string { return bank.GetBalance(account(r)) },
		Command: func(r *rand.Rand) string {
			switch r.IntN(10) {
			case 0:
				return "transfer everything"
			case 1, 2:
				return bank.DepositWithSerial(teller, account(r), r.Int64N(100), r.Uint64N(200))
			}
			return bank.Transfer(account(r), account(r), r.Int64N(100))
		},
	})
}

func snapshotOf(t *testing.T, s member.Store) string {
	require.NoError(t, s.Commit("mark"))
	v, err := s.View()
	require.NoError(t, err)
	defer v.Close()
	var written strings.Builder
	require.NoError(t, v.WriteSnapshot(&written))
	return written.String()
}

// TestStore reaches neither format 1 nor a full list of serials.
func TestDepositsAgreeWithTheBankInMemory(t *testing.T) {
	teller := bank.TellerKey(1)
	public := teller.Public().(ed25519.PublicKey)
	var nearlyFull strings.Builder
	nearlyFull.WriteString(bank.New(public).Snapshot())
	fmt.Fprintf(&nearlyFull, " #..%024x", 2)
	for i := range bank.MaxSerials - 2 {
		fmt.Fprintf(&nearlyFull, " #%024x", 10+2*i)
	}

	for _, initial := range []string{bank.New(public, bank.WithoutSerials()).Snapshot(), nearlyFull.String()} {
		want := bank.Upgradable{Bank: new(bank.Bank)}
		require.NoError(t, want.Restore(initial))
		opened, err := openStore(t.TempDir())
		require.NoError(t, err)
		s := opened.(*store)
		require.NoError(t, s.RestoreFrom(strings.NewReader(initial)))

		r := rand.New(rand.NewPCG(1, 1))
		for _, version := range []uint64{1, 2} {
			s.Begin(version)
			want.Begin(version)
			for i := range uint64(30) {
				deposit := bank.DepositWithSerial(teller, "a", 1, i+r.Uint64N(10))
				if i%5 == 0 {
					deposit = bank.DepositWithoutSerial(teller, "a", 1)
				}
				require.Equal(t, want.Read(deposit), s.Read(deposit))
				require.Equal(t, want.Apply(deposit), s.Apply(deposit))
			}
			require.True(t, want.Snapshot() == snapshotOf(t, s), "the snapshots differ")
		}
		require.NoError(t, s.Close())
	}
}

func TestRestoreRefusesInvalidSnapshots(t *testing.T) {
	header := new(bank.Bank).Snapshot()
	invalid := []string{"", "kv 1", "bank 1 short", header + " a", header + " a=-1", header + " a=1 a=2",
		header + " #1", header + " #..1", header + " a=1 #" + strings.Repeat("1", 24)}
	for _, snapshot := range invalid {
		s, err := openStore(t.TempDir())
		require.NoError(t, err)
		assert.Error(t, s.RestoreFrom(strings.NewReader(snapshot)), snapshot)
		require.NoError(t, s.Close())
	}
}

func TestDirectoryNameIsNotParsedAsURI(t *testing.T) {
	dir := t.TempDir() + "/a b?c#%41"
	require.NoError(t, os.Mkdir(dir, 0o700))
	s, err := openStore(dir)
	require.NoError(t, err)
	require.NoError(t, s.Commit("mark"))
	require.NoError(t, s.Close())
	require.FileExists(t, dir+"/bank.db")
}

func TestRestoreSpansSeveralTransactions(t *testing.T) {
	var snapshot strings.Builder
	snapshot.WriteString(new(bank.Bank).Snapshot())
	for i := range restoreBatch + 1 {
		fmt.Fprintf(&snapshot, " a%06d=%d", i, i)
	}
	s, err := openStore(t.TempDir())
	require.NoError(t, err)
	defer s.Close()
	require.NoError(t, s.RestoreFrom(strings.NewReader(snapshot.String())))
	require.True(t, snapshotOf(t, s) == snapshot.String(), "the snapshots differ")
}

func TestLongDamagedFiles(t *testing.T) {
	teller := bank.TellerKey(1)
	account := func(key int) string { return fmt.Sprintf("a%031d", key) }
	damagetest.Check(t, damagetest.Example{
		Open:    openStore,
		Restore: bank.New(teller.Public().(ed25519.PublicKey)).Snapshot(),
		Write:   func(key, value int) string { return bank.Deposit(teller, account(key), int64(value)) },
		Read:    func(key int) string { return bank.GetBalance(account(key)) },
	})
}
