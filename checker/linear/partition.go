package linear

import (
	"slices"
	"strings"

	"multipaxos/checker/internal/optext"
)

// This file makes a search smaller. It drops the pending operations that no response can depend on,
// and splits the rest into groups of keys that can be checked separately.

// trace is a value that an operation read or wrote at a key.
type trace struct {
	how        how
	key, value string
}

type how uint8

const (
	saw     how = iota // the operation requires the key to have this value
	left               // the key has this value afterwards
	added              // the key's value contains this one afterwards
	changed            // the key's new value depends on the old one
)

// traceCost is the number of steps that parsing an operation and indexing its traces takes.
const traceCost = 8

// leftOut counts the pending operations that a search can ignore.
type leftOut struct {
	Reads  int // They change nothing, and their response is unknown.
	Writes int // No operation saw their value, so any order remains valid without them.
}

// relevant returns the operations that a search needs. It keeps more if the budget is exhausted.
func relevant(machine string, operations []Operation, b *budget) ([]Operation, leftOut) {
	var out leftOut
	t := traitsOf(machine)
	kept := make([]Operation, 0, len(operations))
	pending := false
	for i := range operations {
		if o := &operations[i]; o.Pending() && t.readOnly(o.Input) {
			out.Reads++
		} else {
			kept = append(kept, *o)
			pending = pending || o.Pending()
		}
	}
	for t.traces != nil && pending && b.spend(traceCost*len(kept)) {
		unseen := t.unseen(kept, (*Operation).Pending, b)
		if len(unseen) == 0 {
			break
		}
		out.Writes += len(unseen)
		kept = without(kept, unseen)
	}
	return kept, out
}

// without returns the operations whose index is not in the sorted list.
func without(operations []Operation, indices []int) []Operation {
	kept := make([]Operation, 0, len(operations)-len(indices))
	for i := range operations {
		if len(indices) > 0 && indices[0] == i {
			indices = indices[1:]
		} else {
			kept = append(kept, operations[i])
		}
	}
	return kept
}

// unseen lists the chosen operations whose value no other operation read.
func (t *traits) unseen(operations []Operation, choose func(*Operation) bool, b *budget) []int {
	type seen struct{ key, value string }
	values, growing, texts, mixed := map[seen]int{}, map[string]bool{}, map[string][]string{}, map[string]bool{}
	all := make([][]trace, len(operations))
	for i := range operations {
		o := &operations[i]
		all[i] = t.traces(o.Input, o.Output, !o.Pending())
		for _, s := range all[i] {
			switch s.how {
			case saw:
				values[seen{s.key, s.value}]++
			case added:
				growing[s.key] = true
			case changed:
				mixed[s.key] = true
			}
		}
	}
	for _, traces := range all {
		for _, s := range traces { // Whether an append succeeds depends on the type of the value.
			if _, isText := optext.Text(s.value); s.how == left && growing[s.key] && !isText {
				mixed[s.key] = true
			}
		}
	}
	for s := range values {
		if growing[s.key] { // A written value may be part of one that was read.
			texts[s.key] = append(texts[s.key], s.value)
		}
	}
	var unseen []int
	for i := range operations {
		if !choose(&operations[i]) {
			continue
		}
		wrote, quiet, own := false, true, map[seen]int{}
		for _, l := range all[i] {
			if l.how == saw {
				own[seen{l.key, l.value}]++
				continue
			}
			wrote = true
			s := seen{l.key, l.value}
			quiet = quiet && !mixed[l.key] && values[s] == own[s] &&
				!slices.ContainsFunc(texts[l.key], func(text string) bool {
					return !b.spend(1+len(text)/bytesPerStep) || strings.Contains(text, strings.Trim(l.value, `"`))
				})
		}
		if wrote && quiet {
			unseen = append(unseen, i)
		}
	}
	return unseen
}

// A part holds the operations on a set of keys that is independent of all others.
type part struct {
	key        string // the first key, or empty if the machine has none
	operations []Operation
}

// partsOf partitions operations by key. An operation on several keys merges their partitions.
func partsOf(machine string, operations []Operation) []part {
	t := traitsOf(machine)
	if t.keys == nil || machine == "bank" { // A later transfer may depend on any balance.
		return []part{{operations: operations}}
	}
	above := map[string]string{} // a union-find forest of keys
	var root func(key string) string
	root = func(key string) string {
		next, known := above[key]
		if !known || next == key {
			above[key] = key
			return key
		}
		above[key] = root(next)
		return above[key]
	}
	keys := make([]string, len(operations))
	for i := range operations {
		for j, key := range t.keys(operations[i].Input) {
			if j == 0 {
				keys[i] = root(key)
			} else {
				above[root(key)] = root(keys[i])
			}
		}
	}
	roots, groups := group(operations, func(i int) string { return root(keys[i]) })
	parts := make([]part, 0, len(roots))
	for i := range roots {
		parts = append(parts, part{roots[i], groups[i]})
	}
	return parts
}
