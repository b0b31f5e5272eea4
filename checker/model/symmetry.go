package model

// This file renames clients, like the operator Symmetry of spec/MC.tla. The protocol treats clients
// alike, so a search needs to visit only one of the states that differ in nothing but the clients'
// names. To find that state, the search applies every Renaming to every part of a state.

import "slices"

// A Renaming is a permutation of the clients: client i becomes to[i-1].
type Renaming []int

func (to Renaming) client(id int) int {
	if id == 0 {
		return 0 // the no-op has no client
	}
	return to[id-1]
}

func (to Renaming) command(c Command) Command { return Command{to.client(c.ClientID), c.Seq} }
func (to Renaming) proposal(p Proposal) Proposal {
	p.ClientID = to.client(p.ClientID)
	return p
}
func (to Renaming) vote(v Vote) Vote { return Vote{v.BallotNum, to.proposal(v.Proposal)} }

// Answer returns a with its client renamed.
func (to Renaming) Answer(a Answer) Answer {
	return Answer{to.client(a.ClientID), a.Seq, a.Slot}
}

func mapSlice[V any](t []V, f func(V) V) []V {
	next := slices.Clone(t)
	for i := range next {
		next[i] = f(next[i])
	}
	return next
}

func mapValues[V any](t Table[V], f func(V) V) Table[V] {
	return mapSlice(t, func(e Entry[V]) Entry[V] { return Entry[V]{e.Slot, f(e.Value)} })
}

func (to Renaming) state(s MachineState) MachineState {
	var sessions Table[Session]
	for client, session := range s.Sessions.All() {
		sessions = sessions.Put(to.client(client), session)
	}
	s.Machine, s.Sessions = mapSlice(s.Machine, to.command), sessions
	return s
}

func (to Renaming) disk(d Disk) Disk {
	d.State, d.Log = to.state(d.State), to.acceptor(d.Log)
	return d
}

// Node returns x with its clients renamed.
func (to Renaming) Node(x Node) Node {
	x.Acceptor, x.Replica, x.Leader = to.acceptor(x.Acceptor), to.replica(x.Replica), to.leader(x.Leader)
	x.Scout, x.Bootstrap, x.Seed = to.scout(x.Scout), to.bootstrap(x.Bootstrap), to.seed(x.Seed)
	x.Commanders = mapValues(x.Commanders, to.commander)
	x.Requester = mapSlice(x.Requester, to.command)
	slices.SortFunc(x.Requester, CompareCommands)
	x.Disk = to.disk(x.Disk)
	x.Shelved = mapValues(x.Shelved, func(s ShelvedDisk) ShelvedDisk {
		s.Disk, s.Acceptor = to.disk(s.Disk), to.acceptor(s.Acceptor)
		return s
	})
	return x
}

// Symmetry returns every permutation of n clients except the identity. It builds them by inserting
// each client at every position of the permutations of the lower ones.
func Symmetry(n int) []Renaming {
	all := []Renaming{{}}
	for id := 1; id <= n; id++ {
		var longer []Renaming
		for _, p := range all {
			for at := 0; at <= len(p); at++ {
				longer = append(longer, slices.Insert(slices.Clone(p), at, id))
			}
		}
		all = longer
	}
	return slices.DeleteFunc(all, func(p Renaming) bool { return slices.IsSorted(p) })
}
