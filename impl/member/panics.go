package member

import (
	"fmt"
	"log/slog"
	"runtime/debug"
	"strings"

	"multipaxos/impl/paxos"
)

// panicLog counts the state machine's panics, and logs a stack trace once for each reason.
type panicLog struct {
	log    *slog.Logger
	count  uint64
	logged map[string]bool
}

const maxLoggedPanics = 100

// record must be called from the deferred function that recovered the panic.
func (p *panicLog) record(slot paxos.Slot, command string, reason any) {
	text := fmt.Sprintf("%.200v", reason)
	p.count++
	if p.logged[text] || len(p.logged) == maxLoggedPanics {
		return
	}
	if p.logged == nil {
		p.logged = map[string]bool{}
	}
	p.logged[text] = true
	p.log.Error("the state machine panicked", "reason", text, "command", fmt.Sprintf("%.200q", command),
		"slot", slot, "stack", strings.TrimSpace(string(debug.Stack())))
}

func (p *panicLog) fillStatus(s *Status) { s.Panics = p.count }
