package oracle

import (
	"strings"
	"time"

	"multipaxos/impl/internal/fullsim/env"
	"multipaxos/impl/member/fullsim/tally"
)

// A responseRecorder fills Result.Responses. It records a response before any oracle judges it, so
// the history includes the one that ends a run.
type responseRecorder struct {
	world   *env.World
	current *tally.History
	since   time.Duration // when the current cluster began
	ticks   int
}

func newResponseRecorder(w *env.World) *responseRecorder {
	w.Stats.Responses = new(tally.Run)
	r := &responseRecorder{world: w}
	r.beginCluster(0)
	return r
}

func (r *responseRecorder) beginCluster(count uint64) {
	r.current, r.since = &tally.History{Initial: count}, r.world.Now
	run := r.world.Stats.Responses
	run.Clusters = append(run.Clusters, r.current)
}

// now returns the present, or the first moment of a time so long ago.
func (r *responseRecorder) now(ago time.Duration) tally.Moment {
	if ago > 0 {
		return tally.Moment{Time: max(r.world.Now-ago, 0)}
	}
	r.ticks++
	return tally.Moment{Time: r.world.Now, Tick: r.ticks}
}

func (r *responseRecorder) executed(cmd *Command) {
	r.current.Log = append(r.current.Log,
		tally.Operation{Kind: tally.Command, Name: cmd.Name, Begin: cmd.begin, End: r.now(0)})
}

func (r *responseRecorder) commandReturned(c *env.Call, cmd *Command, output string) {
	o := tally.Operation{Kind: tally.Command, Name: cmd.Name, Begin: cmd.begin}
	switch {
	case strings.HasSuffix(output, env.DivergedSuffix): // the fault may have skipped a command of any kind
	case strings.HasPrefix(cmd.Name, env.Mimic), strings.HasPrefix(cmd.Name, env.Blank) && output == "":
		o.Kind, output = tally.Silent, ""
	case strings.HasPrefix(cmd.Name, env.Echoed):
		output = strings.TrimPrefix(output, cmd.Input())
	}
	r.returned(c, o, output)
}

func (r *responseRecorder) queryReturned(q *Query, output string) {
	r.returned(q.call, tally.Operation{Kind: tally.Query, Name: q.name, Begin: q.begin}, output)
}

// returned leaves out the responses of a state that a fault has made diverge, which are wrong on
// purpose, and those of a cluster that no longer exists.
func (r *responseRecorder) returned(c *env.Call, o tally.Operation, output string) {
	if strings.HasSuffix(output, env.DivergedSuffix) || c.CalledAt < r.since {
		return
	}
	o.Output = strings.Clone(withoutPadding(r.world, o.Name, output)) // lets go of the padding
	o.Node, o.End = c.Node.ID.String(), r.now(0)
	r.current.Responses = append(r.current.Responses, o)
}
