package httpapi

import (
	"context"
	"errors"
	"io"
	"math"
	"net/http"
	"regexp"
	"strings"
	"sync/atomic"

	"multipaxos/impl/bank"
	"multipaxos/impl/member"
)

// This file finds out whether the state machine is the example bank, if Options.Machine does not
// name it. Routes such as POST /transfers must work only then: another state machine would execute
// the bank's commands as its own. For the same reason the check sends no command. It sends two
// queries or, if the state machine has no method Read, looks at the start of its snapshot.

var errNoBank = errorf(http.StatusNotFound, "no such route: the state machine is not a bank")

// A bankCheck remembers its verdict, because a member never changes its state machine.
type bankCheck struct {
	turn   chan struct{}        // a lock, held during a check, for which a request can stop waiting
	isBank atomic.Pointer[bool] // nil until a check has succeeded
}

// requireBank fails unless the state machine is a bank.
func (h *handler) requireBank(ctx context.Context) error {
	if h.options.Machine != "" { // Only the name "bank" has the routes.
		return nil
	}
	if h.bank.isBank.Load() == nil {
		if err := h.bank.run(ctx, h.member); err != nil {
			return err
		}
	}
	if !*h.bank.isBank.Load() {
		return errNoBank
	}
	return nil
}

func (c *bankCheck) run(ctx context.Context, m Member) error {
	select {
	case c.turn <- struct{}{}:
		defer func() { <-c.turn }()
	case <-ctx.Done():
		return ctx.Err()
	}
	if c.isBank.Load() != nil {
		return nil
	}
	isBank, err := readsLikeBank(ctx, m)
	if errors.Is(err, member.ErrNoReader) { // A wrapper may hide the bank's method Read.
		isBank, err = hasBankSnapshot(ctx, m)
	}
	if err == nil {
		c.isBank.Store(&isBank)
	}
	return err
}

// bankQueries has two queries, because either can mislead. The key-value store also answers a
// transfer with "error no-query", and a register may hold "ok 5".
var bankQueries = []struct {
	input  string
	output *regexp.Regexp
}{
	{bank.GetBalance("a"), regexp.MustCompile(`^(ok \d+|refused unknown-account a)$`)},
	{bank.Transfer("a", "a", 1), regexp.MustCompile(`^error no-query$`)},
}

func readsLikeBank(ctx context.Context, m Member) (bool, error) {
	r, ok := m.(reader)
	if !ok {
		return false, member.ErrNoReader
	}
	for _, query := range bankQueries {
		// A state of any age will do, so a node without a majority still serves stale reads.
		output, err := r.ReadWithin(ctx, query.input, math.MaxInt64)
		if errors.Is(err, member.ErrPanicked) {
			return false, nil
		}
		if err != nil || !query.output.MatchString(output) {
			return false, err
		}
	}
	return true, nil
}

// bankSnapshot matches the start of a bank's snapshot. Packages fence and named, which may wrap a
// state machine, put lines that begin with "\x00recipe:" before it.
var bankSnapshot = regexp.MustCompile(`^(\x00recipe:.*\n)*bank \d+ [\w-]{43}( |$)`)

func hasBankSnapshot(ctx context.Context, m Member) (bool, error) {
	s, ok := m.(streamer)
	if !ok {
		snapshot, err := m.Snapshot(ctx)
		return bankSnapshot.MatchString(snapshot), err
	}
	ctx, closeView := context.WithCancel(ctx)
	defer closeView()
	write, err := s.Stream(ctx)
	if err != nil {
		return false, err
	}
	var start snapshotStart
	if err := write(&start); err != nil && !start.isFull() {
		return false, err
	}
	return bankSnapshot.MatchString(start.text.String()), nil
}

// A snapshotStart is a writer that fails after snapshotStartSize bytes, because a store's snapshot
// may not fit in memory.
type snapshotStart struct{ text strings.Builder }

// snapshotStartSize exceeds the lines of packages fence and named.
const snapshotStartSize = 1 << 20

func (s *snapshotStart) isFull() bool { return s.text.Len() == snapshotStartSize }

func (s *snapshotStart) Write(p []byte) (n int, err error) {
	n, _ = s.text.Write(p[:min(len(p), snapshotStartSize-s.text.Len())])
	if n < len(p) {
		err = io.ErrShortWrite
	}
	return n, err
}
