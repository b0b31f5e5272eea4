// Package faultyroles has roles of the protocol with a planted bug. A checker that has never failed
// may be checking nothing, so tests run a cluster with these roles, and require a failure.
//
// The package also has [RandomBytes], from which tests and the fuzzer's corpus make their inputs.
package faultyroles

import (
	"sync/atomic"

	"multipaxos/impl/paxos"
	"multipaxos/impl/sim"
)

// Plants maps the name of a planted bug to the constructors of a node's roles, whose Acceptor has
// that bug.
var Plants = map[string]paxos.Constructors{
	"forgetful": withAcceptor(func(a *paxos.Acceptor) paxos.Role { return forgetful{a} }),
	"pliant":    withAcceptor(func(a *paxos.Acceptor) paxos.Role { return pliant{a} }),
}

func withAcceptor(wrap func(*paxos.Acceptor) paxos.Role) paxos.Constructors {
	roles := paxos.DefaultRoles()
	roles.Acceptor = func(n *paxos.Node, d *paxos.Durable) paxos.Role { return wrap(paxos.NewAcceptor(n, d)) }
	return roles
}

// forgetful is an Acceptor that never writes to disk.
type forgetful struct{ *paxos.Acceptor }

func (f forgetful) Deliver(out *paxos.Out, from paxos.Address, m paxos.Message) {
	writes := len(out.Writes)
	f.Acceptor.Deliver(out, from, m)
	out.Writes = out.Writes[:writes]
}

// pliant is an Acceptor that forgets its promise when it receives a lower ballot.
type pliant struct{ *paxos.Acceptor }

func (p pliant) Deliver(out *paxos.Out, from paxos.Address, m paxos.Message) {
	switch m := m.(type) {
	case paxos.Prepare:
		p.lower(m.BallotNum)
	case paxos.Accept:
		p.lower(m.BallotNum)
	}
	p.Acceptor.Deliver(out, from, m)
}

func (p pliant) lower(b paxos.Ballot) {
	if b.Less(p.Acceptor.BallotNum) {
		p.Acceptor.BallotNum = b
	}
}

// Endless returns roles whose Acceptor, on an Accept for the given slot, spins until the test ends.
func Endless(t interface{ Cleanup(func()) }, slot paxos.Slot) paxos.Constructors {
	over := new(atomic.Bool)
	t.Cleanup(func() { over.Store(true) })
	return withAcceptor(func(a *paxos.Acceptor) paxos.Role { return endless{a, slot, over} })
}

// endless is an Acceptor that never returns from an Accept for one slot.
type endless struct {
	*paxos.Acceptor
	slot paxos.Slot
	over *atomic.Bool // the test has ended
}

func (e endless) Deliver(out *paxos.Out, from paxos.Address, m paxos.Message) {
	if accept, ok := m.(paxos.Accept); ok && accept.Slot == e.slot {
		for !e.over.Load() {
		}
	}
	e.Acceptor.Deliver(out, from, m)
}

// RandomBytes returns n bytes, as a fuzzer might draw them.
func RandomBytes(seed uint64, n int) []byte {
	c := sim.Seeded(seed)
	b := make([]byte, n)
	for i := range b {
		b[i] = byte(c.Choose(256))
	}
	return b
}
