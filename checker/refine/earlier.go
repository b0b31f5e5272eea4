package refine

// The traces of earlier releases stay valid, because each trace is checked by the rules of its own
// version. The old rules themselves are in earlier.go of package model.

import (
	"multipaxos/checker/model"
	"multipaxos/impl/trace"
)

// selectRulesOfVersion makes c apply the rules of the trace's version. Only since version 7 may a
// node restart on a disk that it had used before its current one.
func selectRulesOfVersion(c *model.Config, h trace.Header) {
	c.TraceVersion = h.Version
	c.DisksReturn = !h.Before(7)
}
