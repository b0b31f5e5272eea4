package oracle

import (
	"fmt"
	"strings"

	"multipaxos/internal/fullsim/env"
)

// Addresses checks that a restarted node remembers the addresses that it had learned.
type Addresses struct {
	checker
	expected map[*env.Node]bool
}

func newAddresses(c checker) *Addresses {
	o := &Addresses{c, map[*env.Node]bool{}}
	c.On.Started.Do(o.started)
	return o
}

// Restarting is called for a node that has learned, or is configured with, each voter's address.
func (o *Addresses) Restarting(n *env.Node) { o.expected[n] = true }

func (o *Addresses) started(s *env.Server) {
	if !o.expected[s.Node] {
		return
	}
	delete(o.expected, s.Node)
	for _, peer := range o.Voters(s.Node) {
		if !s.CanDial(peer) {
			o.violate(propertyAddresses, "%v has forgotten that %v is at %s", s.Node, peer, peer.Address)
		}
	}
}

// wouldFind reports whether a running node could dial a peer after a restart.
func wouldFind(n, peer *env.Node) bool {
	saved := strings.Contains(n.Disk.Text("addresses"), fmt.Sprintln(peer.ID, peer.Address))
	return saved || n.Server.Configured[peer.ID] == peer.Address
}
