package oracle

import (
	"cmp"
	"fmt"
	"strings"
	"time"

	"multipaxos/impl/internal/fullsim/env"
	"multipaxos/impl/internal/member/peermsg"
	"multipaxos/impl/member"
	"multipaxos/impl/paxos"
)

// Identity checks that a cluster is bootstrapped once, and stays apart from a second one of the
// same name.
type Identity struct {
	checker
	clusterID      string
	bootstrapped   bool                           // a call of Bootstrap has succeeded
	foreignBallots map[paxos.Ballot]bool          // those with which strangers have campaigned
	foreignDisks   map[paxos.DiskID]paxos.Address // the stranger that has run on each
	greetedAt      map[link]time.Duration         // when a greeting was last sent to a node that listens
}

func newIdentity(c checker) *Identity {
	o := &Identity{}
	c.world.On.NewCluster.Do(func() {
		*o = Identity{checker: c, foreignBallots: map[paxos.Ballot]bool{},
			foreignDisks: map[paxos.DiskID]paxos.Address{}, greetedAt: map[link]time.Duration{}}
	})
	c.world.On.CallEnded.Do(o.checkBootstrap)
	c.world.On.Sampled.Do(o.checkStatus)
	c.world.On.Sent.Do(o.recordBallots, o.recordGreetings)
	c.world.On.StrangerTurn.Do(o.checkStranger)
	return o
}

func (o *Identity) checkBootstrap(c *env.Call) {
	if c.Method != "Bootstrap" || c.Err != nil {
		return
	}
	o.reflects(c, "Joined", func(s member.Status) bool { return s.Joined })
	if o.bootstrapped || !c.Node.Initialized() {
		o.violate(propertyIdentity, "Bootstrap succeeds at %v for the second time, or before the fsync", c.Node)
	}
	o.bootstrapped = true

	for _, peer := range o.world.Nodes {
		wasDown := peer.Server == nil && peer.DownAt <= c.CalledAt
		_, isListed := c.Server.Configured[peer.ID]
		heardAt := c.Server.HeardAt[peer.ID]
		hasGreeted := o.greetedAt[link{peer.ID, c.Node.ID}] > c.Server.StartedAt
		isKnown := isListed || hasGreeted && heardAt != 0 && o.world.Now < heardAt+5*o.world.Timeout()
		if wasDown && isKnown && !c.Absent.Has(peer.ID) {
			o.violate(propertyIdentity, "Bootstrap succeeds at %v, although %v cannot have responded", c.Node, peer)
		}
	}
}

// BootstrappedAgain checks the outcome of a bootstrap beside an existing cluster.
func (o *Identity) BootstrappedAgain(n *env.Node, succeeded bool) {
	if succeeded {
		o.violate(propertyIdentity, "%v has bootstrapped a second cluster", n)
	}
}

// MetLeftover checks an empty node that has run beside the last data directory of a cluster.
func (o *Identity) MetLeftover(n *env.Node) {
	if n.Initialized() {
		o.violate(propertyIdentity, "%v has joined a cluster of which only one data directory is left", n)
	}
}

// checkStatus checks that all nodes belong to one cluster, and accuse no member of being foreign.
func (o *Identity) checkStatus(s *env.Server) {
	status := &s.Status
	o.clusterID = cmp.Or(o.clusterID, status.ClusterID)
	hasID := status.ClusterID != "" || status.SessionProtocol >= 2
	if hasID && status.ClusterID != o.clusterID {
		o.violate(propertyIdentity, "%v belongs to cluster %q, and another node to %s", s.Node, status.ClusterID,
			o.clusterID)
	}
	if len(status.Foreign) > 0 && o.world.Strangers == nil {
		o.violate(propertyIdentity, "%v rejects %v, although there is only one cluster", s.Node, status.Foreign)
	}
}

func (o *Identity) recordGreetings(f env.Frame) {
	if to := o.world.Node(f.To); to == nil || to.Server == nil || !to.Server.Listens() {
		return
	}
	for i := range f.Parts {
		if _, ok := f.Parts[i].Message.(*peermsg.Greeting); ok {
			o.greetedAt[link{f.From.Node.ID, f.To}] = o.world.Now
		}
	}
}

func (o *Identity) recordBallots(f env.Frame) {
	if !f.From.Node.Foreign {
		return
	}
	for i := range f.Parts {
		if p, ok := f.Parts[i].Paxos.(paxos.Prepare); ok {
			o.foreignBallots[p.BallotNum] = true
		}
	}
}

// checkStranger checks that a stranger keeps its own data, and follows no node of the first
// cluster.
func (o *Identity) checkStranger(s *env.Server) {
	o.foreignDisks[s.Node.Disk.ID] = s.Node.ID
	for _, v := range s.Node.Disk.Synced.State.Voters {
		if v.Disk != 0 && o.foreignDisks[v.Disk] != v.Address {
			o.violate(propertyIdentity, "the data directory of a second cluster at %v was overwritten", s.Node)
		}
	}

	a := s.Probe.Node().Acceptor
	if a == nil || a.BallotNum == paxos.NullBallot {
		return
	}
	if !o.foreignBallots[a.BallotNum] && a.BallotNum.Leader != s.Node.ID {
		o.violate(propertyIdentity, "%v of a second cluster has promised ballot %v of the first", s.Node, a.BallotNum)
	}
}

// SalvagedBoth checks a salvage of a member's data directory and a stranger's.
func (o *Identity) SalvagedBoth(s *env.Salvage) {
	first := s.Copies[0]
	if !first.Damaged && !strings.Contains(fmt.Sprint(s.Err), "different clusters") {
		o.violate(propertyIdentity, "a salvage of two clusters does not tell them apart: %v", s.Err)
	}
}
