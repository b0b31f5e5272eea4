package httpapi

import (
	"net/http"
	"strconv"
	"strings"
	"time"

	"multipaxos/impl/batch"
)

// This file passes the commands and queries of HTTP requests to the member.
//
// To retry safely, a client opens a session, and numbers its commands in the header
// Idempotency-Key: "7/3" is command 3 of session 7. The cluster executes each at most once.

// An operation passes an input to the state machine, as a command or as a query.
type operation func(r *http.Request, input string) (output string, err error)

// execute runs a command, under the request's idempotency key if it has one.
func (h *handler) execute(r *http.Request, input string) (output string, err error) {
	keys := r.Header.Values("Idempotency-Key")
	key := strings.Join(keys, ", ")
	if key == "" {
		return h.member.Invoke(r.Context(), input)
	}
	sessionText, seqText, _ := strings.Cut(key, "/")
	session, err1 := strconv.ParseUint(sessionText, 10, 64)
	seq, err2 := strconv.ParseUint(seqText, 10, 64)
	// Low says that the client no longer waits for the session's earlier commands.
	c := batch.Command{Session: session, Seq: seq, Low: seq, Input: input}
	if err1 != nil || err2 != nil || session == 0 || seq == 0 || c.Validate() != nil {
		return "", errorf(http.StatusBadRequest,
			"invalid Idempotency-Key %.80q: use SESSION/NUMBER, with a session from POST /sessions", key)
	}
	return h.member.Execute(r.Context(), c)
}

// query reads the state machine. The parameter stale allows a result up to that old.
func (h *handler) query(r *http.Request, input string) (output string, err error) {
	var age time.Duration
	if text := r.URL.Query().Get("stale"); text != "" {
		if age, err = time.ParseDuration(text); err != nil || age < 0 {
			return "", errorf(http.StatusBadRequest, "invalid stale=%.80q: use a duration such as 2s", text)
		}
	}
	if m, ok := h.member.(reader); ok {
		return m.ReadWithin(r.Context(), input, age)
	}
	return h.member.Invoke(r.Context(), input)
}

// openSession serves POST /sessions. A command without a session opens one, and outputs its ID.
func (h *handler) openSession(r *http.Request) (any, error) {
	output, err := h.member.Execute(r.Context(), batch.Command{})
	if err != nil {
		return nil, err
	}
	session, err := strconv.ParseUint(output, 10, 64)
	return map[string]uint64{"session": session}, err
}
