package shrink

import (
	"multipaxos/checker/linear"
	"multipaxos/impl/sim"
	"multipaxos/impl/trace"
	"multipaxos/impl/workload"
)

// This file reads what the clients of a run did, for the run's script: the list of events that the
// shrinker edits (see script.go).
//
// A run leaves two records. The trace has the steps of the nodes, and the history has the calls of
// the clients. The trace has no event for a client that gives up or asks a node that is down, and
// only one for a batch of reads. So a script takes all actions of clients from the history, and the
// trace only says where they belong.

// sessionOwners returns the client of each session, starting with session 1. A client that abandons
// a call continues in a new session. The clients that a run adds at its end, one per node, map to
// clients of the same nodes.
func sessionOwners(h *linear.History, clients, nodes int) (list []int) {
	for c := range clients {
		list = append(list, c)
	}
	for _, e := range h.Events {
		switch {
		case e.Kind == linear.Abandon && int(e.Client) > len(list):
			return list // a client of the final test of progress, which no script has
		case e.Kind == linear.Abandon:
			list = append(list, list[e.Client-1])
		case e.Kind == linear.Note && e.Note == linear.NoteHeal && e.Text == sim.FaultsEnd:
			for node := range nodes {
				// Client c calls at the node c % nodes. This is the first new client of this node.
				list = append(list, clients+(node-clients%nodes+nodes)%nodes)
			}
		}
	}
	return list
}

// A historyReader converts a history to events of a script, in step with the trace.
type historyReader struct {
	rest   []linear.Event // the entries that have not been converted
	due    int            // how many of them are known to precede the next event of the trace
	owners []int          // the client of each session

	isRead  func(input string) bool // reports whether a quorum read serves an operation
	reading map[uint64]bool         // whether the last converted call of a session is such a read
}

func newHistoryReader(h *linear.History, clients, nodes int, quorumReads bool) (*historyReader, error) {
	r := &historyReader{rest: h.Events, owners: sessionOwners(h, clients, nodes), reading: map[uint64]bool{},
		isRead: func(string) bool { return false }}
	if !quorumReads {
		return r, nil
	}
	w, err := workload.New(h.Machine)
	if err == nil && w.ReadOnly != nil {
		r.isRead = w.ReadOnly
	}
	return r, err
}

// upTo returns what clients did before an event of the trace, including the call that causes it.
func (r *historyReader) upTo(e *trace.Event) (script []event) {
	end := 0 // the entries r.rest[:end] come before e
	for end < len(r.rest) && r.rest[end].Time < e.Time {
		end++
	}
	// The entries that are due come before e, unless e is a crash: a call whose step the crash has
	// undone must follow the crash. The Wipe of a disk belongs to its crash.
	if e.Action != trace.Crash && e.Action != trace.Wipe {
		end = max(end, r.due)
	}

	// In a steered run, many events have the same time. Among the entries of e's time, those up to
	// the one that belongs to e come first.
	for i := 0; i < len(r.rest) && r.rest[i].Time <= e.Time; i++ {
		if r.rest[i].Time < e.Time || !r.belongsTo(r.rest[i], e) {
			continue
		}
		// A retry at another node cancels the call here, and may cause the next event too.
		if r.rest[i].Kind == linear.Retry && e.Action == trace.Cancel {
			end, r.due = max(end, i), i+1
		} else {
			end = max(end, i+1)
		}
		break
	}

	for _, entry := range r.rest[:end] {
		if ev, ok := r.convert(entry); ok {
			script = append(script, ev)
		}
	}
	r.rest, r.due = r.rest[end:], max(0, r.due-end)
	return script
}

// belongsTo reports whether an entry of the history records e, or what has caused e.
func (r *historyReader) belongsTo(entry linear.Event, e *trace.Event) bool {
	isAttempt := entry.Kind == linear.Call || entry.Kind == linear.Retry
	isSameCall := e.Command != nil && entry.Client == uint64(e.Command.Client) && entry.Seq == e.Command.Seq
	switch {
	case e.Action == trace.Cancel:
		return isSameCall && (entry.Kind == linear.Retry || entry.Kind == linear.Abandon)
	case e.Command != nil:
		return isSameCall && isAttempt && entry.Node == e.Node.String()
	case e.Read != 0: // e begins a quorum read
		return isAttempt && r.attemptsRead(entry) && entry.Node == e.Node.String()
	case e.Action == trace.Start:
		return entry.Kind == linear.Note && entry.Note == linear.NoteRestart && entry.Node == e.Node.String()
	}
	return false
}

// attemptsRead reports whether a call or a retry is that of a quorum read.
func (r *historyReader) attemptsRead(entry linear.Event) bool {
	if entry.Kind == linear.Call {
		return r.isRead(entry.Input)
	}
	return r.reading[entry.Client]
}

// convert returns the event for an entry, or false if the entry is no action of a script's client.
func (r *historyReader) convert(entry linear.Event) (ev event, ok bool) {
	if entry.Client == 0 || int(entry.Client) > len(r.owners) {
		return ev, false // The final test of progress has clients of its own.
	}
	ev.client = r.owners[entry.Client-1]
	switch entry.Kind {
	case linear.Abandon:
		ev.kind = sim.Abandon
		return ev, true
	case linear.Call:
		ev.kind, ev.isRead = sim.Turn, r.isRead(entry.Input)
		r.reading[entry.Client] = ev.isRead
	case linear.Retry:
		ev.kind = sim.Retry
	default:
		return ev, false
	}
	return ev, ev.node.UnmarshalText([]byte(entry.Node)) == nil
}
