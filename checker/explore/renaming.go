package explore

import (
	"cmp"
	"maps"
	"slices"
	"strings"

	"multipaxos/checker/space"
	"multipaxos/impl/paxos"
	"multipaxos/impl/trace"
)

// This file renames interchangeable clients and nodes, so that the search can treat states that
// differ only in those names as one.

// A renaming is the symmetry of a model: it permutes clients with the same commands, and nodes that
// are neither candidates for leadership nor callers (nodes that clients call). Other nodes are not
// symmetric, because ballots are ordered by node ID.
type renaming struct{ list []permutation }

// permutation is one permutation of the nodes and the clients.
type permutation struct {
	node   []int // the new index of each node, from 0
	client map[paxos.ClientID]paxos.ClientID
}

// newRenaming returns the symmetry of a model. It has none with checkpoints, new disks, or Replicas
// that follow leaders.
func newRenaming(m Model) *renaming {
	r := &renaming{}
	if m.Follow || m.Heartbeats || m.hasJoins() || m.DisksReturn || m.enables("FireReplicaWriteCheckpoint") {
		return r
	}
	for _, nodes := range permutations(passiveNodes(m)) {
		for _, clients := range permutations(symmetricClients(m)) {
			perm := permutation{client: clients}
			for i := range m.Nodes {
				a := paxos.Address(i + 1)
				perm.node = append(perm.node, int(cmp.Or(nodes[a], a))-1)
			}
			r.list = append(r.list, perm)
		}
	}
	r.list = r.list[1:] // drop the identity
	return r
}

// passiveNodes returns the nodes that are neither candidates nor callers. N1 never is passive, as
// it sends the initial proposals.
func passiveNodes(m Model) (list []paxos.Address) {
	for a := paxos.Address(2); int(a) <= m.Nodes; a++ {
		if !slices.Contains(m.Callers, a) && !slices.Contains(m.Candidates, a) {
			list = append(list, a)
		}
	}
	return list
}

// symmetricClients returns the clients that have as many commands as the first.
func symmetricClients(m Model) (list []paxos.ClientID) {
	count := map[paxos.ClientID]int{}
	for _, c := range m.Commands {
		count[c.Client]++
	}
	for _, c := range m.Commands {
		if count[c.Client] == count[m.Commands[0].Client] && !slices.Contains(list, c.Client) {
			list = append(list, c.Client)
		}
	}
	return list
}

// permutations returns all maps of a list onto itself, the identity first.
func permutations[T comparable](list []T) (all []map[T]T) {
	var place func(i int, rest []T, partial map[T]T)
	place = func(i int, rest []T, partial map[T]T) {
		if i == len(list) {
			all = append(all, maps.Clone(partial))
			return
		}
		for k, to := range rest {
			partial[list[i]] = to
			place(i+1, slices.Concat(rest[:k], rest[k+1:]), partial)
		}
	}
	place(0, list, map[T]T{})
	return all
}

// address returns an address under the new names.
func (perm *permutation) address(a paxos.Address) paxos.Address {
	if a == 0 {
		return 0
	}
	return paxos.Address(perm.node[a-1] + 1)
}

// disk renames a disk. Every node has only its first disk, whose ID is the node's.
func (perm *permutation) disk(d paxos.DiskID) paxos.DiskID {
	return paxos.DiskID(perm.address(paxos.Address(d)))
}

func (perm *permutation) ballot(b paxos.Ballot) paxos.Ballot {
	return paxos.Ballot{N: b.N, Leader: perm.address(b.Leader)}
}

func (perm *permutation) proposal(p paxos.Proposal) paxos.Proposal {
	if p == paxos.NoopProposal {
		return p
	}
	client := cmp.Or(perm.client[p.ClientID], p.ClientID)
	return paxos.Proposal{Caller: perm.address(p.Caller), ClientID: client, Seq: p.Seq,
		Input: Command{client, p.Seq}.String()}
}

// votes returns a table of votes under the new names.
func (perm *permutation) votes(table paxos.Slots[paxos.Vote]) (votes paxos.Slots[paxos.Vote]) {
	for slot, v := range table.All() {
		votes.Put(slot, paxos.Vote{BallotNum: perm.ballot(v.BallotNum), Proposal: perm.proposal(v.Proposal)})
	}
	return votes
}

// body returns a message under the new names. trace.Alter applies a function to the message's
// fields of that function's type.
func (perm *permutation) body(m paxos.Message) paxos.Message {
	if _, ok := m.(paxos.Welcome); ok {
		panic("explore: symmetry cannot rename " + m.String())
	}
	m, _ = trace.Alter(m, perm.ballot)
	m, _ = trace.Alter(m, perm.proposal)
	m, _ = trace.Alter(m, perm.disk)
	m, _ = trace.Alter(m, perm.votes)
	return m
}

// text renames the commands that a text mentions.
func (perm *permutation) text(s string) string {
	words := strings.Split(s, " ")
	for i, w := range words {
		for from, to := range perm.client {
			// A command reads like "c1#2". Without the sequence number, its text names the client.
			old, renamed := Command{from, 0}.String(), Command{to, 0}.String()
			old, renamed = strings.TrimSuffix(old, "0"), strings.TrimSuffix(renamed, "0")
			if after, ok := strings.CutPrefix(w, old); ok {
				words[i] = renamed + after
				break
			}
		}
	}
	return strings.Join(words, " ")
}

// symmetric offers a protocol's renamings to package space. Its methods take the index r of a
// permutation.
type symmetric struct {
	*protocol
	renaming *renaming
}

func (s symmetric) Renamings() int          { return len(s.renaming.list) }
func (s symmetric) RenameNode(r, n int) int { return s.renaming.list[r].node[n] }
func (s symmetric) RenameChoice(r int, action string) string {
	return s.renaming.list[r].text(action)
}

func (s symmetric) RenameMessage(r int, m *space.Message) space.Message {
	perm := &s.renaming.list[r]
	if a, ok := m.Body.(paxos.Answer); ok {
		p := perm.proposal(paxos.Proposal{Caller: 1, ClientID: a.ClientID, Seq: a.Seq})
		return s.answer(perm.node[m.From], paxos.Answer{ClientID: p.ClientID, Seq: p.Seq, Slot: a.Slot,
			Output: perm.text(a.Output)})
	}
	from, to := perm.address(paxos.Address(m.From+1)), perm.address(paxos.Address(m.To+1))
	return s.message(paxos.Envelope{From: from, To: to, Message: perm.body(m.Body.(paxos.Message))})
}
