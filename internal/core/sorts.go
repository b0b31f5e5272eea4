package core

import (
	"cmp"
	"fmt"
	"math"
	"slices"

	"multipaxos/impl/paxos"
)

// This file interprets the sorts and constants of the proof in a run. Each axiom holds by
// construction, whatever the run does.

// constants returns the interpretation of each constant.
func (c *Checker) constants() map[string]func(args) int32 {
	return map[string]func(args) int32{
		// No variable stores a Quorum, so the only one is the parameter of the current action.
		"member": func(a args) int32 { return truth(slices.Contains(c.quorum, a[0])) },
		"majority": func(a args) int32 {
			config, votes := c.configs[a[1]], 0
			for _, n := range config {
				votes += int(truth(slices.Contains(c.quorum, n)))
			}
			return truth(2*votes > len(config))
		},
		"config": func(a args) int32 { return c.memberships[a[0]].at(a[1]) },
		"owns": func(a args) int32 {
			return truth(c.ballots[a[2]].owner == a[1] && slices.Contains(c.memberships[a[0]].admitted, a[1]))
		},
		"lt":    func(a args) int32 { return truth(c.ballots[a[0]].rank < c.ballots[a[1]].rank) },
		"next":  func(a args) int32 { return truth(a[0]+1 == a[1]) },
		"near":  func(a args) int32 { return truth(int64(a[1]) < int64(a[0])+int64(c.alpha)) },
		"older": func(a args) int32 { return truth(c.seqs.list[a[0]] < c.seqs.list[a[1]]) },

		"client":  func(a args) int32 { return c.commands[a[0]].client },
		"seq":     func(a args) int32 { return c.commands[a[0]].seq },
		"voters":  func(a args) int32 { return c.states[a[0]].voters },
		"session": func(a args) int32 { return c.session(a[0], a[1]) },
		"expired": func(a args) int32 { return truth(c.clients.list[a[1]] <= c.states[a[0]].expired) },
		"yields": func(a args) int32 {
			return truth(a[0] == a[1] && a[3] == a[0]+1 && c.states[a[3]].value == a[2])
		},

		// These are element 0 of their sorts.
		"none": nil, "zero": nil, "noop": nil,
		// sendPromise fills in these.
		"from": nil, "of": nil, "asked": nil, "reports": nil, "reportsValue": nil,
	}
}

// sizes returns the number of elements of the sorts over which actions quantify.
func (c *Checker) sizes() map[string]func() int32 {
	return map[string]func() int32{
		"NodeID": func() int32 { return int32(len(c.nodes.list)) },
		"Ballot": func() int32 { return int32(len(c.ballots)) },
		"Client": func() int32 { return int32(len(c.clients.list)) },
		"Slot":   func() int32 { return c.numSlots },
	}
}

// An index numbers values in the order in which they first occur.
type index[T comparable] struct {
	list    []T
	numbers map[T]int32
	last    int32 // consecutive lookups often are for the same value
}

func (x *index[T]) add(v T) (number int32, isNew bool) {
	if len(x.list) > 0 && x.list[x.last] == v {
		return x.last, false
	}
	number, ok := x.numbers[v]
	if !ok {
		if x.numbers == nil {
			x.numbers = map[T]int32{}
		}
		number = int32(len(x.list))
		x.numbers[v], x.list = number, append(x.list, v)
	}
	x.last = number
	return number, !ok
}

func (x *index[T]) number(v T) int32 {
	number, _ := x.add(v)
	return number
}

// slot numbers slots from 0. The sort has one element beyond all slots that occurred, which stands
// for all later ones.
func (c *Checker) slot(s paxos.Slot) int32 {
	if s == 0 || s >= math.MaxInt32 {
		c.fail("slot", fmt.Sprintf("1 to %d", math.MaxInt32-1), s)
		return 0
	}
	c.numSlots = max(c.numSlots, int32(s)+1)
	return int32(s) - 1
}

// A disk identifies a NodeID. ID 0 stands for the first disk of an initial member, which may be
// admitted later than its seat begins to count.
type disk struct {
	member paxos.Address
	id     paxos.DiskID
}

func (c *Checker) node(member paxos.Address, id paxos.DiskID) int32 {
	if c.firstDisks[member] == id {
		id = 0
	}
	return c.nodes.number(disk{member, id})
}

// noteFirstDisks records which disks the initial members were admitted with.
func (c *Checker) noteFirstDisks(voters paxos.Voters) {
	for _, v := range voters {
		if v.From != 0 || v.Disk == 0 {
			continue
		}
		if first := cmp.Or(c.firstDisks[v.Address], v.Disk); first != v.Disk {
			c.fail(fmt.Sprintf("first disk of %v", v.Address), first, v.Disk)
		}
		c.firstDisks[v.Address] = v.Disk
	}
}

