package main

import (
	"testing"

	"multipaxos/checker/nodes"
)

func TestModelsHaveExpectedVerdicts(t *testing.T) {
	for _, m := range models {
		t.Run(m.Name, func(t *testing.T) { nodes.Test(t, m) })
	}
}
