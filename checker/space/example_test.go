package space_test

import (
	"context"
	"errors"
	"fmt"
	"io"

	"multipaxos/checker/space"
)

// mutex is mutual exclusion for two nodes: a node asks the other before it enters. The mistake is
// that a node agrees even while it is asking itself.
type mutex struct{}

type phase string // outside, asking or inside

func (p phase) Key() string { return string(p) }

func (mutex) Nodes() int           { return 2 }
func (mutex) Start(int) space.Step { return space.Step{Local: phase("outside")} }

func (mutex) Choices(n int, l space.Local) []space.Choice {
	if l != phase("outside") {
		return nil
	}
	ask := space.Message{From: n, To: 1 - n, Key: "ask", Action: "is asked", Body: "may I?"}
	return []space.Choice{{Action: "asks", Step: space.Step{Local: phase("asking"), Sent: []space.Message{ask}}}}
}

func (mutex) Receive(l space.Local, m *space.Message) (space.Step, bool) {
	switch {
	case m.Key == "yes" && l == phase("asking"):
		return space.Step{Local: phase("inside")}, true
	case m.Key == "ask" && l != phase("inside"):
		yes := space.Message{From: m.To, To: m.From, Key: "yes", Action: "enters", Body: "yes"}
		return space.Step{Local: l, Sent: []space.Message{yes}}, true
	}
	return space.Step{}, false
}

func exclusive(a, b space.Local) error {
	if a == phase("inside") && b == phase("inside") {
		return errors.New("both are inside")
	}
	return nil
}

func ExampleSystem() {
	s := space.System{Name: "mutex", Protocol: mutex{}, Pair: exclusive}
	out, err := s.Explore(context.Background(), io.Discard, space.Options{})
	if err != nil {
		panic(err)
	}
	fmt.Println(out.Violation)
	for _, step := range out.Path {
		fmt.Println(step)
	}
	// Output:
	// both are inside
	// N1 asks
	// N2 asks
	// N1 is asked from N2: may I?
	// N2 is asked from N1: may I?
	// N1 enters from N2: yes
	// N2 enters from N1: yes
}
