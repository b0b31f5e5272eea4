package nodes_test

import (
	"context"
	"io"
	"log"
	"os"
	"strconv"
	"strings"

	"multipaxos/checker/nodes"
	"multipaxos/checker/space"
)

// replica is primary-backup replication with a mistake: the primary acknowledges a write before
// the backup has it, yet the backup serves reads.
type replica struct{ version uint64 }

func (r *replica) Do(order string, out *nodes.Out) bool {
	verb, name, _ := strings.Cut(order, " ")
	if verb == "write" {
		r.version++
		out.Send(2, strconv.FormatUint(r.version, 10))
	}
	out.Answer(name, r.version)
	return true
}

func (r *replica) Receive(_ int, message string, _ *nodes.Out) bool {
	r.version, _ = strconv.ParseUint(message, 10, 64)
	return true
}

func (r *replica) Status() nodes.Status { return nodes.Status{} }

var primaryBackup = nodes.Model{
	Name: "primary-backup", Size: 2,
	New: func(int) nodes.Node { return new(replica) },
	May: []string{"N1 write x", "N2 read a"},
}

func Example() {
	out, err := primaryBackup.Explore(context.Background(), io.Discard, space.Options{})
	if err != nil {
		log.Fatal(err)
	}
	out.Run.Ladder(os.Stdout)
	// Output:
	//      N1                      N2
	//   1.  ● write x               │   ⇒ x: index 1
	//   2.  │                       ● read a   ⇒ a: index 0
	//   ✘  stale read: a sees the log up to 0, but was called after a response with index 1
}
