package fullsim

// This file holds members to what the interfaces of a state machine promise its author: see
// paxos.Forker, batch.Streamer and batch.Versioned.

// enter checks the start of a call to the state machine. The caller must defer leave.
func (t *tally) enter(method string) {
	if t.w == nil {
		return
	}
	switch {
	case t.closed:
		t.w.violate(propertyShutdown, "%s is called on a state machine that is closed", method)
	case t.server != nil && t.w.running.owner != t.server:
		t.w.violate(propertyContract, "%s is called on a caller's goroutine, which may run beside Apply", method)
	case t.inMethod != "":
		t.w.violate(propertyContract, "%s is called while %s runs on the same state machine", method, t.inMethod)
	case t.broken && method != "Close":
		t.w.violate(propertyContract, "%s is called on a state machine whose RestoreFrom has failed", method)
	}
	t.inMethod = method
}

func (t *tally) leave() { t.inMethod = "" }

// checkBlockingCall checks that a running member calls Snapshot, or Restore with a large snapshot,
// only if it has to. They hold the whole state in memory, and Snapshot stalls the member.
func (t *tally) checkBlockingCall(method string, hasAlternative bool) {
	if hasAlternative && t.server != nil && t.server.member != nil && t.inner == nil && !t.w.Minimal {
		t.w.violate(propertyContract, "%v calls %s, although the state machine is %q", t.server.node.id, method,
			t.w.Snapshots)
	}
}

// checkBegin checks that versions begin one by one, unless a Restore is to follow.
func (t *tally) checkBegin(version uint64) {
	if t.w == nil || t.inner != nil {
		return
	}
	if version < max(1, t.oldest) || version > t.binary {
		t.w.violate(propertyContract, "Begin(%d) is called on a state machine that supports versions %d to %d", version,
			max(1, t.oldest), t.binary)
	}
	t.awaitsRestore = t.awaitsRestore || t.begun && version != t.version+1
	t.begun = true
}

// checkApply checks that a state machine is ready for a command.
func (t *tally) checkApply() {
	if t.awaitsRestore {
		t.w.violate(propertyContract, "Apply follows a Begin that skipped or repeated a version, without a Restore")
	}
}

// onlyOnce checks that the function from Fork is called at most once.
func (t *tally) onlyOnce(snapshot func() string) func() string {
	called := false
	return func() string {
		if called && t.w != nil {
			t.w.violate(propertyContract, "the function that Fork returned is called twice")
		}
		called = true
		return snapshot()
	}
}
