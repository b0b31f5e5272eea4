package command

import (
	"log/slog"
	"path/filepath"
	"testing"

	"github.com/stretchr/testify/require"

	"multipaxos/impl/kv"
	"multipaxos/impl/member"
	"multipaxos/impl/paxos"
	"multipaxos/internal/testutil/private"
)

func TestFilesAboutARealRunArePrivate(t *testing.T) {
	dir := filepath.Join(t.TempDir(), "run")
	m, err := member.Start(member.Options{Cluster: "test", Self: 1, Members: map[paxos.NodeID]string{1: "127.0.0.1:0"},
		Dir: t.TempDir(), Bootstrap: true, Journal: dir, Log: slog.New(slog.DiscardHandler),
		Machine: func() paxos.StateMachine { return kv.New() }, MachineName: "kv"})
	require.NoError(t, err)
	defer m.Close()
	_, err = m.Invoke(t.Context(), kv.Put("password", "secret"))
	require.NoError(t, err)
	require.NoError(t, m.Close())

	for _, args := range [][]string{{"verify", dir}, {"page", filepath.Join(dir, "trace.ndjson")}} {
		code, _, stderr := check(t, args...)
		require.Zero(t, code, "%v: %s", args, stderr)
	}
	require.Subset(t, private.Check(t, dir), []string{"trace.ndjson", "recorded-history.ndjson", "page.html"})
}
