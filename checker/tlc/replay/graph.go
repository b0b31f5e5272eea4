package replay

import (
	"context"
	"fmt"
	"path/filepath"
	"slices"

	"multipaxos/checker/tlc"
)

// This file replays the whole state graph of a small model against the protocol's code. TLC writes
// the graph to a file. A breadth-first search then has the code take each edge, from the state in
// which the code first reached the edge's source. An edge names only its action, and not the event,
// which is the action with its node and other parameters. So each event of that action is tried,
// and one must lead to the edge's target.

// A graph is a state graph that TLC dumped. It has an edge for each way to take an action, such as
// one for each message.
type graph struct {
	first  int64            // the initial state
	states map[int64]*State // by TLC's ID
	edges  map[int64][]edge // keyed by source state, in TLC's order
	count  int              // the number of edges
}

type edge struct {
	action string
	to     int64
}

func readGraph(path string, nodes int) (*graph, error) {
	g, initialStates := &graph{states: map[int64]*State{}, edges: map[int64][]edge{}}, 0
	err := tlc.GraphReader{
		State: func(id int64, text string, initial bool) error {
			state, err := parseState(tlc.ParseState(text), nodes)
			if initial {
				g.first = id
				initialStates++
			}
			g.states[id] = &state
			return err
		},
		Edge: func(from, to int64, action string) error {
			g.edges[from] = append(g.edges[from], edge{action, to})
			g.count++
			return nil
		},
	}.Read(path)
	if err == nil && initialStates != 1 {
		err = fmt.Errorf("TLC's state graph has %d initial states instead of one", initialStates)
	}
	return g, err
}

// replayGraph has TLC dump the state graph of a model, and replays every edge. Parallel edges of
// one action must be replayed by different events. The errors are those of [Simulate].
func replayGraph(ctx context.Context, specDir string, e tlc.Entry) (*Coverage, error) {
	p, err := prepare(specDir, e, false)
	if err != nil {
		return nil, err
	}
	defer p.remove()
	p.run.DotFile, p.run.Short = filepath.Join(p.dir, "graph.dot"), e.Generated < tlc.ShortRun
	result, err := tlc.Run(ctx, p.run)
	if err != nil {
		return nil, err
	}
	g, err := readGraph(p.run.DotFile, len(p.model.Nodes))
	if err != nil {
		return nil, err
	}
	if len(g.states) != int(result.Distinct) {
		return nil, fmt.Errorf("TLC found %d states, but its state graph has %d", result.Distinct, len(g.states))
	}
	c := newCoverage(e.Name, p.actions)
	if err := g.replay(ctx, &p.model, c); err != nil {
		return c, err
	}
	return c, c.checkCovers(e)
}

// replay replays all edges in breadth-first order.
func (g *graph) replay(ctx context.Context, m *Model, c *Coverage) error {
	first, err := newPlayer(m, "graph of "+c.Model, g.states[g.first])
	if err != nil {
		return err
	}
	// A player holds the code's state (its world), and the events that have led to it.
	reached := map[int64]*player{g.first: first}
	for queue := []int64{g.first}; len(queue) > 0; queue = queue[1:] {
		from := queue[0]
		if err := ctx.Err(); err != nil {
			return err
		}
		found, err := g.replayFrom(from, reached, c)
		if err != nil {
			return err
		}
		queue = append(queue, found...)
		reached[from] = nil // free its memory
	}
	if c.Total() != g.count {
		return fmt.Errorf("graph of %s: replayed only %d of %d edges", c.Model, c.Total(), g.count)
	}
	c.Walks = 1 // the whole graph counts as one behavior
	return nil
}

// replayFrom replays the edges that leave one state, and returns the newly reached states.
func (g *graph) replayFrom(from int64, reached map[int64]*player, c *Coverage) (found []int64, err error) {
	p := reached[from]
	outcomes := map[string][]outcome{} // for each action, the results of the events that no edge has used
	for _, e := range g.edges[from] {
		unused, ok := outcomes[e.action]
		if !ok {
			unused = p.world.outcomes(p.cluster, Event{Action: e.action})
		}
		want, err := p.parseState(g.states[e.to])
		if err != nil {
			return nil, err
		}
		at := slices.IndexFunc(unused, func(o outcome) bool { return o.leadsTo(p.cluster, want) })
		if at < 0 {
			return nil, p.mismatch(Event{Action: e.action}, p.world.outcomes(p.cluster, Event{Action: e.action}), want)
		}
		c.count(e.action, e.to != from)
		if _, ok := reached[e.to]; !ok {
			events := append(slices.Clip(p.events), unused[at].event)
			reached[e.to] = &player{p.cluster, unused[at].world, p.name, events}
			found = append(found, e.to)
		}
		outcomes[e.action] = slices.Delete(unused, at, at+1) // each edge needs its own event
	}
	return found, nil
}
