package fullsim

import (
	"context"
	"log/slog"
	"strings"

	"multipaxos/impl/transfer"
)

// A member logs a warning when it drops or skips something, and then relies on a retry. So every
// warning must have its cause, as every error must.

// A warning is the beginning of a log message, with the condition under which it may be logged.
type warning struct {
	prefix  string
	applies func(s *server) bool
}

func always(*server) bool { return true }

// Any other warning may be logged unless the cluster is quiet.
var warnings = []warning{
	{"message rejected", func(*server) bool { return false }},
	{"frame rejected", func(*server) bool { return false }},
	{"the network lacks", func(*server) bool { return false }},
	{"snapshot rejected", func(s *server) bool { return s.w.stats.Did[Flip]+s.w.stats.Did[Truncate] > 0 }},
	{"checkpoint skipped", (*server).hasFailedIO},
	{"cannot ", (*server).hasFailedIO},
	{"ignoring a damaged file", func(s *server) bool { return s.node.disk.damaged }},
	{"rejecting a node of another cluster", func(s *server) bool { return s.w.strangers != nil }},
	{"the state machine is slow", (*server).mayBeSlow},
	{"state machine almost implements", func(s *server) bool { return s.w.Workload != nil }},
	{"the state machine panicked", always}, // Status.Panics is checked
	{"sending an oversized frame", (*server).noteOversized},
}

// noteOversized reports whether a frame can exceed the limit. While it travels in chunks, the
// member drops further ones and some requests, so the cluster is not quiet.
func (s *server) noteOversized() bool {
	s.w.slowUntil = max(s.w.slowUntil, s.w.now+transfer.Patience)
	return s.w.LowLimits
}

// hasFailedIO reports whether a file operation or a snapshot has failed in this process, or could
// have.
func (s *server) hasFailedIO() bool { return s.failures > 0 || s.node.disk.damaged || s.stopping }

// mayBeSlow reports whether a series of calls to the state machine may have taken a leader timeout.
func (s *server) mayBeSlow() bool {
	return s.slowWaits > 0 || s.node.resumedAt > 0 || s.w.ApplyTime > 0
}

// A warningChecker is the log handler of a server.
type warningChecker struct {
	server *server
	next   slog.Handler
}

func (c warningChecker) Enabled(ctx context.Context, level slog.Level) bool {
	return level >= slog.LevelWarn || c.next.Enabled(ctx, level)
}

func (c warningChecker) WithAttrs(attrs []slog.Attr) slog.Handler {
	return warningChecker{c.server, c.next.WithAttrs(attrs)}
}

func (c warningChecker) WithGroup(name string) slog.Handler {
	return warningChecker{c.server, c.next.WithGroup(name)}
}

func (c warningChecker) Handle(ctx context.Context, r slog.Record) error {
	if s := c.server; r.Level >= slog.LevelWarn && !s.node.foreign && !s.mayWarn(r.Message) {
		text := r.Message
		r.Attrs(func(a slog.Attr) bool {
			text += " " + a.String()
			return true
		})
		s.w.violate(propertyWarnings, "%v logs without a cause: %s", s.node.id, text)
	}
	return c.next.Handle(ctx, r)
}

func (s *server) mayWarn(message string) bool {
	for _, warning := range warnings {
		if strings.HasPrefix(message, warning.prefix) {
			return warning.applies(s)
		}
	}
	return s.mayStop || s.stopping || !s.w.isQuiet()
}
