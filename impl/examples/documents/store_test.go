package main

import (
	"fmt"
	"math/rand/v2"
	"os"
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
			switch r.IntN(10) {
			case 0:
				return "put " + strings.Repeat("k", r.IntN(3)*20_000) // The key is empty, or too long.
			case 1:
				return "put " + key(r)
			case 2, 3:
				return "delete " + key(r)
			case 4:
				return "get " + key(r)
			}
			return "put " + key(r) + " " + strings.Repeat("text ", r.IntN(200))
		},
	})
}

func TestCommands(t *testing.T) {
	s, err := openStore(t.TempDir())
	require.NoError(t, err)
	defer s.Close()
	for _, step := range [][2]string{
		{"get a", "refused unknown-key"},
		{"put ab two words", "ok"},
		{"get a", "refused unknown-key"},
		{"put a", "ok"},
		{"get a", "ok "},
		{"get ab", "ok two words"},
		{"delete ab", "ok"},
		{"get ab", "refused unknown-key"},
		{"put", "error a key has 1 to 1024 bytes"},
		{"drop a", "error expected the query get, or the command put or delete"},
	} {
		assert.Equal(t, step[1], s.Apply(step[0]), step[0])
	}
}

func TestRestoreRefusesInvalidSnapshots(t *testing.T) {
	for _, snapshot := range []string{"\x01", "\x01k", "\x01k\x02v", "\x00\x00", "\xff\xff\xff\x7f"} {
		s, err := openStore(t.TempDir())
		require.NoError(t, err)
		assert.Error(t, s.RestoreFrom(strings.NewReader(snapshot)), "%q", snapshot)
		require.NoError(t, s.Close())
	}
}

func TestLongDamagedFiles(t *testing.T) {
	damagetest.Check(t, damagetest.Example{
		Open:  openStore,
		Write: func(key, value int) string { return fmt.Sprintf("put k%d %0300d", key, value) },
		Read:  func(key int) string { return fmt.Sprint("get k", key) },
	})
}

func TestTruncationOfAnOpenFileHalts(t *testing.T) {
	dir := t.TempDir()
	s, err := openStore(dir)
	require.NoError(t, err)
	defer s.Close()
	require.NoError(t, s.Commit("mark"))
	require.NoError(t, os.Truncate(dir+"/documents.db", 0))

	defer func() { require.Regexp(t, "halted: bbolt cannot read", recover()) }()
	s.Apply("put a b")
}
