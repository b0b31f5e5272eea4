package command

import (
	"bytes"
	"compress/gzip"
	"crypto/ed25519"
	"io"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"multipaxos/impl/bank"
	"multipaxos/impl/batch"
	"multipaxos/impl/internal/server/backup"
	"multipaxos/impl/member"
)

func gzipped(t *testing.T, text string) string {
	var b bytes.Buffer
	w := gzip.NewWriter(&b)
	require.NoError(t, batch.WriteText(w, text))
	require.NoError(t, w.Close())
	return b.String()
}

func enveloped(t *testing.T, machine, snapshot string) string {
	var b strings.Builder
	require.NoError(t, backup.Write(&b, backup.Header{Machine: machine, Version: 1, Length: int64(len(snapshot))},
		func(w io.Writer) error { return batch.WriteText(w, snapshot) }))
	return b.String()
}

// TestRestoreVerifiesEveryForm gives restore each form of a backup, whole and cut at each byte.
func TestRestoreVerifiesEveryForm(t *testing.T) {
	config, err := readConfig(loneNode(t, ""))
	require.NoError(t, err)
	path := filepath.Join(t.TempDir(), "backup")
	restore := func(text string) (string, error) {
		require.NoError(t, os.WriteFile(path, []byte(text), 0o600))
		file, err := os.Open(path)
		require.NoError(t, err)
		defer file.Close()
		var o member.Options
		if err := config.restore(&o, file); err != nil {
			return "", err
		}
		snapshot, err := io.ReadAll(o.RestoreFrom)
		require.NoError(t, err, "a file is verified before the member reads it")
		return string(snapshot), nil
	}
	const table = "[accounts]\nalice = 1_000\nbob = 100\n"
	snapshot := bank.New(make([]byte, ed25519.PublicKeySize),
		bank.WithAccount("alice", 1000), bank.WithAccount("bob", 100)).Snapshot()
	for name, text := range map[string]string{
		"backup":                gzipped(t, enveloped(t, "bank", snapshot)),
		"gunzipped backup":      enveloped(t, "bank", snapshot),
		"backup of ec2802d":     gzipped(t, snapshot),
		"printed table":         withChecksum(table),
		"gzipped printed table": gzipped(t, withChecksum(table)),
		"table by hand":         table,
		"table with a serial":   withChecksum("serial = '" + strings.Repeat("1", 24) + "'\n" + table),
		"table with serials":    withChecksum("serial = '#" + strings.Repeat("1", 24) + "'\n" + table),
		"backup of format 1":    enveloped(t, "bank", strings.Replace(snapshot, "bank 2", "bank 1", 1)),
	} {
		got, err := restore(text)
		require.NoError(t, err, name)
		require.True(t, strings.HasSuffix(got, " alice=1000 bob=100"), "%s: %s", name, got)
		require.True(t, strings.HasPrefix(got, "bank 2 "), "%s: %s", name, got)
		for n := range len(text) {
			if text == table && (n == len("[accounts]") || n > 0 && text[n-1] == '\n') {
				continue // a complete table with fewer accounts
			}
			_, err := restore(text[:n])
			require.Error(t, err, "%s, cut to %d bytes", name, n)
		}
	}
	for want, text := range map[string]string{
		"backup is empty":       "",
		"no [accounts] table":   "# nothing\n",
		"has no checksum":       snapshot,
		"24 hexadecimal digits": "serial = ''\n" + table,
		"out of place":          "serial = '#1'\n" + table,
		"1: unknown key serial": "serial = 5\n" + table,
		`got "kv", want "bank"`: enveloped(t, "kv", snapshot),
		"checksum mismatch":     strings.Replace(withChecksum(table), "100\n", "900\n", 1),
	} {
		_, err := restore(text)
		require.ErrorContains(t, err, want)
	}
}

type zeros struct{}

func (zeros) Read(b []byte) (int, error) { return len(b), nil }

func TestRestoreRejectsEndlessInput(t *testing.T) {
	for _, machine := range []string{"bank", "kv"} {
		from, _, err := (&config{Machine: machine}).openBackup(zeros{})
		require.NoError(t, err)
		_, err = io.Copy(io.Discard, from)
		require.ErrorContains(t, err, "more than 256 MiB")
	}
}
