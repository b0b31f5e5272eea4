// A program for release 15: the calls of a scenario name their slots, and a simulated run stops
// after a chosen event.
package main

import (
	"bytes"
	"fmt"
	"log"

	"multipaxos/fuzz/runs"
	"multipaxos/impl/play"
)

func main() {
	var w play.World
	for _, line := range []string{
		"cluster 3", "bootstrap", `invoke N2 c1#1 "add x 5"`, "settle", `invoke N3 c2#1 "add x 2"`, "settle",
	} {
		if err := w.Command(line); err != nil {
			log.Fatal(err)
		}
	}
	calls, _ := w.Calls()
	for _, call := range calls {
		fmt.Println(call.Request, call.Slot, call.Output)
	}

	var trace bytes.Buffer
	outcome, err := runs.Scenario{Machine: "kv", Nodes: 3, Clients: 2, Operations: 20, Seed: 1, Last: 50}.Run(&trace, nil)
	if err != nil {
		log.Fatal(err)
	}
	fmt.Printf("%d lines, failure %q\n", bytes.Count(trace.Bytes(), []byte("\n")), outcome.Failure())
}
