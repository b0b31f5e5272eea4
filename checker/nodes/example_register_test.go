package nodes_test

import (
	"context"
	"io"
	"log"
	"os"
	"strings"

	"multipaxos/checker/nodes"
	"multipaxos/checker/space"
)

// The primary, N1, acknowledges a write before its backup has it, and the backup serves reads.
type register struct{ value string }

func (r *register) Do(order string, out *nodes.Out) bool {
	verb, name, _ := strings.Cut(order, " ")
	if verb == "write" {
		r.value = name
		out.Send(2, name)
		out.Return(name, nodes.OK)
	} else {
		out.Return(name, r.value)
	}
	return true
}

func (r *register) Receive(_ int, value string, _ *nodes.Out) bool {
	r.value = value
	return true
}

func (r *register) Status() nodes.Status { return nodes.Status{} }

var staleBackup = nodes.Model{
	Name: "stale-backup", Size: 2, Workload: nodes.Register,
	New: func(int) nodes.Node { return new(register) },
	May: []string{"N1 write a", "N2 read b"}, // the clients' calls
}

func ExampleOut_Return() {
	out, err := staleBackup.Explore(context.Background(), io.Discard, space.Options{})
	if err != nil {
		log.Fatal(err)
	}
	out.Run.Ladder(os.Stdout)
	// Output:
	//      N1                      N2
	//   1.  ● write a               │   ⇒ a: "ok"
	//   2.  │                       ● read b   ⇒ b: ""
	//   ✘  linearizability: no order of the calls explains that "read b" returns ""
}
