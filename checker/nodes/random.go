package nodes

import (
	"context"
	"math/rand/v2"
	"slices"
	"strconv"
	"strings"
)

// This file chooses the events of one random run. search.go repeats such runs.

// A scheduler drives an execution at random. It first draws which events are frequent in this run
// and which never happen, because uniform choices rarely produce extreme runs (swarm testing).
type scheduler struct {
	*execution
	rand      *rand.Rand
	policy    deliveryPolicy
	linkSpeed []float64 // linkSpeed holds the priority of the link from a to b at (a-1)*Size+b-1.
	isolated  []bool    // isolated marks the nodes on one side of a partition.
	blocked   []bool    // blocked is scratch space that marks FIFO links whose head was seen.

	done        []bool // done marks the actions of May and Timeouts that were taken.
	often       []int  // often lists actions of Often, repeated according to their weight.
	always      []int
	crash       int // crash is the index of the action of Crashes.
	crashesLeft int
	lastName    int // lastName is the number that last replaced a *.

	orderRate, crashRate, lossRate, duplicateRate, partitionRate float64
}

// A deliveryPolicy selects the message that arrives next.
type deliveryPolicy int

const (
	uniform     deliveryPolicy = iota // any message, with equal probability
	fastestLink                       // the oldest message of the fastest link; speeds change at times
	byPriority                        // the message that drew the highest priority
	policyCount
)

// maxInFlight is the number of messages in flight above which the oldest are lost. FIFO links lose
// none, so the run ends instead.
const maxInFlight = 1000

// runRandomly continues x for up to the given number of steps, or until the context ends. The
// result is that of watch.
func (x *execution) runRandomly(ctx context.Context, seed uint64, steps int) *execution {
	s := &scheduler{execution: x, rand: rand.New(rand.NewPCG(seed, 1)), linkSpeed: make([]float64, x.Size*x.Size),
		isolated: make([]bool, x.Size), blocked: make([]bool, x.Size*x.Size), done: make([]bool, len(x.actions)),
		crashesLeft: x.Crashes}
	s.drawParameters()
	return x.watch(ctx, func() {
		for range 4 * steps { // Some attempts find nothing to do.
			if x.err != nil || len(x.turns) >= steps || len(x.network) > maxInFlight || ctx.Err() != nil {
				break
			}
			s.attempt()
		}
	})
}

func (s *scheduler) drawParameters() {
	pick := func(list ...float64) float64 { return list[s.rand.IntN(len(list))] }
	s.policy = deliveryPolicy(s.rand.IntN(int(policyCount)))
	s.orderRate, s.crashRate = pick(.01, .05, .2), pick(0, .003, .02, .1)
	s.lossRate, s.duplicateRate, s.partitionRate = pick(0, 0, .02, .2), pick(0, .02, .1, .5), pick(0, 0, .003, .03)
	if s.shadow != nil { // The search merges most where a duplicate seems to change nothing.
		s.orderRate, s.crashRate, s.lossRate, s.duplicateRate = .2, pick(.02, .1), 0, pick(.2, .5, .9)
	}
	if !s.duplicates() {
		s.duplicateRate = 0
	}
	if s.ordered() {
		s.lossRate = 0
	}
	for i := range s.linkSpeed {
		s.linkSpeed[i] = s.rand.Float64()
	}
	var allOften []int
	for i, a := range s.actions {
		switch {
		case a.source == fromAlways:
			s.always = append(s.always, i)
		case a.source == fromCrashes:
			s.crash = i
		case a.source == fromOften && s.shadow == nil:
			allOften = append(allOften, i)
			s.often = append(s.often, slices.Repeat([]int{i}, s.rand.IntN(4))...)
		}
	}
	if len(s.often) == 0 {
		s.often = allOften
	}
}

