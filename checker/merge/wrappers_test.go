package merge

import (
	"context"
	"io"
	"log/slog"
	"path/filepath"
	"testing"

	"github.com/stretchr/testify/require"

	"multipaxos/checker/refine"
	"multipaxos/impl/fence"
	"multipaxos/impl/journal"
	"multipaxos/impl/kv"
	"multipaxos/impl/member"
	"multipaxos/impl/named"
	"multipaxos/impl/paxos"
)

type wrongOutputs struct{ paxos.Machine }

func (m wrongOutputs) Apply(input string) string { return m.Machine.Apply(input) + "?" }

func TestMissingWrapperIsAnErrorAndNoViolation(t *testing.T) {
	dir, bare := t.TempDir(), func() paxos.Machine { return kv.New() }
	n, err := named.Start(t.Context(), member.Options{Cluster: "test", Dir: t.TempDir(), Bootstrap: true,
		Machine: fence.Wrap(bare), MachineName: "kv", Journal: dir, Log: slog.New(slog.DiscardHandler)},
		named.Config{Name: "a", Address: "127.0.0.1:0"})
	require.NoError(t, err)
	defer n.Close()
	require.NoError(t, n.AwaitVote(t.Context()))
	ctx, stop := context.WithCancel(t.Context())
	defer stop()
	require.Equal(t, context.Canceled, fence.Lead(ctx, n.Member, func(ctx context.Context, e *fence.Epoch) {
		if _, err := e.Invoke(ctx, kv.Put("k", "v")); err == nil {
			stop()
		}
	}))
	require.NoError(t, n.Close())
	files, err := filepath.Glob(filepath.Join(dir, "*"+journal.Suffix))
	require.NoError(t, err)
	require.Len(t, files, 1)

	with := func(machine func() paxos.Machine) Options {
		return Options{Machine: func(string) (func() paxos.Machine, error) { return refine.Batched(machine), nil }}
	}
	for _, test := range []struct {
		machine func() paxos.Machine
		missing string
	}{{bare, "named.Wrap"}, {fence.Wrap(bare), "named.Wrap"}, {named.Wrap(bare), "fence.Wrap"}} {
		_, err := Dir(dir, io.Discard, with(test.machine))
		require.ErrorContains(t, err, "the run needs "+test.missing)
		_, err = Alone(files[0], with(test.machine))
		require.ErrorContains(t, err, "the run needs "+test.missing)
	}

	result, err := Dir(dir, io.Discard, with(named.Wrap(fence.Wrap(bare))))
	require.NoError(t, err)
	require.Nil(t, result.Wrong)

	wrong := func() paxos.Machine { return wrongOutputs{bare()} }
	result, err = Dir(dir, io.Discard, with(named.Wrap(fence.Wrap(wrong))))
	require.NoError(t, err)
	require.NotNil(t, result.Wrong, "a difference below the right wrappers is still a violation")
}
