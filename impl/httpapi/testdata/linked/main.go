// This program is only linked, by TestLongUnusedMethodsAreNotLinked.
package main

import (
	"fmt"

	"multipaxos/impl/httpapi"
	"multipaxos/impl/member"
	"multipaxos/impl/paxos"
)

type machine struct{ paxos.StateMachine }

func (*machine) Apply(input string) string { return input }
func (*machine) NeverCalled()              { fmt.Println("unused") }

func main() {
	m, err := member.Start(member.Options{Machine: func() paxos.StateMachine { return new(machine) }})
	fmt.Println(httpapi.Handler(m, nil), err)
}
