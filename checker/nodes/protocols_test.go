package nodes_test

import (
	"fmt"
	"slices"
	"strings"

	"multipaxos/checker/nodes"
)

// synod is single-decree Paxos, with classic mistakes.
type synod struct {
	id              int
	bug             string
	promised, voted int // on disk
	vote            string
	round           int
	ballot, best    int // in memory
	value           string
	promises, acks  map[int]bool
	phase2          bool
	decided         string
}

func broadcast(out *nodes.Out, m string) {
	for to := 1; to <= 3; to++ {
		out.Send(to, m)
	}
}

func (n *synod) Do(order string, out *nodes.Out) bool {
	if order == "crash" {
		n.ballot, n.best, n.value, n.promises, n.acks, n.phase2, n.decided = 0, 0, "", nil, nil, false, ""
		if n.bug == "promise-in-memory" {
			n.promised = n.voted
		}
		if n.bug == "ballot-reused" {
			n.round = 0
		}
		return true
	}
	if !strings.HasPrefix(order, "propose ") {
		return false
	}
	n.round++
	n.ballot, n.best, n.value = n.round*10+n.id, 0, strings.TrimPrefix(order, "propose ")
	n.promises, n.acks, n.phase2 = map[int]bool{}, map[int]bool{}, false
	broadcast(out, fmt.Sprint("prepare ", n.ballot))
	return true
}

func (n *synod) Receive(from int, m string, out *nodes.Out) bool {
	var kind, v string
	var b, vb int
	_, _ = fmt.Sscan(m, &kind, &b, &vb, &v)
	switch {
	case kind == "prepare" && b > n.promised:
		n.promised = b
		out.Send(from, fmt.Sprintf("promise %d %d %s", b, n.voted, n.vote))
	case kind == "promise" && b == n.ballot && !n.phase2:
		if n.bug != "own-value" && vb > n.best {
			n.best, n.value = vb, v
		}
		if n.promises[from] = true; len(n.promises) == 2 {
			n.phase2 = true
			broadcast(out, fmt.Sprintf("accept %d 0 %s", b, n.value))
		}
	case kind == "accept" && b >= n.promised:
		n.promised, n.voted, n.vote = b, b, v
		out.Send(from, fmt.Sprint("accepted ", b))
	case kind == "accepted" && b == n.ballot && n.phase2:
		if n.acks[from] = true; len(n.acks) == 2 {
			n.decided = n.value
		}
	}
	return true
}

func (n *synod) Status() nodes.Status {
	if n.decided == "" {
		return nodes.Status{}
	}
	return nodes.Status{Commit: 1, Log: []nodes.Entry{{Data: n.decided}}}
}

// multi is Multi-Paxos with two slots, which are decided in any order: its log has holes.
type multi struct {
	id               int
	bug, shows       string
	promised, ballot int
	votes, best      [2]vote
	promises         map[int]bool
	acks             [2]int // a bit for each acceptor
	decided          [2]vote
}

type vote struct {
	ballot int
	value  string
}

func (n *multi) propose(slot int, value string, out *nodes.Out) {
	n.best[slot] = vote{n.ballot, value}
	n.broadcast(fmt.Sprintf("accept %d %d %q", n.ballot, slot, value), out)
}

func (n *multi) send(to int, m string, out *nodes.Out) {
	if to == n.id {
		n.Receive(to, m, out)
	} else {
		out.Send(to, m)
	}
}

func (n *multi) broadcast(m string, out *nodes.Out) {
	for to := 1; to <= 3; to++ {
		n.send(to, m, out)
	}
}

func (n *multi) Do(order string, out *nodes.Out) bool {
	if order == "campaign" {
		n.ballot, n.promises, n.best, n.acks = (n.promised/10+1)*10+n.id, map[int]bool{}, [2]vote{}, [2]int{}
		n.broadcast(fmt.Sprint("prepare ", n.ballot), out)
		return true
	}
	slot := slices.Index(n.best[:], vote{})
	if len(n.promises) < 2 || slot < 0 {
		return false
	}
	n.propose(slot, strings.TrimPrefix(order, "write "), out)
	return true
}

func (n *multi) Receive(from int, m string, out *nodes.Out) bool {
	var kind string
	var b int
	var v [2]vote
	_, _ = fmt.Sscanf(m, "%s %d %d %q %d %q", &kind, &b, &v[0].ballot, &v[0].value, &v[1].ballot, &v[1].value)
	switch slot := v[0].ballot; {
	case kind == "prepare" && b > n.promised:
		n.promised, v = b, n.votes
		if n.bug == "stops-at-hole" && v[0].ballot == 0 {
			v[1] = vote{}
		}
		n.send(from, fmt.Sprintf("promise %d %d %q %d %q", b, v[0].ballot, v[0].value, v[1].ballot, v[1].value), out)
	case kind == "promise" && b == n.ballot && len(n.promises) < 2:
		n.promises[from] = true
		for s := range v {
			if v[s].ballot > n.best[s].ballot {
				n.best[s] = v[s]
			}
			if len(n.promises) == 2 && n.best[s].ballot > 0 {
				n.propose(s, n.best[s].value, out)
			}
		}
	case kind == "accept" && b >= n.promised:
		n.promised, n.votes[slot] = b, vote{b, v[0].value}
		n.send(from, fmt.Sprint("accepted ", b, slot), out)
	case kind == "accepted" && b == n.ballot:
		if n.acks[slot] |= 1 << from; n.acks[slot]&(n.acks[slot]-1) != 0 {
			n.decided[slot] = n.best[slot]
			out.Answer(n.best[slot].value, uint64(slot+1))
		}
	}
	return true
}

