// Command tutorial model-checks Paxos for a single value, with a classic mistake: the promise of
// an acceptor does not survive a crash. docs/other-systems/nodes.md explains the counterexample.
package main

import (
	"fmt"
	"strings"

	"multipaxos/checker/nodes"
)

const size, quorum = 3, 2

type node struct {
	id int

	// Acceptor.
	promised, voted int // ballots
	vote            string

	// Proposer. Each node proposes at most once, so its ID serves as its ballot.
	value, decided    string
	highest           int // the highest vote in a promise
	promises, accepts map[int]bool
}

func broadcast(out *nodes.Out, message string) {
	for to := 1; to <= size; to++ {
		out.Send(to, message)
	}
}

func (n *node) Do(order string, out *nodes.Out) bool {
	if order == nodes.Crash { // Only what is on disk survives.
		*n = node{id: n.id, voted: n.voted, vote: n.vote}
		return true
	}
	value, ok := strings.CutPrefix(order, "propose ")
	if ok {
		n.value, n.promises, n.accepts = value, map[int]bool{}, map[int]bool{}
		broadcast(out, fmt.Sprint("prepare ", n.id))
	}
	return ok
}

func (n *node) Receive(from int, message string, out *nodes.Out) bool {
	var kind, value string
	var ballot int
	fmt.Sscan(message, &kind, &ballot, &value)
	switch {
	case kind == "prepare" && ballot > n.promised:
		n.promised = ballot
		out.Send(from, fmt.Sprint("promise ", n.voted, " ", n.vote))
	case kind == "promise" && n.value != "" && len(n.promises) < quorum:
		if ballot > n.highest {
			n.highest, n.value = ballot, value
		}
		if n.promises[from] = true; len(n.promises) == quorum {
			broadcast(out, fmt.Sprint("accept ", n.id, " ", n.value))
		}
	case kind == "accept" && ballot >= n.promised:
		n.promised, n.voted, n.vote = ballot, ballot, value
		out.Send(from, "accepted")
	case kind == "accepted" && n.value != "":
		if n.accepts[from] = true; len(n.accepts) == quorum {
			n.decided = n.value
		}
	}
	return true
}

// Status shows the decision as a log with one committed entry.
func (n *node) Status() nodes.Status {
	if n.decided == "" {
		return nodes.Status{}
	}
	return nodes.Status{Commit: 1, Log: []nodes.Entry{{Data: n.decided}}}
}

func newNode(id int) nodes.Node { return &node{id: id} }

var paxos = nodes.Model{
	Name: "paxos", Size: size, New: newNode,
	May:     []string{"N1 propose a", "N2 propose b"},
	Crashes: 1,
}

func main() { nodes.Main(paxos) }
