package httpapi

import (
	"context"
	"net/http"
	"strconv"
	"strings"
	"time"

	"multipaxos/impl/internal/member/call"
)

// requestTimeout is the longest that a request waits for the cluster.
const requestTimeout = 10 * time.Second

// timeoutHeader has the milliseconds for which the client will wait. Without it, a member learns of
// a deadline only when the client hangs up, which a proxy may not pass on.
const timeoutHeader = "Multipaxos-Timeout-Ms"

// withRequestTimeout returns the context for a request's call of the member. It ends after
// requestTimeout, or sooner if timeoutHeader says so.
func withRequestTimeout(r *http.Request) (context.Context, context.CancelFunc, error) {
	ctx, timeout := r.Context(), requestTimeout
	if values := r.Header.Values(timeoutHeader); len(values) == 0 {
		ctx = call.WithSafetyNet(ctx) // tells the member that the deadline is not the client's
	} else {
		text := strings.Join(values, ", ")
		if text == "" || strings.Trim(text, "0123456789") != "" {
			return nil, nil, errorf(http.StatusBadRequest,
				"invalid %s %.80q: use a whole number of milliseconds, such as 2500", timeoutHeader, text)
		}
		ms, _ := strconv.ParseUint(text, 10, 64) // An overflow gives the highest value.
		timeout = time.Duration(min(ms, uint64(timeout.Milliseconds()))) * time.Millisecond
	}
	ctx, cancel := context.WithTimeout(ctx, timeout)
	return ctx, cancel, nil
}
