package env

import (
	"context"
	"fmt"
	"log/slog"
	"strings"
)

// Logf writes a line to Options.Log.
func (w *World) Logf(format string, args ...any) {
	if w.Log != nil {
		fmt.Fprintf(w.Log, "at=%v %s\n", w.Now, fmt.Sprintf(format, args...))
	}
}

// Describe describes the waiting clients and the nodes.
func (w *World) Describe() string {
	var b strings.Builder
	for _, c := range w.Clients {
		if c.Waiting && b.Len() < 300 {
			fmt.Fprintf(&b, "A client of %v has waited for %v (%v). ", c.Node.ID, w.Now-c.Since, c.LastErr)
		}
	}
	for _, n := range w.Nodes {
		if r := n.Replica(); r != nil {
			fmt.Fprintf(&b, "%v is at slot %d of %d, has a checkpoint of slot %d, compared slot %d, "+
				"follows %v, voters %v. ",
				n.ID, r.Slot, r.NextSlot, n.Disk.Synced.Slot, n.Server.Status.Compared, r.Leader, r.Voters)
		} else if n.Server != nil {
			fmt.Fprintf(&b, "%v has not joined. ", n.ID)
		} else {
			fmt.Fprintf(&b, "%v is down. ", n.ID)
		}
	}
	return b.String()
}

// A logHandler reports a server's warnings, and writes its log to Options.Log.
type logHandler struct {
	server *Server
	next   slog.Handler
}

func (s *Server) newLogger() *slog.Logger {
	virtualTime := func(_ []string, a slog.Attr) slog.Attr {
		if a.Key == slog.TimeKey {
			return slog.Duration("at", s.w.Now)
		}
		return a
	}
	next := slog.DiscardHandler
	if s.w.Log != nil {
		next = slog.NewTextHandler(s.w.Log, &slog.HandlerOptions{Level: slog.LevelDebug, ReplaceAttr: virtualTime})
	}
	return slog.New(logHandler{s, next})
}

func (h logHandler) Enabled(ctx context.Context, level slog.Level) bool {
	return level >= slog.LevelWarn || h.next.Enabled(ctx, level)
}

func (h logHandler) WithAttrs(attrs []slog.Attr) slog.Handler {
	return logHandler{h.server, h.next.WithAttrs(attrs)}
}

func (h logHandler) WithGroup(name string) slog.Handler {
	return logHandler{h.server, h.next.WithGroup(name)}
}

func (h logHandler) Handle(ctx context.Context, r slog.Record) error {
	if s := h.server; r.Level >= slog.LevelWarn && !s.Node.Foreign {
		s.w.On.Warned.emit(Warning{s, r})
	}
	return h.next.Handle(ctx, r)
}
