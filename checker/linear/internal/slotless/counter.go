package slotless

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"sort"
	"strconv"

	"multipaxos/checker/internal/optext"
	"multipaxos/checker/linear/internal/datatypes"
	"multipaxos/checker/linear/internal/work"
)

// This file checks a counter without a search. A response that shows the counter's value is an
// observation. Each observation must lie between what the completed additions require and what the
// invoked ones allow. If the counter only rises, the observations also have only one possible
// order: that of their values. A gap is a rise between two observations, which additions with an
// unknown result must fill.

// A counter is the history of one key, if it consists of reads and additions. If no addition is
// negative, the values that responses show determine their order. Only the additions whose result
// is unknown remain to be placed, in the gaps between those values.
type counter struct {
	operations   []Operation
	key          string
	initial      int64         // the value before the first operation
	amounts      []int64       // by operation; 0 for a read
	observations []observation // in the order of their values
	unobserved   []int         // the additions that show no value, in order of invocation
	rising       bool          // no amount is negative
	hasResults   bool          // some addition returned a value
}

// An observation is an operation whose response shows the counter's value.
type observation struct {
	operation     int   // its index
	before, after int64 // the values around the operation
	shown         int64 // the value in the response, which is before or after
}

// parseCounter returns nil unless the operations are those of a counter. It accepts only numbers so
// small that no sum overflows.
func parseCounter(initial *datatypes.Store, operations []Operation) *counter {
	if initial.Layout != datatypes.OneValue && initial.Layout != datatypes.ByKey {
		return nil
	}
	c := &counter{operations: operations, rising: true}
	hasAddition := false
	for i := range operations {
		a := initial.Layout.Accesses(operations[i].Input)[0]
		isOtherKey := i > 0 && a.Key != c.key
		if isOtherKey || !c.add(i, a) {
			return nil
		}
		c.key, hasAddition = a.Key, hasAddition || a.Verb == "add"
	}

	var isNumber bool
	if c.initial, isNumber = counterValue(initial.Value(c.key).Text); !isNumber || !hasAddition {
		return nil
	}
	slices.SortStableFunc(c.observations, func(a, b observation) int {
		return cmp.Or(cmp.Compare(a.before, b.before), cmp.Compare(a.after, b.after))
	})
	return c
}

// add records an operation. It reports false if a counter has no such operation.
func (c *counter) add(i int, a datatypes.Access) bool {
	o := &c.operations[i]
	var amount int64
	if a.Verb == "add" {
		var err error
		if amount, err = strconv.ParseInt(a.Arguments[0], 10, 32); err != nil {
			return false
		}
	} else if a.Verb != "read" {
		return false
	}
	c.amounts, c.rising = append(c.amounts, amount), c.rising && amount >= 0

	shown, isNumber := counterValue(o.Output)
	isOnlyAcknowledged := a.Verb == "add" && a.Returns == "" && o.Output == "ok"
	switch {
	case o.Pending() || isOnlyAcknowledged:
		c.unobserved = append(c.unobserved, i)
	case !isNumber:
		return false
	case a.Verb == "read" || a.Returns == datatypes.OldValue:
		c.observations = append(c.observations, observation{i, shown, shown + amount, shown})
	case a.Returns == datatypes.NewValue:
		c.observations = append(c.observations, observation{i, shown - amount, shown, shown})
	default:
		return false
	}
	c.hasResults = c.hasResults || a.Returns != ""
	return true
}

// counterValue parses a counter's value. Nil counts as 0.
func counterValue(w string) (value int64, ok bool) {
	value, err := strconv.ParseInt(w, 10, 62)
	return value, err == nil || w == optext.Nil
}

// findImpossible returns a response that is wrong in every order, or nil.
func (c *counter) findImpossible() *Impossibility {
	found := c.findOutOfBounds()
	if c.rising { // Two responses that contradict each other are the easiest to understand.
		found = earlier(c.findOutOfOrder(), found)
	}
	// A wrong value leaves a gap where the right one would be, so look at the gaps last.
	if c.rising && found == nil {
		found = c.findUnexplainedGap()
	}
	if found != nil {
		found.isClearer = c.hasResults // The report then prefers this rule to a search's explanation.
	}
	return found
}

