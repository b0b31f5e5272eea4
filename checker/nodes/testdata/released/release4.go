// This is a user's program for release 4. Do not adapt it to later releases.
package main

import (
	"encoding/json"
	"fmt"
	"os"
	"strings"

	"multipaxos/checker/nodes"
)

// A register has no log. Its versions start at 1, and other orders than writes raise them too.
type register struct{ version uint64 }

func newRegister(int) nodes.Node { return &register{version: 1} }

func (r *register) Do(order string, out *nodes.Out) bool {
	verb, name, isCall := strings.Cut(order, " ")
	if verb != "read" {
		r.version += 10
	}
	if isCall {
		out.Answer(name, r.version)
	}
	return true
}

func (*register) Receive(int, string, *nodes.Out) bool { return true }
func (*register) Status() nodes.Status                 { return nodes.Status{} }

// serve runs a register as a subprocess of 'check nodes'.
func serve() {
	var r register
	var m struct{ Body struct{ Type, Order string } }
	for in := json.NewDecoder(os.Stdin); in.Decode(&m) == nil; {
		switch m.Body.Type {
		case "init":
			r.version = 1
		case "order":
			r.Do(m.Body.Order, new(nodes.Out))
			fmt.Printf(`{"src":"n1","dest":"c0","body":{"type":"answer","call":%q,"index":%d}}`+"\n",
				strings.Fields(m.Body.Order)[1], r.version)
		case "status":
			fmt.Printf(`{"src":"n1","dest":"c0","body":{"type":"status_ok","state":%d}}`+"\n", r.version)
		}
	}
}

var models = []nodes.Model{
	{Name: "single", Size: 1, New: newRegister, May: []string{"N1 write a", "N1 expire", "N1 read r"}},
	{Name: "stale", Size: 2, New: newRegister, May: []string{"N1 write a", "N2 read r"}},
}

func main() {
	if len(os.Args) == 1 {
		serve()
		return
	}
	nodes.Main(models...)
}
