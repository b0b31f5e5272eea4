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

// This file compares the protocol's code with the Go specification, in each state that the search
// of package space reaches. If the two start in the same state, and have the same steps in each
// state, then by induction they have the same state graph. The words of this file:
//
//   - A local state is the state of one node: its roles, its disk and its timers.
//   - An extended state is a local state with the set of all messages that the node has sent. A
//     state of the search is one extended state for each node.
//   - An image is an extended state as the specification sees it. Several extended states may have
//     one image, because the specification omits details such as timers.
//   - A pair is a node, and the messages that one sender has sent. The node's steps with those
//     messages depend on nothing else, so they are compared once, and then looked up.
//
// There are millions of states, so local states, messages and sets all go by numbers. In arguments,
// node n is in the extended state e, and the sender i is in the extended state f.

// A comparison holds the tables that all goroutines of one search share. It also counts the
// specification's states and edges. An edge is a step. It changes the image of one node, the
// answers (the responses to clients), or the number of crashes.
type comparison struct {
	code     *Driver // runs the protocol's code; its lock also guards the images and pairs
	nodes    int
	steps    *stepComparer
	images   []map[sentBy]uint32 // numbers the images, per node
	imageOf  [][]*image          // the image of each extended state, per node
	pairs    map[pairKey]*pair
	seen     *intern.Visited // the specification states compared so far
	edges    int64           // the number of edges from those
	counting sync.Mutex      // guards edges
}

// image is an extended state as the specification sees it.
type image struct {
	sentBy
	number  uint32 // its number among the node's images
	answers uint32 // the set of answers that this node has given
}

// A sentBy has the specification's numbers of a node's state, and of the set of messages that the
// node has sent.
type sentBy struct{ node, messages uint32 }

// newComparison returns a comparison for the search of p that has the given numbers. It keeps every
// message, even if the model has the message reduction.
func newComparison(p *protocol, numbers *space.Numbers, config *model.Config) *comparison {
	code := newDriver(p, numbers, unreduced(config))
	c := &comparison{code: code, nodes: len(config.Nodes), steps: newStepComparer(code),
		imageOf: make([][]*image, len(config.Nodes)), pairs: map[pairKey]*pair{}, seen: intern.NewVisited()}
	for range config.Nodes {
		c.images = append(c.images, map[sentBy]uint32{})
	}
	return c
}

// unreduced returns the configuration without reductions, and without the steps that the explorer
// cannot take.
func unreduced(c *model.Config) *model.Config {
	all := *c
	all.Reduced, all.Symmetry, all.Invariants, all.Properties = false, false, nil, nil
	all.Next, all.EitherRestart = Supported(c.Next), false // the code has only one kind of restart
	return &all
}

// Start compares the initial states.
func (c *comparison) Start() error {
	c.code.Lock()
	defer c.code.Unlock()
	if _, _, err := c.steps.initial(); err != nil {
		return fmt.Errorf("%w: %w", ErrDiffers, err)
	}
	return nil
}

// image returns node n's extended state e as the specification sees it. The caller holds the lock.
func (c *comparison) image(n int, e uint32) *image {
	for len(c.imageOf[n]) <= int(e) {
		c.imageOf[n] = append(c.imageOf[n], nil)
	}
	if c.imageOf[n][e] == nil {
		local, set := c.code.Extended(n, e)
		node, err := c.steps.number(n, local)
		all, err2 := c.steps.translateSent(n, set)
		if err = errors.Join(err, err2); err != nil {
			panic(err) // unreachable: the step to this state was already compared
		}
		x := &image{sentBy: sentBy{node, all.messages}, answers: all.answers}
		x.number = c.number(n, x.sentBy)
		c.imageOf[n][e] = x
	}
	return c.imageOf[n][e]
}

// number returns the number of an image of node n. A new image gets the next one.
func (c *comparison) number(n int, x sentBy) uint32 {
	id, ok := c.images[n][x]
	if !ok {
		id = uint32(len(c.images[n]))
		c.images[n][x] = id
	}
	return id
}

// Size returns the number of distinct states of the specification that were compared, and of the
// distinct labeled edges from these.
func (c *comparison) Size() (states, edges int64) {
	visited, _ := c.seen.Size()
	return int64(visited), c.edges
}

// pairKey is a node in an extended state, and another node with the messages that it has sent.
type pairKey struct{ node, extended, sender, sent uint32 }

// A pair holds the edges of a node with the messages of another. err describes a difference.
type pair struct {
	edges []edge
	err   error
}

// An edge is a step of one node in the specification's graph.
type edge struct {
	action  int    // an index into the model's Next
	image   uint32 // the node's image after the step
	answers uint32 // the set of answers that the step gives
	crash   bool
}

func compareEdges(a, b edge) int {
	return cmp.Or(cmp.Compare(a.action, b.action), cmp.Compare(a.image, b.image), cmp.Compare(a.answers, b.answers))
}

// pair compares the steps of node n in its state e, with the messages that node i has sent in its
// state f.
func (c *comparison) pair(n int, e uint32, i int, f uint32) *pair {
	c.code.Lock()
	defer c.code.Unlock()
	_, set := c.code.Extended(i, f)
	key := pairKey{uint32(n), e, uint32(i), set}
	p, ok := c.pairs[key]
	if !ok {
		p = c.compare(n, e, i, set)
		c.pairs[key] = p
	}
	return p
}

// compare computes a pair that is not in the table yet. set has the messages that node i has sent.
func (c *comparison) compare(n int, e uint32, i int, set uint32) *pair {
	local, _ := c.code.Extended(n, e)
	x, p := c.image(n, e), &pair{}
	inbox := slices.DeleteFunc(slices.Clone(c.code.Sent(i, set)), func(id uint32) bool {
		return c.code.Message(id).To != n
	})
	// The steps that receive no message, such as timers, belong to the node's pair with itself.
	if i == n {
		inbox = append(inbox, noMessage)
	}
	for _, id := range inbox {
		steps, err := c.steps.compareSteps(n, local, id)
		if err != nil {
			return &pair{err: err}
		}
		for _, s := range steps {
			// A node uses each read number only once.
			if s.reads == 0 || !c.hasRead(x, s.reads) {
				after := sentBy{s.node, c.steps.sets.Union(x.messages, s.messages)}
				p.edges = append(p.edges, edge{s.action, c.number(n, after), s.answers, s.crash})
			}
		}
	}
	slices.SortFunc(p.edges, compareEdges)
	p.edges = slices.Compact(p.edges)
	return p
}

// hasRead reports whether a node has begun a read with this number, which it shows by having sent
// an Ask with it.
func (c *comparison) hasRead(x *image, number int) bool {
	return slices.ContainsFunc(c.steps.sets.Members[x.messages], func(id uint32) bool {
		return c.steps.asks[id] == number
	})
}
