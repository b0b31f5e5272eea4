package stategraph

// This file reads the state graph that TLC dumps in Graphviz's DOT format, so that compare.go can
// compare it with the graph of the Go specification. TLC names each state by a hash, its
// fingerprint. Here each state is parsed, and encoded as a code: the list of numbers by which the
// Go search knows the same state.

import (
	"fmt"
	"slices"

	"multipaxos/checker/model"
	"multipaxos/checker/tlc"
)

// dotGraph is a graph that TLC wrote. States are numbered in the order of the file.
type dotGraph struct {
	numbers map[int64]uint32 // keyed by TLC's fingerprint
	codes   []code           // the states, by number
	initial []uint32         // the numbers of the initial states
	edges   []dotEdge
}

type dotEdge struct {
	from, to int64  // fingerprints
	action   uint16 // an index in worker.actions
}

// readDot reads a graph. The worker w supplies the model and the numbers of the codes. The errors
// are *[tlc.InputError]s with the line.
func readDot(path string, w *worker) (*dotGraph, error) {
	g := &dotGraph{numbers: map[int64]uint32{}}
	return g, tlc.GraphReader{
		State: func(fingerprint int64, text string, initial bool) error {
			s, err := parseState(w.c, text)
			if err != nil {
				return err
			}
			number := uint32(len(g.codes))
			if initial {
				g.initial = append(g.initial, number)
			}
			g.numbers[fingerprint] = number
			// canonical picks one of the states that differ only in the clients' names.
			g.codes = append(g.codes, slices.Clone(w.canonical(w.code(&s))))
			return nil
		},
		Edge: func(from, to int64, name string) error {
			at := slices.IndexFunc(w.actions, func(a model.Action) bool { return a.Name == name })
			if at < 0 {
				return fmt.Errorf("TLC's graph has action %s, which the model does not enable", name)
			}
			g.edges = append(g.edges, dotEdge{from, to, uint16(at)})
			return nil
		},
	}.Read(path)
}

// code encodes s in numbers: one for each node with the messages sent to it, and a last one for the
// clients' answers and the crashes.
func (w *worker) code(s *model.State) code {
	numbers := make(code, len(s.Cells)+1)
	for i, cell := range s.Cells {
		numbers[i] = w.intern(cell)
	}
	set := locked(w.in, func() uint32 { return w.in.answerSet(s.Answers) })
	numbers[len(s.Cells)] = withAnswers(uint32(s.Crashes), set)
	return numbers
}
