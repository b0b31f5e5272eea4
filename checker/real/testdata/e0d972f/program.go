// A program for release 13: the leader makes a fenced write, and another node joins and is removed
// by its name. The arguments are two free ports.
package main

import (
	"context"
	"errors"
	"fmt"
	"log"
	"net/http"
	"net/http/httptest"
	"os"
	"time"

	"multipaxos/impl/fence"
	"multipaxos/impl/kv"
	"multipaxos/impl/member"
	"multipaxos/impl/named"
	"multipaxos/impl/paxos"
)

func must[T any](value T, err error) T {
	if err != nil {
		log.Fatal(err)
	}
	return value
}

func start(ctx context.Context, name, port, joinURL string) *named.Node {
	options := member.Options{
		Cluster: "store", Dir: name, Bootstrap: joinURL == "",
		Machine: fence.Wrap(func() paxos.StateMachine { return kv.New() }),
	}
	return must(named.Start(ctx, options, named.Config{Name: name, Address: "127.0.0.1:" + port, JoinURL: joinURL}))
}

func main() {
	ctx, cancel := context.WithTimeout(context.Background(), time.Minute)
	defer cancel()
	ash := start(ctx, "ash", os.Args[1], "")

	leading, stopLeading := context.WithCancel(ctx)
	_ = fence.Lead(leading, ash.Member, func(ctx context.Context, epoch *fence.Epoch) {
		if _, err := epoch.Invoke(ctx, "put color red"); err == nil {
			stopLeading()
		}
	})

	server := httptest.NewServer(http.HandlerFunc(ash.ServeJoin))
	defer server.Close()
	birch := start(ctx, "birch", os.Args[2], server.URL)
	defer birch.Close()
	fmt.Println("vote:", birch.AwaitVote(ctx))
	fmt.Println(must(birch.Names(ctx)))
	fmt.Println(must(birch.Read(ctx, "get color")))

	_, err := ash.RemoveName(ctx, "birch")
	for errors.Is(err, member.ErrFewVotes) {
		_, err = ash.RemoveName(ctx, "birch")
	}
	fmt.Println("remove:", err)
	fmt.Println("close:", ash.Close())
}
