package explore

import (
	"cmp"
	"errors"
	"fmt"
	"slices"
	"sync"

	"multipaxos/checker/internal/intern"
	"multipaxos/checker/model"
	"multipaxos/checker/space"
)

// A comparison compares the role code with the specification in each state that the code reaches.
// If the two start in the same state, and have the same steps in each state, then by induction they
// have the same states and the same labeled edges.
//
// An edge changes a node or its sent messages (the image of the node), the answers, or the number
// of crashes. The edges of a node with all messages of another are computed once: a pair. Each
// state looks up its pairs.
type comparison struct {
	code     *Driver
	nodes    int
	steps    *steps
	images   []map[sentBy]uint32 // numbers the images, per node
	imageOf  [][]*image          // the image of each extended state, per node
	pairs    map[pairKey]*pair
	seen     *intern.Visited // the specification states compared so far
	edges    int64           // the number of edges from those
	counting sync.Mutex
}

// image is an extended state as the specification sees it.
type image struct {
	sentBy
	number  uint32
	answers uint32 // the set of answers that this node has given
}

// sentBy is a node and the set of messages that it has sent.
type sentBy struct{ node, messages uint32 }

// newComparison returns a comparison for the search of p that has the given numbers. It keeps every
// message, even if the model has the message reduction.
func newComparison(p *protocol, numbers *space.Numbers, c *model.Config) *comparison {
	code := newDriver(p, numbers, unreduced(c))
	r := &comparison{code: code, nodes: len(c.Nodes), steps: newSteps(code),
		imageOf: make([][]*image, len(c.Nodes)), pairs: map[pairKey]*pair{}, seen: intern.NewVisited()}
	for range c.Nodes {
		r.images = append(r.images, map[sentBy]uint32{})
	}
	return r
}

// unreduced returns the configuration without reductions, and without the steps that the explorer
// cannot take.
func unreduced(c *model.Config) *model.Config {
	all := *c
	all.Reduced, all.Symmetry, all.Invariants, all.Properties = false, false, nil, nil
	all.Next, all.EitherRestart = Supported(c.Next), false
	return &all
}

// Start compares the initial states.
func (r *comparison) Start() error {
	r.code.Lock()
	defer r.code.Unlock()
	if _, _, err := r.steps.initial(); err != nil {
		return fmt.Errorf("%w: %w", ErrDiffers, err)
	}
	return nil
}

// image returns node n's extended state e as the specification sees it. The caller holds the lock.
func (r *comparison) image(n int, e uint32) *image {
	for len(r.imageOf[n]) <= int(e) {
		r.imageOf[n] = append(r.imageOf[n], nil)
	}
	if r.imageOf[n][e] == nil {
		local, set := r.code.Extended(n, e)
		node, err := r.steps.number(n, local)
		all, err2 := r.steps.translateSent(n, set)
		if err = errors.Join(err, err2); err != nil {
			panic(err) // unreachable: the step to this state was already compared
		}
		x := &image{sentBy: sentBy{node, all.messages}, answers: all.answers}
		x.number = r.number(n, x.sentBy)
		r.imageOf[n][e] = x
	}
	return r.imageOf[n][e]
}

// number returns the number of a node that has sent a set of messages.
func (r *comparison) number(n int, x sentBy) uint32 {
	id, ok := r.images[n][x]
	if !ok {
		id = uint32(len(r.images[n]))
		r.images[n][x] = id
	}
	return id
}

// Size returns the number of distinct states of the specification that were compared, and of the
// distinct labeled edges from these.
func (r *comparison) Size() (states, edges int64) {
	visited, _ := r.seen.Size()
	return int64(visited), r.edges
}

// pairKey is a node in an extended state, and another node with the messages that it has sent.
type pairKey struct{ node, extended, sender, sent uint32 }

// A pair holds the edges of a node with the messages of another. err describes a difference.
type pair struct {
	edges []edge
	err   error
}

type edge struct {
	action  int    // an index into the model's Next
	image   uint32 // the node's image after the step
	answers uint32
	crash   bool
}

func compareEdges(a, b edge) int {
	return cmp.Or(cmp.Compare(a.action, b.action), cmp.Compare(a.image, b.image), cmp.Compare(a.answers, b.answers))
}

// pair compares the steps of node n in its state e, with the messages that node i has sent in its
// state f.
func (r *comparison) pair(n int, e uint32, i int, f uint32) *pair {
	r.code.Lock()
	defer r.code.Unlock()
	_, set := r.code.Extended(i, f)
	key := pairKey{uint32(n), e, uint32(i), set}
	p, ok := r.pairs[key]
	if !ok {
		p = r.compare(n, e, i, set)
		r.pairs[key] = p
	}
	return p
}

func (r *comparison) compare(n int, e uint32, i int, set uint32) *pair {
	local, _ := r.code.Extended(n, e)
	x, p := r.image(n, e), &pair{}
	inbox := slices.DeleteFunc(slices.Clone(r.code.Sent(i, set)), func(id uint32) bool {
		return r.code.Message(id).To != n
	})
	if i == n {
		inbox = append(inbox, noMessage)
	}
	for _, id := range inbox {
		steps, err := r.steps.compareSteps(n, local, id)
		if err != nil {
			return &pair{err: err}
		}
		for _, s := range steps {
			if s.reads == 0 || !r.hasRead(x, s.reads) {
				after := sentBy{s.node, r.steps.sets.Union(x.messages, s.messages)}
				p.edges = append(p.edges, edge{s.action, r.number(n, after), s.answers, s.crash})
			}
		}
	}
	slices.SortFunc(p.edges, compareEdges)
	p.edges = slices.Compact(p.edges)
	return p
}

// hasRead reports whether a node's messages show that it has read with this number before.
func (r *comparison) hasRead(x *image, number int) bool {
	return slices.ContainsFunc(r.steps.sets.Members[x.messages], func(id uint32) bool {
		return r.steps.asks[id] == number
	})
}
