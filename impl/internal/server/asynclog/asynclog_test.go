package asynclog

import (
	"log/slog"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"
)

// gatedWriter blocks until open is closed.
type gatedWriter struct {
	open chan struct{}
	text strings.Builder
}

func (w *gatedWriter) Write(b []byte) (int, error) {
	<-w.open
	return w.text.Write(b)
}

func TestBlockedDestinationDelaysTheCallerOnce(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var q Queue
		w := &gatedWriter{open: make(chan struct{})}
		log := q.Wrap(slog.New(slog.NewTextHandler(w, nil))).With("node", "N1")
		start := time.Now()
		for i := range 1 + maxQueuedRecords + 5 {
			log.Info("message", "i", i)
		}
		require.Equal(t, callerWait, time.Since(start))
		close(w.open)
		q.Flush()
		require.Equal(t, 1+maxQueuedRecords, strings.Count(w.text.String(), "msg=message node=N1"))
		require.Contains(t, w.text.String(), "count=5")

		log.Info("last")
		require.Contains(t, w.text.String(), "last", "a fast destination is written before the call returns")
	})
}
