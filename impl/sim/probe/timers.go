package probe

import (
	"cmp"
	"fmt"
	"reflect"
	"slices"

	"multipaxos/impl/paxos"
)

// This file helps to explain a cluster that is stuck. A common cause is a role that waits for a
// timer which nobody has set. Trace validation cannot find that, because the specification lets any
// timer fire at any time. So this file lists the timers that each role needs, following the table
// in impl/paxos/timers.go, and compares them with the pending ones. The result only explains a
// failure, and never causes one.

// A LostTimer is a timer that a role needs on some nodes, and that is not pending there.
type LostTimer struct {
	Role, Kind string // as the source names them
	Nodes      paxos.Addresses

	// Flag names the role's field that wrongly says that the timer is pending, and so keeps the
	// role from setting it again. It is empty for a periodic timer.
	Flag string
}

func (t LostTimer) String() string {
	return fmt.Sprintf("the %s of %v has no %s timer", t.Role, t.Nodes, t.Kind)
}

// LostTimers returns the timers that the running roles need, and that are not pending.
func (c Cluster) LostTimers(isPending func(paxos.NodeID, paxos.Timer) bool) (lost []LostTimer) {
	for _, a := range c.running().List() {
		for _, need := range neededTimers(c[a]) {
			if isPending(a, need.Timer) {
				continue
			}
			kind := need.Kind.String()
			if need.Kind == paxos.EarlyRetransmit {
				kind = "EarlyRetransmit" // String returns another name than the source has
			}
			i := slices.IndexFunc(lost, func(t LostTimer) bool { return t.Role == need.role && t.Kind == kind })
			if i < 0 {
				i, lost = len(lost), append(lost, LostTimer{Role: need.role, Kind: kind, Flag: need.flag})
			}
			lost[i].Nodes = lost[i].Nodes.With(a)
		}
	}
	return lost
}

// A neededTimer is a timer that must be pending. For role and flag, see LostTimer.
type neededTimer struct {
	paxos.Timer
	role, flag string
}

// neededTimers returns the timers that must be pending between two steps of n.
func neededTimers(n *paxos.Node) (list []neededTimer) {
	need := func(r paxos.Role, role string, kind paxos.TimerKind, flag string) {
		list = append(list, neededTimer{paxos.Timer{Role: r.ID(), Kind: kind}, role, flag})
	}
	for _, r := range n.Roles() {
		switch r.(type) { // by method, because a test's role may wrap the real one
		case interface{ SendInvoke(*paxos.Out) }:
			need(r, "Requester", paxos.Retransmit, "")
		case interface{ SendJoin(*paxos.Out) }:
			need(r, "Bootstrap", paxos.Retransmit, "")
		}
	}

	r, l := n.Replica, n.Leader
	if r == nil {
		return list
	}
	for _, kind := range []paxos.TimerKind{paxos.FollowTimeout, paxos.CatchupTimeout, paxos.CheckpointTimeout} {
		need(r, "Replica", kind, "")
	}
	if r.Reading != 0 { // a read is in flight
		need(r, "Replica", paxos.Retransmit, "readTimerSet")
	}
	for _, t := range oneShotTimers {
		if flag := fieldOf(r, t.flag); flag.IsValid() && !flag.IsZero() {
			need(r, "Replica", t.kind, t.flag[len(t.flag)-1])
		}
	}

	if l == nil {
		return list
	}
	need(l, "Leader", paxos.Heartbeat, "")
	if l.Scout != nil {
		need(l.Scout, "Scout", paxos.Retransmit, "")
	}
	for slot, c := range l.Commanders.All() {
		if slot < r.Slot+cmp.Or(n.Config.Alpha, paxos.DefaultWindow) { // the voters of later slots are unknown
			need(c, "Commander", paxos.Retransmit, "")
		}
	}
	return list
}

// oneShotTimers are the Replica's timers that it does not set while a private flag says that they
// are pending. So once such a timer is lost, it is never set again.
var oneShotTimers = []struct {
	kind paxos.TimerKind
	flag []string // the field, as a path of names from the Replica
}{
	{paxos.ElectionTimeout, []string{"election", "plan"}},
	{paxos.GapTimeout, []string{"gapPending"}},
	{paxos.EarlyRetransmit, []string{"retransmitPending"}},
}

// fieldOf returns a private field of r. It is invalid if an edit of the protocol has removed it.
func fieldOf(r *paxos.Replica, path []string) reflect.Value {
	v := reflect.ValueOf(r).Elem()
	for _, name := range path {
		if v.Kind() != reflect.Struct {
			return reflect.Value{}
		}
		v = v.FieldByName(name)
	}
	return v
}