// runningSums gives the sum of the amounts of some events before any position of the history.
type runningSums struct {
	positions []int64
	sums      []int64 // sums[i] includes the event at positions[i]
}

// add records an event that is later than all others.
func (s *runningSums) add(position, amount int64) {
	if len(s.sums) > 0 {
		amount += s.sums[len(s.sums)-1]
	}
	s.positions, s.sums = append(s.positions, position), append(s.sums, amount)
}

func (s *runningSums) before(position int64) int64 {
	if n, _ := slices.BinarySearch(s.positions, position); n > 0 {
		return s.sums[n-1]
	}
	return 0
}

// findOutOfBounds finds the first value that is too high or too low. An operation sees every
// addition that returned before its call, and none that was called after its response.
func (c *counter) findOutOfBounds() (first *Impossibility) {
	var risesCalled, fallsCalled, risesDone, fallsDone runningSums
	for i, amount := range c.amounts {
		risesCalled.add(c.operations[i].Call, max(amount, 0))
		fallsCalled.add(c.operations[i].Call, min(amount, 0))
	}
	for _, i := range answeredInTime(c.operations) {
		risesDone.add(c.operations[i].Return, max(c.amounts[i], 0))
		fallsDone.add(c.operations[i].Return, min(c.amounts[i], 0))
	}

	for _, seen := range c.observations {
		o, ownAmount := &c.operations[seen.operation], c.amounts[seen.operation]
		lowest := c.initial + risesDone.before(o.Call) + fallsCalled.before(o.Return) - min(ownAmount, 0)
		highest := c.initial + fallsDone.before(o.Call) + risesCalled.before(o.Return) - max(ownAmount, 0)
		if seen.before >= lowest && seen.before <= highest {
			continue
		}
		offset := seen.shown - seen.before
		want := fmt.Sprintf("at least %d, by the additions so far", lowest+offset)
		if seen.before > highest {
			want = fmt.Sprintf("at most %d, by the additions so far", highest+offset)
		}
		first = earlier(first, &Impossibility{Operation: o, Want: want})
	}
	return first
}

// firstToReturn returns, for each observation, the operation that returned first among it and those
// of higher values.
func (c *counter) firstToReturn() []*Operation {
	first := make([]*Operation, len(c.observations))
	for i, seen := range slices.Backward(c.observations) {
		first[i] = &c.operations[seen.operation]
		if i+1 < len(first) && first[i+1].Return < first[i].Return {
			first[i] = first[i+1]
		}
	}
	return first
}

// findOutOfOrder finds the first value that shows that a rising counter fell.
func (c *counter) findOutOfOrder() (first *Impossibility) {
	for i, higher := range c.firstToReturn() {
		seen := c.observations[i]
		o := &c.operations[seen.operation]
		if higher.Return < o.Call {
			first = earlier(first, &Impossibility{Operation: o, Other: higher,
				Want: "a higher value: the counter never falls"})
		}
		if i > 0 && seen.before < c.observations[i-1].after {
			other := &c.operations[c.observations[i-1].operation]
			if other.Return > o.Return {
				o, other = other, o
			}
			first = earlier(first, &Impossibility{Operation: o, Other: other,
				Want: "another value: each increment begins where the one before it ended"})
		}
	}
	return first
}

// A gap is a rise of the counter that no observation accounts for.
type gap struct {
	next     int // the observation after it
	size     int64
	deadline *Operation // only additions that were called before its response can fill the gap
}

// gaps lists the gaps in order. Their deadlines do not decrease.
func (c *counter) gaps() (all []gap) {
	value := c.initial
	for i, deadline := range c.firstToReturn() {
		seen := c.observations[i]
		if seen.before > value {
			all = append(all, gap{i, seen.before - value, deadline})
		}
		value = seen.after
	}
	return all
}

