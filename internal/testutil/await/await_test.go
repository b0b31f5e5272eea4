package await

import (
	"context"
	"fmt"
	"runtime"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
)

// failed records the message of Fatal.
type failed struct {
	*testing.T
	why string
}

func (f *failed) Fatal(args ...any) {
	f.why = fmt.Sprint(args...)
	runtime.Goexit()
}

// TestEveryWaitTimesOut waits for events that happen, and for events that never do.
func TestEveryWaitTimesOut(t *testing.T) {
	closed := make(chan int)
	close(closed)
	taken := make(chan int, 1)
	Until(t, "the truth", func() bool { return true })
	Send(t, "7", taken, 7)
	require.Equal(t, 7, Receive(t, "7", taken))
	require.Zero(t, Receive(t, "the end", closed))
	require.NoError(t, Context(t).Err())

	timeout = 10 * time.Millisecond
	defer func() { timeout = Limit }()
	for want, wait := range map[string]func(t testing.TB){
		"timed out after 10ms waiting for a leader": func(t testing.TB) {
			Until(t, "a leader", func() bool { return false })
		},
		"timed out after 10ms waiting for an error": func(t testing.TB) {
			Receive(t, "an error", make(chan error))
		},
		"timed out after 10ms waiting for a receiver of 7": func(t testing.TB) {
			Send(t, "7", make(chan int), 7)
		},
		"timed out after 10ms waiting for a response, says Done": func(t testing.TB) {
			ctx := Context(t)
			<-ctx.Done()
			t.Fatal(context.Cause(ctx), ", says Done")
		},
	} {
		f, ended := &failed{T: t}, make(chan struct{})
		go func() {
			defer close(ended)
			wait(f)
		}()
		<-ended
		require.Equal(t, want, f.why)
	}
}
