//go:build proof

package batch

// This file has the invariant of the sessions, and those of the loops.

//proof:object Machine session
//proof:owned session.responses

// consistent holds between two commands.
func consistent(t *sessionTable) {
	holds("The protocol must be 1 or 2, with IDs left.", (t.protocol == 1 || t.protocol == 2) && t.opened < clientBase)
	holds("Each session must be listed under an ID that was issued.", forall(func(id uint64) bool {
		s := t.get(id)
		return s == nil || allocated(s) && s.id == id && wasIssued(t, id)
	}))
	holds("An ID that was issued must never be issued again.", !past.opened || wasIssued(t, key.session))
	holds("Only a session that was opened may execute commands.",
		past.opened || t.get(key.session) == nil && !past.applied && !past.withdrawn)
	holds(evictionRule, !past.opened || past.tableWasFull || t.get(key.session) != nil)
	holds("A command must make its session the most recently used one.",
		t.get(key.session) == nil || t.get(rival) == nil || rival == key.session || past.rivalIsNewer ||
			precedes(t.sessionList, rival, key.session))
	holds("The protocol must not go back.", !past.checked || t.protocol == 2 && key.session < memberBase)
	holds("A result must not look like an error.", past.first.Status == Executed || past.first.Status == Literal)
	remembers(t.get(key.session), past.applied)
}

func wasIssued(t *sessionTable, id uint64) bool {
	if id < clientBase {
		return id <= t.opened
	}
	return t.protocol == 2 && sessionNumber(t.seed, id) <= t.opened
}

// remembers relates the key's session, unless it is gone, to the key's history.
func remembers(s *session, applied bool) {
	if s == nil {
		return
	}
	noResponses(key.seq)
	indexIsInRange(s.responses, key.seq)
	i := indexOf(s.responses, key.seq)
	holds(orderRule, ascends(s.responses))
	holds("A cached response must be that of its command.", i < 0 || applied && s.responses[i] == firstResponse())
	holds("An executed command must keep its response until low or evicted covers it.",
		!applied || i >= 0 || key.seq < s.low || key.seq <= s.evicted)
	holds("low must follow the client's acknowledgments.",
		(s.low <= key.seq || past.acknowledged) && (key.seq < s.low || !past.withdrawn))
	holds("Responses must be evicted only from a full cache.", s.evicted == 0 || past.cacheWasFull)
}

func firstResponse() response {
	r := response{seq: key.seq, Answer: past.first}
	if past.checked {
		r.digest = checksumOf(past.input)
	}
	return r
}

// While responses are evicted, that of the current command is not cached yet.
//
//proof:invariant sessionTable.evictResponses loop 1
//proof:invariant sessionTable.evictResponses loop 2
func evictLoop(t *sessionTable, id uint64) {
	holds("The scan must visit only sessions in the list.", id == 0 || t.get(id) != nil)
	s := t.get(key.session)
	remembers(s, past.applied && !hasKey(current))
	noResponses(current.Seq)
	holds("A command must have one response.", current.Session != key.session || indexOf(s.responses, current.Seq) < 0)
}

// The responses of one session.

const orderRule = "The responses must be in ascending order."

//proof:define
func ascends(list []response) bool {
	return forall(func(i int) bool {
		return forall(func(j int) bool { return i < 0 || j <= i || j >= len(list) || list[i].seq < list[j].seq })
	})
}

// indexOf returns the index of the response to a command, or -1.
//
//proof:define
func indexOf(list []response, seq uint64) int {
	return lastIndex(len(list), func(i int) bool { return list[i].seq == seq })
}

//proof:lemma
func noResponses(seq uint64) {
	holds("An empty list has no response.", ascends(nil) && indexOf(nil, seq) < 0)
}

//proof:lemma
func indexIsInRange(list []response, seq uint64) {
	holds("It is in range.", indexOf(list, seq) < len(list))
}

//proof:contract session.find
func findContract(s *session, seq uint64) {
	const rule = "find must return the place of a response."
	holds("A session must exist.", s != nil)
	i, found := s.find(seq)
	list := s.responses
	holds(rule, 0 <= i && i <= len(list) && found == (i < len(list) && list[i].seq == seq))
	holds(rule, (i == 0 || list[i-1].seq < seq) && (i == len(list) || seq <= list[i].seq))
	if k := indexOf(list, key.seq); ascends(list) {
		holds(rule, found && indexOf(list, seq) == i || !found && indexOf(list, seq) < 0)
		holds(rule, k < 0 || (k < i) == (key.seq < seq))
	}
}

//proof:contract session.dropFirst
func dropFirstContract(s *session, n int) {
	holds("Only responses that a session has may be dropped.", s != nil && 0 <= n && n <= len(s.responses))
	before := s.responses
	split(n < len(before)-n, "few", "many")
	s.dropFirst(n)
	after := s.responses
	keeps := func(seq uint64) {
		i, k := indexOf(before, seq), indexOf(after, seq)
		by(func() { mention(after[i-n]) })
		holds("dropFirst must keep the later responses.", i < n && k < 0 || i >= n && k >= 0 && after[k] == before[i])
	}
	keeps(key.seq)
	keeps(current.Seq)
	holds(orderRule, !ascends(before) || ascends(after))
}

//proof:contract session.insert
func insertContract(s *session, r response) {
	holds("A session must exist.", s != nil)
	before := s.responses
	s.insert(r)
	after := s.responses
	if !ascends(before) || indexOf(before, r.seq) >= 0 {
		return
	}
	i, k := indexOf(before, key.seq), indexOf(after, key.seq)
	by(func() {
		mention(after[i])
		mention(after[i+1])
		mention(after[firstIndex(len(before), func(j int) bool { return before[j].seq > r.seq })])
	})
	if r.seq == key.seq {
		holds("insert must add the response.", k >= 0 && after[k] == r)
	} else {
		holds("insert must keep the other responses.", i < 0 && k < 0 || i >= 0 && k >= 0 && after[k] == before[i])
	}
	holds(orderRule, ascends(after))
}
