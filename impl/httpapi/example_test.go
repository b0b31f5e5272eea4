package httpapi_test

import (
	"context"
	"fmt"
	"log"
	"log/slog"
	"os"

	"multipaxos/impl/httpapi"
	"multipaxos/impl/kv"
	"multipaxos/impl/member"
	"multipaxos/impl/paxos"
)

// This example serves a key-value store on one member, and calls it over HTTP.
func Example() {
	dir, err := os.MkdirTemp("", "example")
	if err != nil {
		log.Fatal(err)
	}
	defer os.RemoveAll(dir)
	quiet := slog.New(slog.DiscardHandler)
	m, err := member.Start(member.Options{
		Cluster: "store", Self: 1, Members: map[paxos.Address]string{1: "127.0.0.1:0"}, Dir: dir, Found: true,
		Machine: func() paxos.Machine { return kv.New() }, Log: quiet,
	})
	if err != nil {
		log.Fatal(err)
	}
	defer m.Close()

	ctx := context.Background()
	server, err := httpapi.Open(httpapi.Options{Address: "127.0.0.1:0", Machine: "kv", Log: quiet}, m)
	if err != nil {
		log.Fatal(err)
	}
	defer server.Close(ctx)

	client := httpapi.Client{Endpoints: []string{"http://" + server.Addr().String()}}
	fmt.Println(client.Execute(ctx, "put x 1"))
	fmt.Println(client.Read(ctx, "get x"))
	// Output:
	// ok 1 <nil>
	// ok 1 <nil>
}
