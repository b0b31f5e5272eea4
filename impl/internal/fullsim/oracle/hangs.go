package oracle

import (
	"slices"
	"strings"
	"time"

	"multipaxos/impl/internal/fullsim/env"
)

// A hangSample measures how many hung calls Deadlines would report. Most calls return at once,
// without testing a deadline. So the sample follows every tenth call as if it had hung, until
// the call would be reported, or its caller would have left. See Result.Judged.
//
// A soak prints the share that would be reported, among the calls whose member keeps running in a
// connected majority. Most of the other calls are canceled at once, or may rightly time out in an
// overload. This command prints the share:
//
//	check soak --members --keep-going --first 71030000 --seeds 500
type hangSample struct {
	calls int
	hung  []*hungCall
}

type hungCall struct {
	call      *env.Call
	deadline  deadline
	wasExempt bool // at some time, its member did not have to serve it
}

const sampleEvery = 10

func (s *hangSample) offer(c *env.Call) {
	if c.IsCommand() || strings.HasPrefix(c.Method, "Read") || c.Method == "Barrier" {
		if s.calls++; s.calls%sampleEvery == 0 {
			s.hung = append(s.hung, &hungCall{call: c})
		}
	}
}

// judgeSample treats the sampled calls as tick treats those in flight. workAhead is indexed by node.
func (o *Deadlines) judgeSample(workAhead []func() time.Duration) {
	stats := &o.world.Stats
	o.sample.hung = slices.DeleteFunc(o.sample.hung, func(h *hungCall) bool {
		c := h.call
		mustServe := o.MustServe(c)
		h.wasExempt = h.wasExempt || !mustServe
		switch {
		case c.Node.Server != c.Server || !c.Node.Up(), c.GivesUp() && h.wasExempt:
			stats.Exempt++
		case c.GivesUp() && o.isLost(c):
			stats.Judged++
		case c.GivesUp():
			stats.Unjudged++
		case !mustServe || o.isInMovingQueue(c):
			h.deadline = deadline{}
			return false
		case o.isOverdue(c, &h.deadline, workAhead[c.Node.ID]):
			stats.Judged++
		default:
			return false
		}
		return true
	})
}
