//go:build proof

package batch

// This file states what is proved of the session rules. The theorems follow one arbitrary key
// through all commands, so they hold of every key. They are an induction over the invariant
// consistent, in proof_sessions_test.go, which need not be trusted.

// key identifies a client's command.
var key struct{ session, seq uint64 }

// rival is the ID of any other session, so what is proved of it holds of all.
var rival uint64

// A keyHistory is what has happened to the key, and what justifies an error.
type keyHistory struct {
	applied bool   // the inner machine has executed it
	input   string // with this input
	first   Answer // and this result
	checked bool   // under the rule that a retry must have the same input

	opened       bool // the machine has responded with the ID of its session
	acknowledged bool // a command of its session has had a higher Low
	withdrawn    bool // it has got the response Withdrawn
	rivalIsNewer bool // the rival was opened, or had a command, after its session last did
	tableWasFull bool // its session was the least recently used one of more than MaxSessions

	// The machine's own count of the responses' bytes has exceeded MaxResponseBytes in protocol 2.
	// That the count is right is not proved.
	cacheWasFull bool
}

var (
	past    keyHistory
	current Command // the command that is being executed, if there is one
)

func hasKey(c Command) bool { return c.Session == key.session && c.Seq == key.seq }

//proof:after Machine.apply
func onApply(m *Machine, input string, a Answer) {
	holds("Only the input of a client's command may be applied.",
		0 < current.Session && current.Session < upgrades && input == current.Input)
	if hasKey(current) {
		holds("A key must be applied at most once.", !past.applied)
		holds("A key must not be applied after it was reported as withdrawn.", !past.withdrawn)
		past.applied, past.input, past.first = true, input, a
		past.checked = m.sessions.protocol >= 2 && key.session < memberBase
	}
}

//proof:after sessionTable.open
func onOpen(_ *sessionTable, _ bool, id uint64) {
	if id == key.session {
		holds("A session ID must be issued once.", !past.opened)
		past.opened = true
	}
	issuedID = id
}

//proof:before sessionList.push
func onPush(_ *sessionList, s *session) {
	holds("Only a request for a session may add one.", current.Session == 0)
	noteUse(s.id)
}

// noteUse records that a session is opened, or gets a command.
func noteUse(id uint64) { past.rivalIsNewer = id != key.session && (id == rival || past.rivalIsNewer) }

// issuedID is the ID of the session that the command has opened, or 0.
var issuedID uint64

//proof:before sessionList.remove
func onEvictSession(l *sessionList, id uint64) {
	if id == key.session {
		holds(evictionRule, l.count() > MaxSessions && (rival == id || l.get(rival) == nil || past.rivalIsNewer))
		past.tableWasFull = true
	}
}

const evictionRule = "A session must be evicted only from a full table, as the least recently used one."

//proof:before sessionTable.evictResponses
func onEvictResponses(t *sessionTable) {
	past.cacheWasFull = past.cacheWasFull || t.protocol >= 2 && t.bytes > MaxResponseBytes
}

// A machine starts without sessions. Bootstrap may choose protocol 2, with any seed.
//
//proof:theorem
func proveNoSessions(bootstrap bool, seed uint64) {
	past = keyHistory{}
	t := newSessionTable()
	if bootstrap {
		t.protocol, t.seed = 2, seed
	}
	check(func() { consistent(&t) })
}

// A key is applied at most once; see onApply. Each response to it is the result of that execution,
// or an error whose documented cause has occurred.
//
//proof:theorem
func proveExactlyOnce(m *Machine, c Command) {
	assume("Premise", m != nil && 0 < key.session && key.session < upgrades)
	assume("SessionIDsLeft", m.sessions.opened+1 < clientBase)
	split(c.Session == key.session, "own session", "other session")
	given(func() { consistent(&m.sessions) })
	current, issuedID = c, 0
	err := c.Validate()
	assume("Codecs", err == nil)
	past.acknowledged = past.acknowledged || current.Session == key.session && current.Low > key.seq
	if 0 < current.Session && current.Session < upgrades {
		noteUse(current.Session)
	}

	a := m.execute(&c)

	past.withdrawn = past.withdrawn || hasKey(current) && a.Status == Withdrawn
	check(func() {
		if current.Session == 0 {
			holds("A request for a session must get a new ID.",
				issuedID != 0 && a == Answer{Output: digitsOf(issuedID, 10)})
		}
		if hasKey(current) {
			isJustified(a)
		}
		consistent(&m.sessions)
	})
}

func isJustified(a Answer) {
	otherInput := past.checked && checksumOf(current.Input) != checksumOf(past.input)
	switch a {
	case Answer{Status: Forgotten}:
		holds("Forgotten must mean that the session was never opened, or that a limit was exceeded.",
			!past.opened || past.tableWasFull || past.cacheWasFull)
	case Answer{Status: Withdrawn}:
		holds("Withdrawn must mean that the client has acknowledged the command.", past.acknowledged)
	case Answer{Status: KeyReused}:
		holds("KeyReused must mean that the key was applied with another input.", past.applied && otherInput)
	default:
		holds("A response must be the result of the key's one execution.", past.applied && a == past.first)
		holds("Another input under the same key must not get that result.", !otherInput)
	}
}

// The control entries of a batch, such as the start of protocol 2, keep all of this true.
//
//proof:theorem
func proveControlEntries(m *Machine) {
	assume("Premise", m != nil)
	given(func() { consistent(&m.sessions) })
	current = Command{}
	m.applyControls()
	check(func() { consistent(&m.sessions) })
}
