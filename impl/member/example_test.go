package member_test

import (
	"context"
	"fmt"
	"log"
	"log/slog"
	"os"
	"strconv"

	"multipaxos/impl/member"
	"multipaxos/impl/paxos"
)

// counter is a state machine that adds numbers.
type counter struct{ sum int }

func (c *counter) Apply(input string) string {
	n, err := strconv.Atoi(input)
	if err != nil {
		return "error not-a-number"
	}
	c.sum += n
	return c.Snapshot()
}
func (c *counter) Snapshot() string              { return strconv.Itoa(c.sum) }
func (c *counter) Restore(snapshot string) error { _, err := fmt.Sscan(snapshot, &c.sum); return err }

// This example starts a cluster of one. For a larger one, list all nodes in Members and start each
// in its own process: one with Bootstrap, the others with Join.
func Example() {
	dir, _ := os.MkdirTemp("", "counter")
	defer os.RemoveAll(dir)
	m, err := member.Start(member.Options{
		Cluster: "counter", Self: 1, Members: map[paxos.Address]string{1: "127.0.0.1:0"}, Dir: dir, Bootstrap: true,
		Machine: func() paxos.Machine { return &counter{} }, Log: slog.New(slog.DiscardHandler),
	})
	if err != nil {
		log.Fatal(err)
	}
	defer m.Close()
	for _, input := range []string{"2", "40", "two"} {
		fmt.Println(m.Invoke(context.Background(), input))
	}
	// Output:
	// 2 <nil>
	// 42 <nil>
	// error not-a-number <nil>
}
