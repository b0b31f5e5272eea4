// Command documents is a replicated document store on bbolt. It is the whole cluster command, with
// one more state machine: set machine = "documents" in cluster.toml. docs/library/store.md shows a
// session.
package main

import "multipaxos/impl/command"

func main() {
	command.RegisterStore("documents", openStore)
	command.Main()
}
