// Command pebblekv is a replicated key-value store on Pebble, which suits heavy writing. A B-tree
// rewrites a page for each key that a commit has changed, while commands wait. Pebble appends the
// commit to its own log, and sorts in the background. It also has checksums.
//
// The open transaction is an indexed batch, which can be read before it is committed. Read and
// iterate through that batch, never through the database, which lacks the latest commands. A view
// is a Pebble snapshot, and leaves out the mark's key.
//
// By default, Pebble ends the process if a commit fails. Copy fatal.go with the store, so that a
// full disk stops only the member. Pebble still ends the process if it cannot write its manifest,
// or close or create a log file, because it offers no way to recover from those. That is a crash
// like any other: make room, and start the node again.
//
// The program is the whole cluster command, with one more state machine. The cluster.toml in this
// directory selects that, and has one node. Start the node here:
//
//	go run . serve --node N1 --join
//
// In another terminal:
//
//	go run . init
//	go run . execute 'put color blue'
//	go run . execute --read 'get color'
//
// The read prints "ok blue".
package main

import "multipaxos/impl/command"

func main() {
	command.RegisterStore("pebblekv", openStore)
	command.Main()
}
