package paxos

import (
	"cmp"
	"slices"
)

// This file starts and stops a node's roles, and passes messages and timers to them.
//
// The specification does this in one CASE, NodeDeliver in spec/MultiPaxos.tla, where a role is just
// a field of the node. Node.deliver is that CASE, together with the type switches in deliver.go.
// The rest of this file is what only a running program needs:
//
//   - A timer must find the role that set it, so each role has an ID.
//   - A node may have thousands of Commanders and Requesters, which are called its workers. They
//     are indexed, so that a message does not visit all of them.
//   - Tests replace roles by faulty ones, so each role is created by a constructor in Config.Roles,
//     and is called through the interface Role.
//
// Invariants:
//
//   - Role IDs ascend in starting order, and are not reused within a run, so the timer of a role
//     that has stopped reaches no other role.
//   - The running Scout and Commanders are those that the Leader points to. One that outlived its
//     ballot would go on sending and counting in it.

// RoleID identifies a role within one run of a node, from start to crash. Each command uses up
// several IDs, so 32 bits would last only days.
type RoleID uint64

// Role is a part that a node plays, such as Acceptor. If a test replaces a role, the replacement
// gets every message that the original handles.
type Role interface {
	ID() RoleID
	// Deliver dispatches m to the role's handler for it, if there is one.
	Deliver(out *Out, from Address, m Message)
	// Fire tells the role that it has started, or that one of its timers has expired.
	Fire(out *Out, kind TimerKind)
}

// role is embedded in all roles.
type role struct {
	node *Node
	id   RoleID
}

func (r role) ID() RoleID { return r.id }

// newRole returns the base of a new role of n, with a fresh ID.
func newRole(n *Node) role {
	n.lastID++
	return role{n, n.lastID}
}

var defaultRoles = DefaultRoles()

// constructors returns the constructors of the node's roles.
func (n *Node) constructors() *Constructors {
	if n.Config.Roles.Acceptor == nil {
		return &defaultRoles
	}
	return &n.Config.Roles
}

// Roles returns the node's running roles, in starting order.
func (n *Node) Roles() []Role {
	if n.roleList == nil {
		list := make([]Role, 0, 4+n.workers.Len())
		for _, r := range [...]Role{n.seed, n.bootstrap, n.acceptor, n.replica, n.leader, n.scout} {
			if r != nil {
				list = append(list, r)
			}
		}
		for _, r := range n.workers.All() {
			list = append(list, r)
		}
		slices.SortFunc(list, func(a, b Role) int { return cmp.Compare(a.ID(), b.ID()) })
		n.roleList = list
	}
	return n.roleList
}

// role returns the running role with the given ID, or nil.
func (n *Node) role(id RoleID) Role {
	if r := n.worker(id); r != nil {
		return r
	}
	switch {
	case hasID(n.replica, id):
		return n.replica
	case hasID(n.leader, id):
		return n.leader
	case hasID(n.scout, id):
		return n.scout
	case hasID(n.acceptor, id):
		return n.acceptor
	case hasID(n.bootstrap, id):
		return n.bootstrap
	case hasID(n.seed, id):
		return n.seed
	}
	return nil
}

func hasID(r Role, id RoleID) bool { return r != nil && r.ID() == id }

// worker returns the running Commander or Requester with the given ID, or nil.
func (n *Node) worker(id RoleID) Role {
	r, _ := n.workers.Get(Slot(id))
	return r
}

// start stores r in the node's field for its kind of role, and fires Started at it.
func (n *Node) start(out *Out, field *Role, r Role) {
	*field, n.roleList = r, nil
	n.fire(out, r, Started)
}

// stop stops the role in one of the node's fields. Its timers are then ignored.
func (n *Node) stop(field *Role) { *field, n.roleList = nil, nil }

// startWorker adds a Commander or a Requester, and fires Started at it.
func (n *Node) startWorker(out *Out, r Role) {
	n.workers.Put(Slot(r.ID()), r)
	n.roleList = nil
	n.fire(out, r, Started)
}

// stopWorker stops a Commander or a Requester. Its timers are then ignored.
func (n *Node) stopWorker(id RoleID) {
	n.workers.Take(Slot(id))
	n.roleList = nil
}

// stopRequester stops q, and removes it from the index by client.
func (n *Node) stopRequester(q *Requester) {
	n.requesters.remove(q.ClientID, q)
	n.stopWorker(q.id)
}

// fire calls r.Fire, and makes r the owner of the timers that are set during that call.
func (n *Node) fire(out *Out, r Role, kind TimerKind) {
	running := out.role
	out.role = r.ID()
	r.Fire(out, kind)
	out.role = running
}

// deliver dispatches m to the running roles. A Commander gets only Accepted for its slot, and a
// Requester only Invoked for its client.
func (n *Node) deliver(out *Out, from Address, m Message) {
	switch msg := m.(type) {
	case Accepted:
		if n.Leader != nil {
			if c, ok := n.Leader.Commanders.Get(msg.Slot); ok {
				deliverTo(out, n.worker(c.id), from, m)
			}
		}
	case Invoked:
		first, end := n.requesters.span(msg.ClientID)
		for i := end - 1; i >= first; i-- { // backwards, because one that finishes leaves the list
			deliverTo(out, n.worker(n.requesters[i].value.id), from, m)
		}
	default:
		n.deliverToAll(out, from, m)
	}
}

// deliverToAll delivers m to all roles but the workers, in starting order.
func (n *Node) deliverToAll(out *Out, from Address, m Message) {
	if n.replica == nil {
		// If m makes the node part of the cluster, the roles that it starts do not get it.
		deliverTo(out, n.seed, from, m)
		deliverTo(out, n.bootstrap, from, m)
		return
	}
	// An Acceptor that got its vote in this run has started after the Replica.
	acceptorFirst := n.acceptor != nil && n.acceptor.ID() < n.replica.ID()
	if acceptorFirst {
		deliverTo(out, n.acceptor, from, m)
	}
	deliverTo(out, n.replica, from, m)
	if !acceptorFirst {
		deliverTo(out, n.acceptor, from, m)
	}
	deliverTo(out, n.leader, from, m)
	deliverTo(out, n.scout, from, m)
}

// deliverTo delivers m to a role, unless that is nil.
func deliverTo(out *Out, r Role, from Address, m Message) {
	if r != nil {
		out.role = r.ID()
		r.Deliver(out, from, m)
	}
}

// deliverLocal delivers the messages within the node, including those that they cause.
func (n *Node) deliverLocal(out *Out) {
	for i := 0; i < len(out.local); i++ {
		n.deliver(out, n.Self, out.local[i])
	}
	clear(out.local)
	out.local = out.local[:0]
}
