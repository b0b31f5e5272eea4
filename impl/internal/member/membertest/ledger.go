package membertest

import (
	"fmt"
	"maps"
	"slices"
	"strconv"
	"strings"

	"multipaxos/impl/paxos"
)

// Ledger is a state machine that detects lost and repeated commands. Each client appends 1, 2, 3 …
// to its own line: the response to the nth command is n, unless one was lost or executed twice. The
// client is the first word of a command. The zero value is an empty Ledger.
type Ledger struct{ Lines map[string]uint64 }

// NewLedger returns an empty *Ledger.
func NewLedger() paxos.StateMachine { return &Ledger{Lines: map[string]uint64{}} }

// Apply counts a command. It panics for the client "panic".
func (l *Ledger) Apply(input string) string {
	client, _, _ := strings.Cut(input, " ")
	if client == "panic" {
		panic("as the test wants")
	}
	if l.Lines == nil {
		l.Lines = map[string]uint64{}
	}
	l.Lines[client]++
	return l.Read(client)
}

// Read implements paxos.Reader.
func (l *Ledger) Read(client string) string { return strconv.FormatUint(l.Lines[client], 10) }

// Snapshot returns a line of text for each client.
func (l *Ledger) Snapshot() string {
	var b strings.Builder
	for _, client := range slices.Sorted(maps.Keys(l.Lines)) {
		fmt.Fprintln(&b, client, l.Lines[client])
	}
	return b.String()
}

// Restore undoes Snapshot.
func (l *Ledger) Restore(snapshot string) error {
	l.Lines = map[string]uint64{}
	for line := range strings.Lines(snapshot) {
		var client string
		var n uint64
		if _, err := fmt.Sscan(line, &client, &n); err != nil {
			return err
		}
		l.Lines[client] = n
	}
	return nil
}
