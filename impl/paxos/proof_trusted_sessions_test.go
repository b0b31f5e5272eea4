//go:build proof

package paxos

// This file says what a table of Sessions means. Theorems refer to this definition, so it is
// trusted.

// isExpired reports whether a client has no session, and an entry without a slot marks it or a
// higher client as expired. The table cannot tell such a client from one that never had a session.
//
//proof:define
func isExpired(s Sessions, k ClientID) bool {
	return s.Of(k).Slot == 0 &&
		exists(func(i int) bool { return 0 <= i && i < len(s) && s[i].Slot == 0 && k <= s[i].ClientID })
}

const fullTableRule = "A session must expire only when the table has more than twice its limit."
