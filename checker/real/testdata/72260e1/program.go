// A program for release 12: the HTTP handler on a server of its own, a download of the state, and
// the removal of a member from an idle cluster. The arguments are two free ports.
package main

import (
	"context"
	"errors"
	"fmt"
	"io"
	"log"
	"log/slog"
	"net/http/httptest"
	"os"
	"strings"
	"time"

	"multipaxos/impl/httpapi"
	"multipaxos/impl/kv"
	"multipaxos/impl/member"
	"multipaxos/impl/paxos"
)

func must[T any](value T, err error) T {
	if err != nil {
		log.Fatal(err)
	}
	return value
}

func start(self paxos.NodeID) *member.Member {
	return must(member.Start(member.Options{
		Cluster: "store", Self: self, Dir: self.String(), Bootstrap: self == 1, Join: self != 1,
		Members: map[paxos.NodeID]string{1: "127.0.0.1:" + os.Args[1], 2: "127.0.0.1:" + os.Args[2]},
		Machine: func() paxos.Machine { return kv.New() },
	}))
}

func main() {
	ctx, cancel := context.WithTimeout(context.Background(), time.Minute)
	defer cancel()
	first, second := start(1), start(2)
	defer second.Close()
	fmt.Println(must(second.Invoke(ctx, "put color red")))

	server := httptest.NewUnstartedServer(httpapi.Handler(first, slog.New(slog.DiscardHandler)))
	server.EnableHTTP2 = true
	server.StartTLS()
	response := must(server.Client().Get(server.URL + "/snapshot"))
	state := string(must(io.ReadAll(response.Body)))
	fmt.Println("snapshot:", response.Proto, response.Status, strings.Contains(state, "color"), response.Body.Close())
	server.Close()

	fmt.Println("remove:", first.Remove(ctx, 2))
	fmt.Println("no member:", errors.Is(first.Remove(ctx, 3), member.ErrNoMember))
	fmt.Println(must(first.Invoke(ctx, "get color")))
	fmt.Println("close:", first.Close())
}
