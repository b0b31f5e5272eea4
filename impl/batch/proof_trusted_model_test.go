//go:build proof

package batch

// This file models what surrounds the session rules. The proof also includes the proof language and
// the models of the standard library from impl/paxos, so it compiles only together with those.

// The proof covers each function that can reach a Machine or its sessions, or can execute a command.
// Those that a theorem executes must not panic.
//
//proof:scope Machine sessionTable sessionList session multipaxos/impl/paxos.Machine.Apply
//proof:total
//proof:unbounded int

// The inner machine may respond with anything, or stop.
//
//proof:model Machine.apply
func applyModel(m *Machine, input string) Answer {
	a := Answer{Output: arbitrary[string]()}
	if arbitrary[bool]() {
		a.Status = Literal
	}
	m.err = arbitrary[error]()
	return a
}

//proof:model Machine.noteControl
func noteControlModel(m *Machine, _ *Command) { m.pending = arbitrary[controls]() }

//proof:model Machine.upgrade
func upgradeModel(m *Machine, _ uint64) { m.version, m.err = arbitrary[uint64](), arbitrary[error]() }

//proof:model Watcher.Marked
func markedModel([]string) {}

//proof:model sessionTable.checksum
func checksumModel(_ *sessionTable, input string) uint64 { return checksumOf(input) }

func checksumOf(input string) uint64 { return max(hashOf(input), 1) }

//proof:unknown
func hashOf(input string) (hash uint64) { return }

//proof:model strconv.FormatUint
func formatModel(n uint64, base int) string { return digitsOf(n, base) }

//proof:unknown
func digitsOf(n uint64, base int) (digits string) { return }

// The contracts of the encoding of IDs and of the list. TestContracts executes them.

//proof:trusted sessionID
func sessionIDContract(seed, n uint64, member bool) {
	holds("There must be IDs left.", n < clientBase)
	id := sessionID(seed, n, member)
	holds("An ID encodes its number.", clientBase <= id && id < upgrades && sessionNumber(seed, id) == n)
}

//proof:trusted sessionNumber
func sessionNumberContract(seed, id uint64) { sessionNumber(seed, id) }

//proof:abstract sessionList

// differsAt says that two lists have the same sessions, except that the second has s under an ID.
func differsAt(before, after sessionList, id uint64, s *session) {
	holds("It keeps the other sessions.", after.get(id) == s &&
		forall(func(k uint64) bool { return k == id || after.get(k) == before.get(k) }))
}

// precedes reports whether a list has two sessions, and a comes before b.
func precedes(l sessionList, a, b uint64) bool {
	for id := a; l.get(id) != nil; {
		if id = l.newer(id); id != 0 && id == b {
			return true
		}
	}
	return false
}

//proof:trusted precedes
func precedesContract(l sessionList, a, b uint64) { precedes(l, a, b) }

// keepsOrder says that two lists have their sessions in the same order, except for one ID.
func keepsOrder(before, after sessionList, id uint64) {
	holds("It keeps the order of the other sessions.", forall(func(a uint64) bool {
		return forall(func(b uint64) bool {
			return a == id || b == id || precedes(after, a, b) == precedes(before, a, b)
		})
	}))
}

// isNewest says that a session is the last one of the list, if it is there at all.
func isNewest(l sessionList, id uint64) {
	holds("The session comes last.", l.get(id) == nil ||
		forall(func(k uint64) bool { return k == id || l.get(k) == nil || precedes(l, k, id) }))
}

//proof:trusted newSessionList
func newListContract() {
	l := newSessionList()
	holds("A new list is empty.", forall(func(id uint64) bool { return l.get(id) == nil }))
}

//proof:trusted sessionList.get
func getContract(l *sessionList, id uint64) { l.get(id) }

//proof:trusted sessionList.count
func countContract(l *sessionList) { l.count() }

//proof:trusted sessionList.use modifies
func useContract(l *sessionList, id uint64) {
	before := copyOf(*l)
	s := l.use(id)
	holds("use returns the session.", s == before.get(id))
	differsAt(before, *l, id, s)
	keepsOrder(before, *l, id)
	isNewest(*l, id)
}

//proof:trusted sessionList.push modifies
func pushContract(l *sessionList, s *session) {
	before := copyOf(*l)
	holds("A new session must have an ID of its own.", s != nil && s.id != 0 && l.get(s.id) == nil)
	l.push(s)
	differsAt(before, *l, s.id, s)
	keepsOrder(before, *l, s.id)
	isNewest(*l, s.id)
}

//proof:trusted sessionList.remove modifies
func removeContract(l *sessionList, id uint64) {
	before := copyOf(*l)
	holds("The session must be in the list.", l.get(id) != nil)
	l.remove(id)
	differsAt(before, *l, id, nil)
	keepsOrder(before, *l, id)
}

//proof:trusted sessionList.oldest
func oldestContract(l *sessionList) {
	id := l.oldest()
	holds("oldest returns a session, if there is one.", id == 0 && l.count() == 0 || l.get(id) != nil)
	holds("No session precedes it.", forall(func(k uint64) bool { return !precedes(*l, k, id) }))
}

//proof:trusted sessionList.newer
func newerContract(l *sessionList, id uint64) {
	holds("The session must be in the list.", l.get(id) != nil)
	next := l.newer(id)
	holds("newer returns a session, or 0.", next == 0 || l.get(next) != nil)
}

// copyOf lets the test treat a list as a value, as the prover does.
func copyOf(l sessionList) sessionList {
	copied := newSessionList()
	for id := l.oldest(); id != 0; id = l.newer(id) {
		copied.push(l.get(id))
	}
	return copied
}

//proof:model copyOf
func copyModel(l sessionList) sessionList { return l }
