package trace

// Life says whether a node is running, after the events of a trace so far. Checkers use it to
// reject an impossible order of events, such as a step of a node that has crashed and not started
// again.
type Life struct {
	Started bool // Started is set once the node has started for the first time.
	Up      bool // Up is set while the node is running.
	Wiped   bool // Wiped is set if the node has lost its disk since it last ran.
	Torn    bool // Torn is set if the last step left messages unsent, so a Crash must follow.
}

// Follow applies an event of the node.
func (l *Life) Follow(e *Event) {
	switch e.Action {
	case Start:
		l.Started, l.Up, l.Wiped = true, true, false
	case Crash:
		l.Up, l.Torn = false, false
	case Wipe:
		l.Wiped = true
	}
	if e.IsStep() {
		l.Torn = e.Left < len(e.Sent)
	}
}
