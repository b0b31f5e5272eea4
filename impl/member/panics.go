package member

import (
	"log/slog"
	"strings"
)

// panicLog counts the state machine's panics, and logs a stack trace once for each reason.
type panicLog struct {
	log    *slog.Logger
	count  uint64
	logged map[string]bool
}

const maxLoggedPanics = 100

func (l *panicLog) record(panics []machinePanic) {
	for _, p := range panics {
		l.count++
		if l.logged[p.reason] || p.stack == "" || len(l.logged) == maxLoggedPanics {
			continue
		}
		if l.logged == nil {
			l.logged = map[string]bool{}
		}
		l.logged[p.reason] = true
		l.log.Error("the state machine panicked", "reason", p.reason, "command", p.input, "slot", p.slot,
			"stack", strings.TrimSpace(p.stack))
	}
}
