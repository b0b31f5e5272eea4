package apply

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

// A machinePanic is a recovered panic of Apply or Read.
type machinePanic struct {
	slot                 paxos.Slot // 0 for a query, or during recovery
	input, reason, stack string
}

// newMachinePanic must be called from the deferred function that recovered the panic. Only the
// first few of a series get a stack trace, which is expensive.
func newMachinePanic(input string, reason any, earlier int) machinePanic {
	p := machinePanic{input: fmt.Sprintf("%.200q", input), reason: fmt.Sprintf("%.200v", reason)}
	if earlier < maxLoggedPanics {
		p.stack = string(debug.Stack())
	}
	return p
}