const noOwner = -1

type ballot struct {
	paxos.Ballot
	rank  int32 // the position in Checker.sorted
	owner int32
}

// ballot numbers ballots. Comparing their ranks is a total order even if Ballot.Less is not one.
func (c *Checker) ballot(b paxos.Ballot) int32 {
	number, isNew := c.ballotIndex.add(b)
	if isNew {
		i := len(c.sorted)
		c.ballots, c.sorted = append(c.ballots, ballot{Ballot: b, owner: noOwner}), append(c.sorted, number)
		for ; i > 1 && b.Less(c.ballots[c.sorted[i-1]].Ballot); i-- {
			c.sorted[i] = c.sorted[i-1]
			c.ballots[c.sorted[i]].rank++
		}
		c.sorted[i], c.ballots[number].rank = number, int32(i)
	}
	return number
}

// ballotStride is that of impl/paxos/ballot.go.
const ballotStride = 10_000

// isNumberedFor reports whether the numbering of ballots reserves b for node n. It detects a
// wrong ballot at its first use, and not only if another disk happens to use it too.
func (c *Checker) isNumberedFor(n int32, b paxos.Ballot, voters paxos.Voters) bool {
	other := func(v paxos.Voter) bool { return v.Address != b.Leader || v.Disk == 0 }
	disks := slices.DeleteFunc(slices.Clone(voters), other)
	k := uint64(0)
	if b.N >= ballotStride {
		k = b.N % ballotStride
	}
	return k < uint64(len(disks)) && c.node(b.Leader, disks[k].Disk) == n
}

// A command holds the Client and the SeqNo of a Value.
type command struct{ client, seq int32 }

func (c *Checker) value(p paxos.Proposal) int32 {
	number, isNew := c.values.add(p)
	if isNew {
		if p.ClientID == 0 {
			p.Seq = 0 // in a reconfiguration it counts the member's earlier ones
		}
		c.commands = append(c.commands, command{c.clients.number(p.ClientID), c.seqs.number(p.Seq)})
	}
	return number
}

// A membership is an element of sort Voters.
type membership struct {
	epochs   []epoch
	admitted []int32 // the nodes of all epochs
}

// An epoch gives the Config from a slot on.
type epoch struct{ from, config int32 }

func (m *membership) at(slot int32) int32 {
	i := len(m.epochs) - 1
	for m.epochs[i].from > slot {
		i--
	}
	return m.epochs[i].config
}

// membership numbers the given voters, without the changes that take effect after slot last.
func (c *Checker) membership(voters paxos.Voters, last paxos.Slot) int32 {
	c.noteFirstDisks(voters)
	var m membership
	for from := paxos.Slot(1); from <= last; {
		next, config := last+1, []int32(nil)
		for i, v := range voters {
			superseded := i+1 < len(voters) && voters[i+1].Address == v.Address && voters[i+1].From <= from
			switch {
			case v.From > from:
				next = min(next, v.From)
			case !superseded && (v.Disk != 0 || v.From == 0):
				config = append(config, c.node(v.Address, v.Disk))
			}
		}
		number, isNew := c.configIndex.add(fmt.Sprint(config))
		if isNew {
			c.configs = append(c.configs, config)
		}
		m.epochs, m.admitted, from = append(m.epochs, epoch{c.slot(from), number}), append(m.admitted, config...), next
	}
	number, isNew := c.membershipIndex.add(fmt.Sprint(m.epochs))
	if isNew {
		slices.Sort(m.admitted)
		m.admitted = slices.Compact(m.admitted)
		c.memberships = append(c.memberships, m)
	}
	return number
}

// describe formats an element for an error message.
func (c *Checker) describe(sort string, e int32) string {
	switch sort {
	case "NodeID":
		d := c.nodes.list[e]
		return fmt.Sprintf("%v on disk %x", d.member, uint64(cmp.Or(d.id, c.firstDisks[d.member])))
	case "Quorum":
		var members paxos.Addresses
		for _, n := range c.quorum {
			members = members.With(c.nodes.list[n].member)
		}
		return members.String()
	case "Ballot":
		return c.ballots[e].String()
	case "Slot":
		return fmt.Sprint("slot ", e+1)
	case "Value":
		p := c.values.list[e]
		p.Input = p.Input[:min(len(p.Input), 40)]
		return p.String()
	}
	return sort
}