// Status shows the log in one of several ways that are all reasonable for Multi-Paxos.
func (n *multi) Status() nodes.Status {
	s := nodes.Status{Leads: len(n.promises) >= 2, Term: uint64(n.ballot)}
	for i, d := range n.decided {
		if d.ballot > 0 && (s.Commit == uint64(i) || n.shows == "holes") {
			s.Commit = uint64(i + 1)
		}
		if d.ballot == 0 && n.shows == "votes" {
			d = n.votes[i]
		}
		if n.shows != "votes" && n.shows != "ballots" || n.shows == "ballots" && s.Commit <= uint64(i) {
			d.ballot = 0
		}
		if n.shows == "holes" && n.decided[i].ballot == 0 {
			s.Holes = append(s.Holes, uint64(i+1))
		}
		s.Log = append(s.Log, nodes.Entry{Term: uint64(d.ballot), Data: d.value})
	}
	return s
}

// abd is the register of Attiya, Bar-Noy and Dolev with one writer, N1. The index of an answer is
// the value's timestamp. The classic mistake: a read does not write back what it returns.
type abd struct {
	id, stamp   int
	bug         string
	call, phase string
	at          int
}

func (n *abd) begin(phase string, out *nodes.Out) {
	n.phase, n.stamp = phase, max(n.stamp, n.at)
	for to := 1; to <= 3; to++ {
		if to != n.id {
			out.Send(to, fmt.Sprint(phase, " ", n.call, " ", n.at))
		}
	}
}

func (n *abd) Do(order string, out *nodes.Out) bool {
	verb, name, _ := strings.Cut(order, " ")
	if n.call != "" || verb == "write" && n.id != 1 {
		return false
	}
	if n.call, n.at = name, n.stamp; verb == "write" {
		n.at++
		n.begin("put", out)
	} else {
		n.begin("get", out)
	}
	return true
}

func (n *abd) Receive(from int, m string, out *nodes.Out) bool {
	var kind, call string
	var at int
	_, _ = fmt.Sscan(m, &kind, &call, &at)
	switch {
	case kind == "put":
		n.stamp = max(n.stamp, at)
		out.Send(from, "put-ok "+call)
	case kind == "get":
		out.Send(from, fmt.Sprint("get-ok ", call, " ", n.stamp))
	case kind == n.phase+"-ok" && call == n.call: // With the node itself, this is a majority of three.
		if n.at = max(n.at, at); n.phase == "get" && n.bug == "" {
			n.begin("put", out)
		} else {
			out.Answer(n.call, uint64(n.at))
			n.call, n.phase, n.at = "", "", 0
		}
	}
	return true
}

func (n *abd) Status() nodes.Status { return nodes.Status{} }

// chain is chain replication, N1 → N2 → N3, which is correct on FIFO links.
type chain struct {
	id  int
	log []nodes.Entry
}

func (n *chain) Do(order string, out *nodes.Out) bool {
	return n.Receive(0, strings.TrimPrefix(order, "write "), out)
}

func (n *chain) Receive(_ int, m string, out *nodes.Out) bool {
	n.log = append(n.log, nodes.Entry{Data: m})
	out.Send(n.id+1, m)
	return true
}

func (n *chain) Status() nodes.Status { return nodes.Status{Commit: uint64(len(n.log)), Log: n.log} }

// voter is a leader election with one vote per term. If it forgets, a vote for another node is not
// written to disk.
type voter struct {
	id, size int
	disk     promise
	memory   promise
	votes    []int // votes lists the nodes that voted for this one.
	forgets  bool
}

type promise struct{ term, vote int }

func (v *voter) Do(order string, out *nodes.Out) bool {
	switch order {
	case nodes.Crash:
		v.memory, v.votes = v.disk, nil
		return true
	case "campaign":
		v.promise(promise{v.memory.term + 1, v.id})
		v.disk = v.memory // A candidate always persists its own vote.
		v.votes = []int{v.id}
		for to := 1; to <= v.size; to++ {
			if to != v.id {
				out.Send(to, fmt.Sprint("Ask ", v.memory.term))
			}
		}
		return true
	}
	return false
}

func (v *voter) promise(p promise) {
	v.memory = p
	if !v.forgets {
		v.disk = p
	}
}

func (v *voter) Receive(from int, message string, out *nodes.Out) bool {
	var kind string
	var term int
	_, _ = fmt.Sscan(message, &kind, &term)
	if term > v.memory.term {
		v.promise(promise{term: term})
		v.votes = nil
	}
	switch {
	case term < v.memory.term:
	case kind == "Ask" && (v.memory.vote == 0 || v.memory.vote == from):
		v.promise(promise{term, from})
		out.Send(from, fmt.Sprint("Vote ", term))
	case kind == "Vote" && v.memory.vote == v.id && !slices.Contains(v.votes, from):
		v.votes = append(v.votes, from)
		slices.Sort(v.votes)
	}
	return true
}

func (v *voter) Status() nodes.Status {
	return nodes.Status{Term: uint64(v.memory.term), Leads: v.memory.vote == v.id && len(v.votes) > v.size/2}
}

func voters(name string, size int, forgets bool) nodes.Model {
	return nodes.Model{Name: name, Size: size, New: func(id int) nodes.Node {
		return &voter{id: id, size: size, forgets: forgets}
	}, Crashes: 1}
}
