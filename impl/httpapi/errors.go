package httpapi

import (
	"context"
	"errors"
	"fmt"
	"net/http"

	"multipaxos/impl/member"
)

// executedHeader has the value "no" in an error response if the request had no effect and never
// will. Clients cannot rely on the status code alone: a proxy may send a 503 of its own after the
// member has executed the request.
const executedHeader = "Multipaxos-Executed"

// A statusError is an error with its HTTP status code.
type statusError struct {
	code int
	error
}

func (e statusError) Unwrap() error { return e.error }

func errorf(code int, format string, args ...any) error {
	return statusError{code, fmt.Errorf(format, args...)}
}

// statusCodes maps the errors of a member to status codes. The first match counts. Any other error
// means that the member is unavailable.
var statusCodes = []struct {
	err  error
	code int
}{
	{member.ErrNoReader, http.StatusBadRequest},
	{member.ErrReservedSession, http.StatusBadRequest},
	{member.ErrNoMember, http.StatusNotFound},
	{member.ErrClusterExists, http.StatusConflict},
	{member.ErrWithdrawn, http.StatusConflict},
	{member.ErrKeyReused, http.StatusConflict},
	{member.ErrLastMember, http.StatusConflict},
	{member.ErrFewVotes, http.StatusConflict},
	{member.ErrNoUpgrade, http.StatusConflict},
	{member.ErrNoSuccessor, http.StatusConflict},
	{member.ErrForgotten, http.StatusGone},
	{member.ErrTooLarge, http.StatusRequestEntityTooLarge},
	{member.ErrPanicked, http.StatusUnprocessableEntity},
	{member.ErrUnknown, http.StatusGatewayTimeout},
	{member.ErrNotYet, http.StatusGatewayTimeout},
}

func statusCode(err error) int {
	if e, ok := errors.AsType[statusError](err); ok {
		return e.code
	}
	for _, s := range statusCodes {
		if errors.Is(err, s.err) {
			return s.code
		}
	}
	return http.StatusServiceUnavailable
}

func (h *handler) writeError(w http.ResponseWriter, err error) {
	code := statusCode(err)
	if !errors.Is(err, member.ErrUnknown) && code != http.StatusGatewayTimeout &&
		code != http.StatusInternalServerError {
		w.Header().Set(executedHeader, "no")
	}
	if code == http.StatusServiceUnavailable {
		w.Header().Set("Retry-After", "1")
	}
	// An unready node closes the connection, because a load balancer takes only a new connection to
	// another node. An overloaded node does not, because the handshakes would add to the load.
	isOverloaded := errors.Is(err, errOverloaded) || errors.Is(err, member.ErrBusy)
	if code >= http.StatusServiceUnavailable && !isOverloaded && shouldBeLeft(h.member.Status()) {
		w.Header().Set("Connection", "close")
	}
	// A request waits for a node to join, because it may be about to. If it never does, the bare
	// timeout would not tell the operator what is missing.
	if errors.Is(err, context.DeadlineExceeded) {
		if s := h.member.Status(); !s.Joined {
			err = fmt.Errorf("%w; %s", err, Unready(s))
		}
	}
	h.writeJSON(w, code, map[string]string{"error": err.Error()})
}

// shouldBeLeft reports whether a node's clients would probably fare better at another.
func shouldBeLeft(s member.Status) bool {
	// Stalled is how long requests have waited without progress. A short stall is ignored, because a
	// slow command stalls all nodes at once, and only time tells it from one that hangs here. A
	// request that has waited for the whole requestTimeout must still end its connection.
	const longestSlowCommand = requestTimeout / 2
	if s.Stalled < longestSlowCommand {
		s.Stalled = 0
	}
	return Unready(s) != ""
}
