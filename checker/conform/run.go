package conform

import (
	"fmt"
	"slices"
	"strings"

	"multipaxos/checker/model"
	"multipaxos/checker/project"
	"multipaxos/impl/paxos"
	"multipaxos/impl/trace"
)

// Run follows a run of a cluster through the states that were compared.
type Run struct {
	compared        *Comparison
	nodes, messages uint32 // the graph's sizes after the comparison; higher numbers were never reached
	at              []sentBy
	sent            [][]uint32 // each node's sent messages, sorted
	answers         uint32
}

// Follow returns a Run at the start of a cluster's run.
func (r *Comparison) Follow() *Run {
	v := &Run{compared: r, at: make([]sentBy, r.nodes), sent: make([][]uint32, r.nodes)}
	v.nodes, v.messages = r.steps.graph.Size()
	return v
}

// Step takes an event, with its node and the node's disk after it. It returns an error if the
// exploration never reached this state.
func (v *Run) Step(e *trace.Event, n *paxos.Node, disk *paxos.Durable) error {
	s, p, at := v.compared.steps, project.NewStrict(), e.Node-1
	node := p.Node(n, disk, s.config.Follow)
	if v.at[at].node = s.graph.Number(&node); v.at[at].node >= v.nodes {
		lines := s.config.Show(&model.State{Cells: []*model.Cell{{Node: &node}}})
		return fmt.Errorf("the explorer never reaches this state of a node:\n    %s", strings.Join(lines, "\n    "))
	}
	for _, sent := range e.Sent {
		if _, stalled := sent.Message.(paxos.Stalled); stalled {
			continue // not in the specification
		}
		m := messageOf(p, int(sent.From)-1, int(sent.To)-1, sent.Message)
		id := s.graph.Message(&m)
		if id >= v.messages {
			return fmt.Errorf("the explorer never sends %v", sent)
		}
		if i, found := slices.BinarySearch(v.sent[at], id); !found {
			v.sent[at] = slices.Insert(v.sent[at], i, id)
		}
	}
	for _, a := range e.Answers {
		v.answers = s.graph.Union(v.answers, s.graph.Answers([]model.Answer{p.Answer(a)}))
	}
	return p.Wrong
}

// State finds the state of all nodes among the visited states, and returns its key.
func (v *Run) State(crashes int) (uint64, error) {
	r := v.compared
	var numbers []uint32
	for n, x := range v.at {
		var known bool
		x.messages, known = r.steps.sets.Find(v.sent[n])
		number, met := r.images[n][x]
		if !known || !met {
			return 0, fmt.Errorf("the explorer never reaches this state of N%d with these sent messages", n+1)
		}
		numbers = append(numbers, number)
	}
	key := specState(numbers, v.answers, uint32(crashes))
	if !r.seen.Has(key) {
		return 0, fmt.Errorf("the explorer never reaches these node states together, with %d crashes and these answers",
			crashes)
	}
	return key, nil
}
