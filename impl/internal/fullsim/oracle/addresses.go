package oracle

import (
	"fmt"
	"strings"

	"multipaxos/impl/internal/fullsim/env"
)

// Addresses checks that a restarted node remembers the addresses that it had learned.
type Addresses struct {
	checker
	expected map[*env.Node]bool
	findable perServer[[]*env.Node] // the voters whose addresses it had at its start
}

func newAddresses(c checker) *Addresses {
	o := &Addresses{checker: c, expected: map[*env.Node]bool{}}
	c.world.On.Started.Do(o.started)
	c.world.On.TurnEnded.Do(o.checkKept)
	return o
}

// Restarting is called for a node that has learned, or is configured with, each voter's address.
func (o *Addresses) Restarting(n *env.Node) { o.expected[n] = true }

func (o *Addresses) started(s *env.Server) {
	*o.findable.of(s) = o.world.Select(func(peer *env.Node) bool { return !peer.Learner && wouldFind(s.Node, peer) })
	if !o.expected[s.Node] {
		return
	}
	delete(o.expected, s.Node)
	for _, peer := range o.world.Voters(s.Node) {
		if !s.CanDial(peer) {
			o.violate(propertyAddresses, "%v has forgotten that %v is at %s", s.Node, peer, peer.Address)
		}
	}
}

// checkKept checks that a restart preserves the saved addresses, even if the recovered membership
// does not include those peers yet.
func (o *Addresses) checkKept(s *env.Server) {
	if s.Turns > 1 || s.Node.Disk.Damaged {
		return
	}
	for _, peer := range *o.findable.of(s) {
		if !wouldFind(s.Node, peer) && s.CanDial(peer) {
			o.violate(propertyAddresses, "%v has dropped the saved address of %v", s.Node, peer)
		}
	}
}

// wouldFind reports whether a running node could dial a peer after a restart.
func wouldFind(n, peer *env.Node) bool {
	saved := strings.Contains(n.Disk.Text("addresses"), fmt.Sprintln(peer.ID, peer.Address))
	return saved || n.Server.Configured[peer.ID] == peer.Address
}
