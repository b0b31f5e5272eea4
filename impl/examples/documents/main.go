// Command documents is a replicated document store on bbolt. It is the whole cluster command, with
// one more state machine. The cluster.toml in this directory selects that, and has one node. Start
// the node here:
//
//	go run . serve --node N1 --join
//
// In another terminal:
//
//	go run . init
//	go run . execute 'put greeting hello, world'
//	go run . execute --read 'get greeting'
//	go run . backup --to documents.backup
//
// The read prints "ok hello, world".
package main

import "multipaxos/impl/command"

func main() {
	command.RegisterStore("documents", openStore)
	command.Main()
}
