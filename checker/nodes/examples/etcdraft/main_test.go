package main

import (
	"testing"

	"multipaxos/checker/nodes"
)

func TestModelsHaveExpectedVerdicts(t *testing.T) {
	for _, m := range append(buggy, correct[:2]...) { // The other models take minutes.
		t.Run(m.Name, func(t *testing.T) { nodes.Test(t, m) })
	}
}
