package asynclog

import (
	"context"
	"fmt"
	"log/slog"
	"maps"
	"regexp"
	"sync"
	"time"
)

const (
	// repeatInterval is how long a warning suppresses its repetitions.
	repeatInterval = time.Minute
	// maxWarnings bounds the distinct warnings in an interval. Strangers can cause any number.
	maxWarnings = 100
	maxKeySize  = 1 << 10
)

// Limit returns a logger that passes each distinct warning to log once a minute. Warnings that
// differ only in numbers, such as ports and times, are repetitions; those about different nodes are
// not. The next one that passes has the number of suppressed ones in the attribute "suppressed".
// Records of other levels always pass.
func Limit(log *slog.Logger) *slog.Logger {
	return slog.New(limitedHandler{Handler: log.Handler(), limiter: &limiter{warnings: map[string]*warning{}}})
}

type limiter struct {
	mu       sync.Mutex
	warnings map[string]*warning
	overflow warning // stands for all warnings that do not fit
}

type warning struct {
	passed     time.Time
	suppressed int
}

// allow reports whether a warning passes and, if so, how many were suppressed before it.
func (l *limiter) allow(key string, now time.Time) (suppressed int, ok bool) {
	l.mu.Lock()
	defer l.mu.Unlock()
	w := l.warnings[key]
	if w == nil && len(l.warnings) == maxWarnings {
		maps.DeleteFunc(l.warnings, func(_ string, w *warning) bool { return now.Sub(w.passed) >= repeatInterval })
	}
	switch {
	case w != nil:
	case len(l.warnings) == maxWarnings:
		w = &l.overflow
	default:
		w = new(warning)
		l.warnings[key] = w
	}
	if now.Sub(w.passed) < repeatInterval {
		w.suppressed++
		return 0, false
	}
	suppressed = w.suppressed
	*w = warning{passed: now}
	return suppressed, true
}

type limitedHandler struct {
	slog.Handler
	limiter *limiter
	context string // the attributes and groups of the handler
}

// number matches a number, or a node's name in group 1.
var number = regexp.MustCompile(`\b(N\d+)\b|\d+`)

func (h limitedHandler) Handle(ctx context.Context, r slog.Record) error {
	if r.Level != slog.LevelWarn {
		return h.Handler.Handle(ctx, r)
	}
	text := r.Message + h.context
	for a := range r.Attrs {
		text += " " + a.String()
	}
	key := number.ReplaceAllString(text[:min(len(text), maxKeySize)], "$1")
	suppressed, ok := h.limiter.allow(key, time.Now())
	if !ok {
		return nil
	}
	if suppressed > 0 {
		r = r.Clone()
		r.AddAttrs(slog.Int("suppressed", suppressed))
	}
	return h.Handler.Handle(ctx, r)
}

func (h limitedHandler) WithAttrs(attrs []slog.Attr) slog.Handler {
	return limitedHandler{h.Handler.WithAttrs(attrs), h.limiter, fmt.Sprint(h.context, attrs)}
}

func (h limitedHandler) WithGroup(name string) slog.Handler {
	return limitedHandler{h.Handler.WithGroup(name), h.limiter, h.context + " " + name}
}
