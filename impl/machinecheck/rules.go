package machinecheck

// This file has the words with which a report names a broken rule of state machines. The rules are
// those of docs/library/state-machines.md.
//
// Each rule has three parts: its text, a hint that lists the usual mistakes, and labels for the
// right and the wrong result, which the report shows one above the other. A rule is a function if
// its text names a method that varies: restorer is Restore or RestoreFrom, and freezer is View,
// Stream or Fork, which capture a state so that it can be written in the background.

var (
	separateStates = rule{"Apply must change only the state of its own machine",
		"a global variable, or a constructor that returns one state. All nodes of a test run in one process, so " +
			"give each machine a new state, even if the application has only one",
		[2]string{"an unused machine before", "and after"}}
	stableSnapshot = rule{"Snapshot must return the same bytes for the same state",
		"a clock, or a loop over a map: sort its keys, which encoding/gob does not, and encoding/json/v2 does only " +
			"with json.Deterministic(true)",
		[2]string{"one call", "another"}}
	stableOutput = rule{"a string that Apply or Read has returned must not change",
		"unsafe.String on a buffer that is reused",
		[2]string{"as returned", "a call later"}}
	pureRead = rule{"Read must not change the state",
		"work that belongs in Apply, such as an expiry, or a sort in place",
		[2]string{"before Read", "after Read"}}
	forgottenRead = rule{"Read must not affect later results",
		"a cache that Apply does not invalidate, or another field that Read changes",
		[2]string{"without the earlier Read", "with it"}}
	pureSnapshot = rule{"Snapshot must not change the state",
		"a sort in place, or a cached snapshot that is out of date",
		[2]string{"with a Snapshot after each step", "without"}}
)

// replacedState is the rule for restoring into a machine that is in use.
func replacedState(restorer string) rule {
	return rule{restorer + " must discard the old state",
		"a map, slice or cache that it does not reset: json.Unmarshal keeps what the snapshot does not mention",
		[2]string{"original", "restored"}}
}

func deterministic(method string) rule {
	return rule{method + " must depend only on the state and its input",
		"the order of a map, random numbers, a clock, a goroutine, a global variable or a setting of the node",
		[2]string{"one machine", "another"}}
}

func completeSnapshot(restorer string) rule {
	return rule{"Snapshot and " + restorer + " must carry over the whole state",
		"a field that Snapshot omits, or that " + restorer + " does not read or rebuild,\n" +
			"or an index or a cache that Apply has left wrong, as after a command that failed",
		[2]string{"original", "restored"}}
}

func frozenState(freezer string) rule {
	return rule{"the state that " + freezer + " freezes must keep the Snapshot of that moment",
		"a difference between the encodings, or a map, slice or pointer shared with the live state: it must be a copy",
		[2]string{"Snapshot then", "frozen state"}}
}

func pureFreeze(freezer string) rule {
	return rule{freezer + " must not change the state", "a mistake in copying on write",
		[2]string{"without " + freezer, "with it"}}
}
