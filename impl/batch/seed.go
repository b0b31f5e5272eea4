package batch

// SessionSeed returns the random number that the cluster drew when it started session protocol 2:
// at its bootstrap, unless it began with protocol 1. It never changes, and is part of every
// snapshot. ok is false under session protocol 1.
func (m *Machine) SessionSeed() (seed uint64, ok bool) {
	return m.sessions.seed, m.SessionProtocol() >= 2
}
