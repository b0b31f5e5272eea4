package nodes

import (
	"errors"
	"fmt"
	"strconv"
	"strings"
)

// This file builds connections that can break on top of FIFO links. The connections between two
// nodes are numbered. A node opens a new one by sending a connect message with the next number, and
// its peer responds with the same number. A connect message may overtake the messages before it on
// its link, which are then lost. So the peer receives some prefix of what was sent on the old
// connection, and goes on sending on that connection until it learns of the new one. The node that
// opened the new one receives nothing more from the old.

// connectPrefix starts the body of a connect message. No text or JSON starts like this.
const connectPrefix = "\x00\xffnodes.connect "

const reconnect = "reconnect"

func (m *message) connects() bool { return strings.HasPrefix(m.body, connectPrefix) }

// An endpoint is a Node together with its ends of the connections.
type endpoint struct {
	Node
	id          int
	connections []connection // connections has an element for each node, starting with N1.
}

type connection struct {
	number  int
	opening bool // opening means that the peer has yet to confirm the number.
}

// newNode returns node id in its initial state.
func (p *plan) newNode(id int) Node {
	if p.TCP {
		return &endpoint{p.New(id), id, make([]connection, p.Size)}
	}
	return p.New(id)
}

// unwrap returns the Node that Model.New returned.
func unwrap(n Node) Node {
	if e, ok := n.(*endpoint); ok {
		return e.Node
	}
	return n
}

// checkReconnect rejects a reconnect order without a valid peer.
func (p *plan) checkReconnect(a action) error {
	verb, name, _ := strings.Cut(a.order, " ")
	if !p.TCP || verb != reconnect {
		return nil
	}
	if peer, ok := parseNode(name); !ok || !p.has(peer) || peer == a.node {
		return errors.New(`the order must name another node, as in "N1 reconnect N2"`)
	}
	return nil
}

func (e *endpoint) Do(order string, out *Out) bool {
	switch verb, name, _ := strings.Cut(order, " "); {
	case verb == reconnect:
		peer, _ := parseNode(name)
		if peer == e.id {
			return false
		}
		e.connect(peer, connection{e.connections[peer-1].number + 1, true}, out)
		e.notify(peer, out)
		return true
	case order == Crash:
		// What the node sends when it restarts must follow the connect messages.
		restart := &Out{id: e.id, replaying: out.replaying}
		if !e.Node.Do(order, restart) {
			return false
		}
		for i, c := range e.connections {
			if peer := i + 1; peer != e.id {
				e.connect(peer, connection{c.number + 1, true}, out)
			}
		}
		out.sent, out.answers = append(out.sent, restart.sent...), append(out.answers, restart.answers...)
		return true
	}
	return e.Node.Do(order, out)
}

func (e *endpoint) Receive(from int, message string, out *Out) bool {
	c := &e.connections[from-1]
	text, connects := strings.CutPrefix(message, connectPrefix)
	if !connects {
		return !c.opening && e.Node.Receive(from, message, out)
	}
	number, _ := strconv.Atoi(text)
	switch {
	case number < c.number:
		return false // A later connect message will overtake this one.
	case number == c.number: // The peer confirms, or has opened the same connection itself.
		c.opening = false
	default:
		e.connect(from, connection{number: number}, out)
		e.notify(from, out)
	}
	return true
}

func (e *endpoint) connect(peer int, c connection, out *Out) {
	e.connections[peer-1] = c
	out.Send(peer, connectPrefix+strconv.Itoa(c.number), "connect", c.number)
}

// notify tells the node that its connection to a peer has been replaced.
func (e *endpoint) notify(peer int, out *Out) {
	if order := fmt.Sprintf("%s N%d", reconnect, peer); !e.Node.Do(order, out) {
		abort(fmt.Errorf("node N%d refuses the order %q, which it must accept with the network tcp", e.id, order))
	}
}
