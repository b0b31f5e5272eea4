// Compare compares the Go model with TLC's state graphs until one differs. Its arguments are
// triples of module, configuration and graph. TestMutants compiles it with mutants of the model.
package main

import (
	"fmt"
	"os"

	"multipaxos/checker/internal/stategraph"
)

func main() {
	for i := 1; i < len(os.Args); i += 3 {
		report, err := stategraph.Compare(os.Args[i], os.Args[i+1], os.Args[i+2])
		if err != nil {
			fmt.Println(err)
			os.Exit(2)
		}
		if report != "" {
			fmt.Println(report)
			os.Exit(1)
		}
	}
}