// attempt tries one random event.
func (s *scheduler) attempt() {
	id := 1 + s.rand.IntN(s.Size)
	if s.rand.Float64() < s.partitionRate {
		s.togglePartition()
	}
	switch {
	case s.crashesLeft > 0 && s.rand.Float64() < s.crashRate:
		if s.give(id, s.crash) {
			s.crashesLeft--
		}
	case s.rand.Float64() < s.orderRate:
		s.giveAnyOrder(id)
	case len(s.always) > 0 && s.rand.IntN(2) == 0:
		s.give(id, s.always[s.rand.IntN(len(s.always))])
	default:
		if at := s.chooseMessage(); at >= 0 {
			s.deliver(at)
		} else if s.rand.IntN(10) == 0 {
			clear(s.isolated) // The partition may be all that holds the run up.
		} else {
			s.giveAnyOrder(id)
		}
	}
	if excess := len(s.network) - maxInFlight; excess > 0 && !s.ordered() {
		s.network = slices.Delete(s.network, 0, excess)
	}
}

// togglePartition heals the partition, or creates one.
func (s *scheduler) togglePartition() {
	if slices.Contains(s.isolated, true) {
		clear(s.isolated)
		return
	}
	for i := range s.isolated {
		s.isolated[i] = s.rand.IntN(2) == 0
	}
}

// giveAnyOrder gives a node a pending order of May, or one of Often.
func (s *scheduler) giveAnyOrder(id int) {
	candidates := slices.Clone(s.often)
	for i, a := range s.actions[:s.bounded] {
		if a.node == id && s.pending(i, s.done) {
			candidates = append(candidates, i)
		}
	}
	if len(candidates) > 0 {
		i := candidates[s.rand.IntN(len(candidates))]
		s.done[i] = s.give(id, i)
	}
}

// give gives a node the order of an action, and reports whether the node accepted it.
func (s *scheduler) give(id, action int) bool {
	a := s.actions[action]
	order := a.order
	for fresh := a.source != fromOften || !strings.Contains(order, "*"); !fresh; {
		s.lastName++
		order = strings.ReplaceAll(a.order, "*", strconv.Itoa(s.lastName))
		name, _, _ := s.callName(order)
		_, used := s.calls[name]
		fresh = !used || !strings.Contains(name, strconv.Itoa(s.lastName))
	}
	if r, isCall := s.Workload.parse(order); isCall && a.source == fromOften {
		if r.verb != "read" && s.history.registers.pendingUpdates[r.key] >= maxPendingUpdates {
			return false
		}
		if r.old == anyValue {
			order = strings.TrimSpace(strings.TrimSuffix(order, anyValue) + s.history.registers.recent(r.key, s.rand))
		}
	}
	return s.step(turn{node: id, order: order, action: action})
}

// chooseMessage returns the index of the message that arrives next, or -1.
func (s *scheduler) chooseMessage() int {
	if s.policy == fastestLink && s.rand.IntN(20) == 0 {
		s.linkSpeed[s.rand.IntN(len(s.linkSpeed))] = s.rand.Float64()
	}
	clear(s.blocked)
	best, highest := -1, -1.0
	for i, m := range s.network {
		link := (m.from-1)*s.Size + m.to - 1
		if s.blocked[link] && !m.connects() || s.isolated[m.from-1] != s.isolated[m.to-1] {
			continue
		}
		s.blocked[link] = s.ordered()
		if m.priority == 0 || s.policy == uniform {
			m.priority = s.rand.Float64()
		}
		priority := m.priority
		if s.policy == fastestLink && !m.connects() {
			priority = s.linkSpeed[link]
		}
		if priority > highest {
			best, highest = i, priority
		}
	}
	return best
}

// deliver loses, delivers or duplicates a message.
func (s *scheduler) deliver(at int) {
	m := s.network[at]
	if s.rand.Float64() < s.lossRate {
		s.remove(at)
		return
	}
	accepted := s.step(m.turn())
	if accepted && s.rand.Float64() >= s.duplicateRate {
		s.consume(at)
		return
	}
	// The message stays in flight. Let others go first, or it might be chosen forever.
	m.priority = 0
	if !accepted {
		s.linkSpeed[(m.from-1)*s.Size+m.to-1] = s.rand.Float64()
	}
	if !s.ordered() {
		s.remove(at)
		s.network = append(s.network, m)
	}
}
