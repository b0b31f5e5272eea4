package main

import (
	"strings"

	"multipaxos/checker/nodes"
)

// A store is what the user has added for release 5. Do not adapt it to later releases.
type store struct {
	register
	value string
}

func newStore(int) nodes.Node { return new(store) }

func (s *store) Do(order string, out *nodes.Out) bool {
	switch words := append(strings.Fields(order), ""); {
	case words[0] == "read":
		out.Return(words[1], s.value)
	case words[2] == s.value:
		s.value = words[1]
		out.Return(words[1], nodes.OK)
	default:
		out.Return(words[1], nodes.Mismatch)
	}
	return true
}

func init() {
	models = append(models,
		nodes.Model{Name: "store", Size: 1, New: newStore, Workload: nodes.Register,
			May: []string{"N1 cas a", "N1 cas b a", "N1 read r"}},
		nodes.Model{Name: "split", Size: 2, New: newStore, Workload: nodes.Register,
			Often: []string{"cas * ?", "read *"}, Steps: 100})
}
