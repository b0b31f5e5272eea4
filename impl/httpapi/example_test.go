package httpapi_test

import (
	"context"
	"fmt"
	"log"
	"log/slog"
	"net"
	"os"
	"time"

	"multipaxos/impl/httpapi"
	"multipaxos/impl/kv"
	"multipaxos/impl/member"
	"multipaxos/impl/paxos"
	"multipaxos/impl/transport"
)

// This example serves a key-value store on three members, and calls it over HTTP.
func Example() {
	// This deadline includes the start. A service gives each call its own, such as a second.
	ctx, cancel := context.WithTimeout(context.Background(), time.Minute)
	defer cancel()
	c := startCluster(ctx)
	defer c.close()

	client := &httpapi.Client{Cluster: "store", Endpoints: c.urls}
	fmt.Println(client.Execute(ctx, "put x 1"))
	fmt.Println(client.Read(ctx, "get x"))
	// Output:
	// ok 1 <nil>
	// ok 1 <nil>
}

// A cluster holds the nodes of an example, and a temporary directory for their data.
type cluster struct {
	dir       string
	addresses map[paxos.NodeID]string // for peers
	urls      []string                // for clients
	members   []*member.Member
	servers   []*httpapi.Server
}

// startCluster starts three nodes, and creates their cluster.
func startCluster(ctx context.Context) *cluster {
	dir, err := os.MkdirTemp("", "store")
	check(err)
	c := &cluster{dir: dir, addresses: map[paxos.NodeID]string{}}

	// A service would have fixed addresses, and one node in each process.
	listeners := []net.Listener{listen(), listen(), listen()}
	for i, l := range listeners {
		c.addresses[paxos.NodeID(i+1)] = l.Addr().String()
	}
	for i, l := range listeners {
		c.startNode(member.Options{Self: paxos.NodeID(i + 1), Members: c.addresses, Join: true}, l)
	}

	// Create the cluster once, and not at every start: nodes whose volumes are not mounted look like
	// new ones.
	client := &httpapi.Client{Cluster: "store", Endpoints: c.urls}
	_, err = client.Bootstrap(ctx)
	check(err)
	return c
}

// startNode starts a member and its HTTP server.
func (c *cluster) startNode(o member.Options, peers net.Listener) {
	o.Cluster = "store"
	o.InitialMembers = []paxos.NodeID{1, 2, 3}
	o.Dir = c.dir + "/" + o.Self.String()
	o.Machine = func() paxos.StateMachine { return kv.New() }
	o.Transport = transport.Options{Listener: peers}
	o.Log = slog.New(slog.DiscardHandler)
	m, err := member.Start(o)
	check(err)

	server, err := httpapi.Open(httpapi.Options{Address: "127.0.0.1:0", Machine: "kv", Log: o.Log}, m)
	check(err)
	c.members = append(c.members, m)
	c.servers = append(c.servers, server)
	c.urls = append(c.urls, "http://"+server.Addr().String())
}

func (c *cluster) close() {
	for i, server := range c.servers {
		check(server.Close(context.Background()))
		check(c.members[i].Close())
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
