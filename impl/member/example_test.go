package member_test

import (
	"context"
	"errors"
	"fmt"
	"log"
	"log/slog"
	"net"
	"os"
	"strconv"
	"time"

	"multipaxos/impl/member"
	"multipaxos/impl/paxos"
	"multipaxos/impl/transport"
)

// counter is a state machine that adds numbers.
type counter struct{ sum int }

// Apply must be deterministic, and must accept any input.
func (c *counter) Apply(input string) string {
	n, err := strconv.Atoi(input)
	if err != nil {
		return "error not-a-number"
	}
	c.sum += n
	return strconv.Itoa(c.sum)
}

// Read is optional. It answers a query without changing the state.
func (c *counter) Read(string) string { return strconv.Itoa(c.sum) }

func (c *counter) Snapshot() string { return strconv.Itoa(c.sum) }

func (c *counter) Restore(snapshot string) (err error) {
	c.sum, err = strconv.Atoi(snapshot)
	return err
}

// This example runs a cluster of three members in one process. A real service runs one member in
// each, as impl/cmd/kvstore does.
func Example() {
	// This deadline includes the start. A service gives each call its own, such as a second.
	ctx, cancel := context.WithTimeout(context.Background(), time.Minute)
	defer cancel()
	c := startCluster(ctx)
	defer c.close()

	// Any member accepts commands, and forwards them to the leader.
	fmt.Println(c.members[1].Invoke(ctx, "2"))
	fmt.Println(c.members[2].Invoke(ctx, "40"))
	fmt.Println(c.members[3].Invoke(ctx, "two"))
	// Output:
	// 2 <nil>
	// 42 <nil>
	// error not-a-number <nil>
}

// A cluster holds the members of an example, and a temporary directory for their data.
type cluster struct {
	dir       string
	addresses map[paxos.NodeID]string
	members   map[paxos.NodeID]*member.Member
}

// startCluster starts three members, and creates their cluster.
func startCluster(ctx context.Context) *cluster {
	dir, err := os.MkdirTemp("", "counter")
	check(err)
	c := &cluster{dir: dir, addresses: map[paxos.NodeID]string{}, members: map[paxos.NodeID]*member.Member{}}

	// A service would have fixed addresses, and would let Start listen on them.
	listeners := map[paxos.NodeID]net.Listener{1: listen(), 2: listen(), 3: listen()}
	for id, l := range listeners {
		c.addresses[id] = l.Addr().String()
	}
	for id, l := range listeners {
		c.members[id], err = member.Start(member.Options{
			Cluster: "counter",
			Self:    id,
			Members: c.addresses,
			Dir:     dir + "/" + id.String(),
			Machine: func() paxos.StateMachine { return new(counter) },
			// A node without data waits for a cluster, and never creates one by accident.
			Join:      true,
			Transport: transport.Options{Listener: l},
			Log:       slog.New(slog.DiscardHandler),
		})
		check(err)
	}

	// Call Bootstrap once in the life of the cluster, and not at every start: nodes whose volumes
	// are not mounted look like new ones. It does nothing until all nodes respond.
	err = c.members[1].Bootstrap(ctx)
	for errors.Is(err, member.ErrNoResponse) {
		err = c.members[1].Bootstrap(ctx)
	}
	check(err)
	return c
}

func (c *cluster) close() {
	for _, m := range c.members {
		check(m.Close())
	}
	check(os.RemoveAll(c.dir))
}

// listen listens on a free port.
func listen() net.Listener {
	l, err := net.Listen("tcp", "127.0.0.1:0")
	check(err)
	return l
}

func check(err error) {
	if err != nil {
		log.Fatal(err)
	}
}
