// Command cluster runs a replicated bank, or another state machine, in real processes or on a
// virtual clock. It is implemented in package multipaxos/impl/command.
package main

import "multipaxos/impl/command"

func main() { command.Main() }
