package command_test

import (
	"strconv"

	"multipaxos/impl/command"
	"multipaxos/impl/paxos"
)

// counter is a state machine that counts its commands.
type counter struct{ n int }

func (c *counter) Apply(string) string { c.n++; return c.Snapshot() }
func (c *counter) Snapshot() string    { return strconv.Itoa(c.n) }
func (c *counter) Restore(snapshot string) (err error) {
	c.n, err = strconv.Atoi(snapshot)
	return err
}

// This is the main function of a complete server. With machine = "counter" in cluster.toml, "go run
// . serve" runs a node and "go run . execute add" sends it a command.
func Example() {
	command.Register("counter", func() paxos.Machine { return new(counter) })
	command.Main()
}
