package refine

// The traces of earlier releases stay valid, because each trace is checked by the rules of its own
// version. The old rules themselves are in earlier.go of package model.

import (
	"multipaxos/checker/model"
	"multipaxos/impl/trace"
)

// selectRulesOfVersion sets the flags of c that depend on the version of the trace.
func selectRulesOfVersion(c *model.Config, h trace.Header) {
	c.Earlier = h.Before(3)
	c.FixedVoters = h.Before(4)
	c.Version4 = h.Before(5)
	c.Version5 = h.Before(6)
	c.Version6 = h.Before(7)
	c.DisksReturn = !h.Before(7)
	c.Version7 = h.Before(8)
	c.Version9 = h.Before(10)
	c.Version10 = h.Before(11)
	c.Version11 = h.Before(12)
	c.Version12 = h.Before(13)
}
