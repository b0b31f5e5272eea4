package slotless

import (
	"fmt"
	"slices"

	"multipaxos/checker/internal/optext"
	"multipaxos/checker/linear/internal/datatypes"
	"multipaxos/checker/linear/internal/semantics"
	"multipaxos/checker/linear/internal/work"
)

// This file explains a violation among transactions by a cycle, in which each transaction must
// precede the next (Adya, Weak consistency, 1999). A subhistory, which is a part of the history
// that proves the violation, needs the writer of every value that it reads, so it may be long, and
// a cycle is easier to read.
//
// A cycle never decides a verdict: it only explains a violation that a search has found. But each
// of its dependencies holds in every linearization.

// maxCycleCandidates is the number of latest transactions among which a cycle is sought.
const maxCycleCandidates = 500

// A Dependency says why a transaction precedes the next one in a cycle.
type Dependency struct {
	Operation int // the index of the transaction in the subhistory
	Reason    string
}

// A dependencyGraph orders transactions by what they read and wrote. A transaction without a
// response gets a successor only if its value was read. So every transaction in a cycle has taken
// effect.
type dependencyGraph struct {
	operations []Operation
	initial    *datatypes.Store
	reasons    map[[2]int]string // by edge: why the first transaction precedes the second
	successors [][]int
}

// A transactionAccess is a value that a transaction read or wrote.
type transactionAccess struct {
	operation int
	semantics.ValueAccess
}

// ShortestCycle returns a shortest cycle among the transactions of a subhistory, or nil.
func (s *Subhistory) ShortestCycle(b *work.Budget) (shortest []Dependency) {
	initial, ok := s.Initial.(*datatypes.Store)
	if !ok || initial.Layout != datatypes.InTransactions {
		return nil
	}
	g := &dependencyGraph{s.Operations, initial, map[[2]int]string{}, make([][]int, len(s.Operations))}

	hasOtherVerb := func(a datatypes.Access) bool { return a.Verb != "read" && a.Verb != "write" && a.Verb != "append" }
	var accesses []transactionAccess
	for i, o := range s.Operations {
		if slices.ContainsFunc(datatypes.InTransactions.Accesses(o.Input), hasOtherVerb) {
			return nil
		}
		for _, t := range datatypes.InTransactions.ValueAccesses(o.Input, o.Output, !o.Pending()) {
			accesses = append(accesses, transactionAccess{i, t})
		}
	}
	_, byKey := semantics.GroupByKey(accesses, func(i int) string { return accesses[i].Key })
	for _, accesses := range byKey {
		g.addKey(accesses, b)
	}

	first := max(0, len(s.Operations)-maxCycleCandidates)
	for i := first; i < len(s.Operations); i++ {
		for j := i + 1; j < len(s.Operations); j++ {
			if g.endsBefore(i, j) {
				g.add(i, j, "it ended before the next began")
			}
		}
	}

	for i := len(s.Operations) - 1; i >= first && b.Spend(len(g.reasons)/work.BytesPerStep); i-- {
		if cycle := g.cycleThrough(i); cycle != nil && (shortest == nil || len(cycle) < len(shortest)) {
			shortest = cycle
		}
	}
	return shortest
}

func (g *dependencyGraph) endsBefore(i, j int) bool {
	return g.operations[i].Return < g.operations[j].Call
}

func (g *dependencyGraph) add(from, to int, format string, arguments ...any) {
	edge := [2]int{from, to}
	isCandidate := min(from, to) >= len(g.operations)-maxCycleCandidates
	if isCandidate && from != to && g.reasons[edge] == "" {
		g.reasons[edge] = fmt.Sprintf(format, arguments...)
		g.successors[from] = append(g.successors[from], to)
	}
}

// addKey adds the dependencies of a key that is only overwritten, or only appended to. Its values
// must be unique, so that each names its writer.
func (g *dependencyGraph) addKey(accesses []transactionAccess, b *work.Budget) {
	initial := g.initial.Value(accesses[0].Key)
	var reads, writes []transactionAccess
	writer := map[string]int{}
	for _, a := range accesses {
		if a.Kind == semantics.ReadAccess {
			reads = append(reads, a)
			continue
		}
		writes = append(writes, a)
		_, repeated := writer[a.Value]
		isInitial := a.Value == initial.String() || slices.Contains(initial.Items, a.Value)
		if repeated || isInitial || a.Kind != writes[0].Kind {
			return
		}
		writer[a.Value] = a.operation
	}

	for _, read := range slices.Backward(reads) {
		switch {
		case len(writes) == 0 || !b.Spend(len(writes)+len(reads)):
			return
		case writes[0].Kind == semantics.AppendAccess:
			g.addListRead(read, writes, writer)
		default:
			g.addRegisterRead(read, reads, writes, writer)
		}
	}
}

func (g *dependencyGraph) addListRead(read transactionAccess, appends []transactionAccess, writer map[string]int) {
	items, isList := datatypes.ParseValue(read.Value).List()
	if !isList {
		return
	}
	seen, previous := map[string]bool{}, ""
	for _, item := range items {
		w, known := writer[item]
		if !known {
			continue
		}
		g.add(w, read.operation, "it appended %s to key %s, which the next read", item, read.Key)
		if previous != "" {
			g.add(writer[previous], w, "client %d read its %s in key %s before the %s of the next",
				g.operations[read.operation].Client, previous, read.Key, item)
		}
		seen[item], previous = true, item
	}
	for _, a := range appends {
		if !seen[a.Value] {
			g.add(read.operation, a.operation, "it read key %s without the %s that the next appended", a.Key, a.Value)
		}
	}
}

func (g *dependencyGraph) addRegisterRead(read transactionAccess, reads, writes []transactionAccess,
	writer map[string]int) {
	source, written := writer[read.Value]
	if written {
		g.add(source, read.operation, "it wrote %s to key %s, which the next read", read.Value, read.Key)
	}
	sawSameValue := map[int]bool{}
	for _, other := range reads {
		if other.Value == read.Value && written && other.operation != source {
			sawSameValue[other.operation] = true
		}
	}

	isInitial := read.Value == g.initial.Value(read.Key).String()
	for _, w := range writes {
		followsSource := written && (sawSameValue[w.operation] || g.endsBefore(source, w.operation))
		if isInitial || followsSource {
			g.add(read.operation, w.operation, "it read %s from key %s, which the next overwrote", read.Value, read.Key)
		}
		if written && g.endsBefore(w.operation, read.operation) {
			g.add(w.operation, source, "after it had written key %s, client %d read the %s of the next there",
				read.Key, g.operations[read.operation].Client, read.Value)
		}
	}
}

// cycleThrough returns a shortest cycle that begins with a transaction, or nil.
func (g *dependencyGraph) cycleThrough(start int) (cycle []Dependency) {
	predecessor := slices.Repeat([]int{-1}, len(g.operations))
	for queue := []int{start}; predecessor[start] < 0; queue = queue[1:] {
		if len(queue) == 0 {
			return nil
		}
		for _, next := range g.successors[queue[0]] {
			if predecessor[next] < 0 {
				predecessor[next] = queue[0]
				queue = append(queue, next)
			}
		}
	}

	for to := start; cycle == nil || to != start; to = predecessor[to] {
		from := predecessor[to]
		cycle = append(cycle, Dependency{from, optext.Printable(g.reasons[[2]int{from, to}])})
	}
	slices.Reverse(cycle)
	return cycle
}
