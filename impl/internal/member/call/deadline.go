package call

import (
	"context"
	"time"
)

type safetyNetKey struct{}

// WithSafetyNet marks the deadline of ctx as a limit of the server, such as an HTTP handler's
// timeout, so that DeadlineOf ignores it. Such a deadline does not tell how long the caller waits,
// who may hang up much earlier.
func WithSafetyNet(ctx context.Context) context.Context {
	return context.WithValue(ctx, safetyNetKey{}, true)
}

// DeadlineOf returns the deadline that a caller has stated, or zero.
func DeadlineOf(ctx context.Context) time.Time {
	if deadline, ok := ctx.Deadline(); ok && ctx.Value(safetyNetKey{}) == nil {
		return deadline
	}
	return time.Time{}
}
