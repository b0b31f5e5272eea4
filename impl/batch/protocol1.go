package batch

import "strconv"

// This file has what stored data of session protocol 1 needs: its snapshots, and the entry that
// ends it. Such data cannot be converted when it is read, because all replicas must switch at one
// slot. Until that slot, a Machine executes the log and writes its snapshots under protocol 1.
//
// The proof covers both protocols in one body of code, so five rules of execution test the protocol
// in place: those in open, issued, digest, cache and apply.

// sessionUpgrade is the pseudo-version that starts session protocol 2. No state machine has it, so
// a binary that knows only protocol 1 stops at the entry instead of diverging.
const sessionUpgrade = 1<<62 + 2

// UpgradeSessions returns a control entry that starts session protocol 2 with the next slot, unless
// it has started. Open sessions stay valid. The seed must be random: it keeps the session IDs of
// different clusters apart.
func UpgradeSessions(seed uint64) Command {
	c := Upgrade(sessionUpgrade)
	c.Input = strconv.FormatUint(seed, 10)
	return c
}

// SessionProtocol returns the version of the session rules in force: 1 or 2.
func (m *Machine) SessionProtocol() int { return m.sessions.protocol }

// SessionSeed returns the random number that the cluster drew when it started session protocol 2:
// at its bootstrap, unless it began with protocol 1. It never changes, and is part of every
// snapshot. ok is false under session protocol 1.
func (m *Machine) SessionSeed() (seed uint64, ok bool) {
	return m.sessions.seed, m.SessionProtocol() >= 2
}

// A snapshot of protocol 1 starts with formatVersioned and the version of the inner machine, or
// with formatPlain if that version is 1. It has no seed. Its sessions lack evicted, and their
// responses lack the digest and the status.
const formatPlain = 1

func appendProtocol1Head(b []byte, version uint64) []byte {
	if version == 1 {
		return append(b, formatPlain)
	}
	return number(append(b, formatVersioned), version)
}

func appendProtocol1Session(b []byte, s *session) []byte {
	b = number(number(number(b, s.id), s.low), uint64(len(s.responses)))
	for _, r := range s.responses {
		b = text(number(b, r.seq), r.Output)
	}
	return b
}

func (r *reader) protocol1Session() *session {
	return &session{id: r.number(), low: r.number(), responses: r.responses(r.protocol1Response)}
}

func (r *reader) protocol1Response() response {
	return response{seq: r.number(), Answer: Answer{Output: r.text()}}
}
