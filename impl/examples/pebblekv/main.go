// Command pebblekv is a replicated key-value store on Pebble, which suits heavy writing. It is the
// whole cluster command, with one more state machine: set machine = "pebblekv" in cluster.toml.
// docs/library/store.md shows a session.
package main

import "multipaxos/impl/command"

func main() {
	command.RegisterStore("pebblekv", openStore)
	command.Main()
}
