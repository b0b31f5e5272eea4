// Forgetful checks a register that forgets every write, so that package nodes writes both its pages.
package main

import (
	"strings"

	"multipaxos/checker/nodes"
)

type register struct{}

func (register) Do(order string, out *nodes.Out) bool {
	verb, name, _ := strings.Cut(order, " ")
	if verb == "write" {
		out.Return(name, nodes.OK)
	} else {
		out.Return(name, "")
	}
	return true
}

func (register) Receive(int, string, *nodes.Out) bool { return true }
func (register) Status() nodes.Status                 { return nodes.Status{} }

func main() {
	nodes.Main(nodes.Model{Name: "forgetful", Size: 2, Workload: nodes.Register,
		New: func(int) nodes.Node { return new(register) }, May: []string{"N1 write a", "N2 read b"}})
}
