// Command hashicorp model-checks github.com/hashicorp/raft, with its goroutines and timers.
// README.md describes the bug that it finds.
package main

import "multipaxos/checker/nodes"

var models = []nodes.Model{
	// The crash makes N3 forget its leader, so that it votes for N2 at once.
	{Name: "verify", Before: []string{"N1 tick", "N3 crash"},
		May: []string{"N1 tick", "N2 tick", "N2 write y", "N1 read r"}, Finds: "stale read"},
	{Name: "write", Before: []string{"N1 tick"}, May: []string{"N1 write x"}},
	{Name: "random", Often: []string{"tick", "write *", "snapshot", "transfer"}, Crashes: 5, Steps: 500},
}

func main() {
	for i := range models {
		m := &models[i]
		m.Size, m.Start, m.Once, m.Raft = 3, start, true, true
	}
	nodes.Main(models...)
}
