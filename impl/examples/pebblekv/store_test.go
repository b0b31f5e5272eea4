package main

import (
	"fmt"
	"math/rand/v2"
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"multipaxos/impl/examples/internal/damagetest"
	"multipaxos/impl/storetest"
)

func TestStore(t *testing.T) {
	key := func(r *rand.Rand) string { return fmt.Sprint("k", r.IntN(200)) }
	storetest.Check(t, storetest.Options{
		Open:  openStore,
		Query: func(r *rand.Rand) string { return "get " + key(r) },
		Command: func(r *rand.Rand) string {
			verb := []string{"put", "put", "put", "delete", "get", "drop"}[r.IntN(6)]
			return verb + " " + key(r) + strings.Repeat(" text", r.IntN(2)*r.IntN(200))
		},
	})
}

func TestCommands(t *testing.T) {
	s, err := openStore(t.TempDir())
	require.NoError(t, err)
	defer s.Close()
	require.NoError(t, s.Commit("mark"))
	for _, step := range [][2]string{
		{"get " + markKey, "refused unknown-key"},
		{"put a two words", "ok"},
		{"get a", "ok two words"},
		{"put a", "ok"},
		{"get a", "ok "},
		{"delete a", "ok"},
		{"get a", "refused unknown-key"},
		{"drop a", "error expected the query get, or the command put or delete"},
	} {
		assert.Equal(t, step[1], s.Apply(step[0]), step[0])
	}
}

func TestRestoreSpansSeveralTransactions(t *testing.T) {
	var snapshot strings.Builder
	for i := 0; snapshot.Len() < restoreBatch*3/2; i++ {
		fmt.Fprintf(&snapshot, "\x06%06d\x7f%127d", i, i)
	}
	s, err := openStore(t.TempDir())
	require.NoError(t, err)
	defer s.Close()
	require.NoError(t, s.RestoreFrom(strings.NewReader(snapshot.String())))
	require.NoError(t, s.Commit("mark"))

	v, err := s.View()
	require.NoError(t, err)
	defer v.Close()
	var written strings.Builder
	require.NoError(t, v.WriteSnapshot(&written))
	require.True(t, written.String() == snapshot.String(), "the snapshots differ")
}

func TestLongDamagedFiles(t *testing.T) {
	damagetest.Check(t, damagetest.Example{
		Open:  openStore,
		Write: func(key, value int) string { return fmt.Sprintf("put k%d %0300d", key, value) },
		Read:  func(key int) string { return fmt.Sprint("get k", key) },
	})
}