// findUnexplainedGap finds the first value that a rising counter cannot have reached.
func (c *counter) findUnexplainedGap() *Impossibility {
	var available runningSums
	for _, i := range c.unobserved {
		available.add(c.operations[i].Call, c.amounts[i])
	}
	var needed int64
	for _, g := range c.gaps() {
		if needed += g.size; needed > available.before(g.deadline.Return) {
			want := fmt.Sprintf("a lower value: no increments account for the rise to %d",
				c.observations[g.next].before)
			return &Impossibility{Operation: g.deadline, Want: want}
		}
	}
	return nil
}

// order sorts the operations of a rising counter by their values, and fills the gaps with
// increments that have no response. The result is only a proposal, and is empty if no order is
// found.
func (c *counter) order(b *work.Budget) inference {
	f := &gapFiller{operations: c.operations, gaps: c.gaps(), unused: map[int64][]int{},
		allowance: b.Allow(quickSteps(c.operations))}
	for _, i := range c.unobserved {
		if !c.operations[i].Pending() {
			return inference{}
		}
		if amount := c.amounts[i]; amount > 0 {
			f.unused[amount] = append(f.unused[amount], i)
		}
	}
	f.amounts, f.chosen = slices.Sorted(maps.Keys(f.unused)), make([][]int, len(c.observations))
	if !f.fillFrom(0) {
		return inference{}
	}

	order := make([]int, 0, len(c.operations))
	for i, seen := range c.observations {
		order = append(append(order, f.chosen[i]...), seen.operation)
	}
	return inference{order: order}
}

// A gapFiller distributes increments among gaps. That is a packing problem, so it backtracks. But a
// gap rarely needs more than a few increments, and if all have the same amount there is no choice.
type gapFiller struct {
	operations []Operation
	gaps       []gap
	amounts    []int64         // the keys of unused, in increasing order
	unused     map[int64][]int // by amount, in order of invocation
	chosen     [][]int         // by observation: the increments that precede it
	allowance  *work.Allowance
}

// fillFrom fills a gap and all later ones, each with as few increments as possible.
func (f *gapFiller) fillFrom(g int) bool {
	if g == len(f.gaps) {
		return true
	}
	if len(f.amounts) == 0 {
		return false
	}

	size, smallest, largest := f.gaps[g].size, f.amounts[0], f.amounts[len(f.amounts)-1]
	if f.isAvailable(g, size) { // Smaller increments can replace this one in any later gap.
		return f.fill(g, size, 1, size)
	}
	most := min(size/smallest, int64(len(f.operations)))
	for count := (size + largest - 1) / largest; count <= most && f.allowance.Spend(1); count++ {
		if f.fill(g, size, count, largest) {
			return true
		}
	}
	return false
}

// fill fills the rest of a gap with count increments of at most limit each, and then the later
// gaps.
func (f *gapFiller) fill(g int, rest, count, limit int64) bool {
	if count == 0 {
		return f.fillFrom(g + 1)
	}
	limit = min(limit, rest-(count-1)*f.amounts[0])
	fitting := sort.Search(len(f.amounts), func(i int) bool { return f.amounts[i] > limit })
	chosen := &f.chosen[f.gaps[g].next]
	for _, amount := range slices.Backward(f.amounts[:fitting]) {
		if amount*count < rest || !f.allowance.Spend(1) {
			break
		}
		if !f.isAvailable(g, amount) {
			continue
		}

		unused := f.unused[amount]
		f.unused[amount], *chosen = unused[1:], append(*chosen, unused[0])
		if f.fill(g, rest-amount, count-1, amount) {
			return true
		}
		f.unused[amount], *chosen = unused, (*chosen)[:len(*chosen)-1]
	}
	return false
}

func (f *gapFiller) isAvailable(g int, amount int64) bool {
	unused := f.unused[amount]
	return len(unused) > 0 && f.operations[unused[0]].Call < f.gaps[g].deadline.Return
}
