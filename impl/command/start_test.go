package command

import (
	"context"
	"io"
	"log/slog"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"
)

func TestRestoreFromABlockedPipeCanBeCanceled(t *testing.T) {
	config, err := readConfig(loneNode(t, ""))
	require.NoError(t, err)
	o, err := config.member("N1")
	require.NoError(t, err)
	synctest.Test(t, func(t *testing.T) {
		pipe, _ := io.Pipe()
		defer pipe.Close()
		o.Bootstrap, o.RestoreFrom, o.Log = true, pipe, slog.New(slog.DiscardHandler)
		ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
		defer cancel()
		_, err := startMember(ctx, o)
		require.ErrorContains(t, err, "the start was canceled")
	})
}
