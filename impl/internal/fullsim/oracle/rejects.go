package oracle

import (
	"errors"

	"multipaxos/impl/internal/fullsim/env"
	"multipaxos/impl/member"
)

// Rejects checks that invalid calls and starts fail, with the documented error.
type Rejects struct{ checker }

// InvalidCall checks that a call has failed. If want is not nil, the error must wrap it.
func (o *Rejects) InvalidCall(c *env.Call, what string, err, want error) {
	if err == nil {
		o.violate(propertyRejects, "%s succeeds at %v", what, c.Node)
	}
	enforced := want != nil && o.enforced(clauseDocumented,
		unless{c.IsDone() || c.Stopping, "stopped member"},
		unless{c.Node.InMaintenance, "member in maintenance"},
		unless{c.Node.Disk.SnapshotErrors > 1 && errors.Is(err, member.ErrDiffers), "two checksums have failed"},
		unless{env.TimedOut(err) || errors.Is(err, member.ErrBusy), "timeout or ErrBusy"})
	if enforced && !errors.Is(err, want) {
		o.violate(clauseDocumented, "%s at %v fails with %q, which does not wrap %q", what, c.Node, err, want)
	}
}

// InvalidStart checks that a node has refused to start.
func (o *Rejects) InvalidStart(n *env.Node, mistake string) {
	if !n.Refused {
		o.violate(propertyRejects, "%v starts with %s", n, mistake)
	}
}
