package realcluster

import (
	"math/bits"
	"slices"

	"multipaxos/internal/system/netns"
)

// A Cut is a lasting fault of some links between the nodes. N1 leads when it begins.
type Cut struct {
	Name        string
	Description string

	nodes int
	drops []netns.Drop
}

// The indexes of the nodes, in Cluster.Nodes and among the hosts of the network.
const (
	n1 = iota
	n2
	n3
	n4
	n5
)

// A group is a set of nodes.
type group []int

// Cuts returns the cuts that [Cluster.RunCut] can make.
func Cuts() []Cut {
	return []Cut{
		{"isolated-leader", "the leader is cut off from both followers",
			3, partition(group{n1}, group{n2, n3})},
		{"leader-packets-lost", "the leader receives packets, but those that it sends are lost",
			3, losePackets(group{n1}, group{n2, n3})},
		{"leader-cannot-dial", "the leader can dial nobody, but the followers can dial it",
			3, blockDialing(group{n1}, group{n2, n3})},
		{"leader-cannot-dial-follower", "the leader cannot dial N2",
			3, blockDialing(group{n1}, group{n2})},
		{"follower-cannot-dial-leader", "N2 cannot dial the leader",
			3, blockDialing(group{n2}, group{n1})},
		{"chain", "the leader and N2 reach each other only through N3",
			3, partition(group{n1}, group{n2})},
		{"nobody-can-dial-leader", "the leader can dial its four followers, but none of them can dial it",
			5, blockDialing(group{n2, n3, n4, n5}, group{n1})},
		{"leader-in-minority", "the leader and N2 are cut off from the other three",
			5, partition(group{n1, n2}, group{n3, n4, n5})},
		{"leader-reaches-one", "of its four followers, the leader reaches only N2",
			5, partition(group{n1}, group{n3, n4, n5})},
		{"leader-reaches-two", "of its four followers, the leader reaches only N4 and N5",
			5, partition(group{n1}, group{n2, n3})},
		// Nodes look for another route in the order of the names, so N5 is the hardest to find.
		{"bridge", "the leader and N2 reach N3 and N4 only through N5",
			5, partition(group{n1, n2}, group{n3, n4})},
	}
}

// partition drops all packets between two groups.
func partition(a, b group) []netns.Drop { return append(losePackets(a, b), losePackets(b, a)...) }

// losePackets drops all packets in one direction, including TCP's acknowledgments.
func losePackets(from, to group) []netns.Drop { return dropsBetween(from, to, 0) }

// blockDialing acts like a firewall: only the connections that one side opens carry nothing.
func blockDialing(from, to group) []netns.Drop { return dropsBetween(from, to, isolatedPeerPort) }

func dropsBetween(from, to group, port int) (drops []netns.Drop) {
	for _, a := range from {
		for _, b := range to {
			drops = append(drops, netns.Drop{From: a, To: b, Port: port})
		}
	}
	return drops
}

// connected returns the nodes that belong to some majority whose links all work in both directions.
// These nodes must serve their clients, whatever the other links do.
func (c Cut) connected() (nodes group) {
	var union uint
	for set := range uint(1) << c.nodes {
		isMajority := bits.OnesCount(set) > c.nodes/2
		isWithin := func(d netns.Drop) bool { return set&(1<<d.From) != 0 && set&(1<<d.To) != 0 }
		if isMajority && !slices.ContainsFunc(c.drops, isWithin) {
			union |= set
		}
	}
	for i := range c.nodes {
		if union&(1<<i) != 0 {
			nodes = append(nodes, i)
		}
	}
	return nodes
}
