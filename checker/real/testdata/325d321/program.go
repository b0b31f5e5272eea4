// A program for release 9: the headers for deadlines and load balancers, and a log that loses its
// end after a clean shutdown. The arguments are two free ports.
package main

import (
	"bytes"
	"context"
	"fmt"
	"log"
	"net/http"
	"os"
	"path/filepath"
	"strings"

	"multipaxos/impl/disk"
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

func main() {
	ctx := context.Background()
	options := member.Options{
		Cluster: "store", Self: 1, Dir: "N1", Bootstrap: true,
		Members: map[paxos.NodeID]string{1: "127.0.0.1:" + os.Args[1]},
		Machine: func() paxos.Machine { return kv.New() },
	}
	m := must(member.Start(options))
	server := must(httpapi.Open(httpapi.Options{Address: "127.0.0.1:" + os.Args[2], Machine: "kv"}, m))
	url := "http://" + server.Addr().String()
	client := &httpapi.Client{Endpoints: []string{url}}
	fmt.Println("execute:", must(client.Execute(ctx, "put color red")))

	for _, timeout := range []string{"60000", "2s"} {
		request := must(http.NewRequest("POST", url+"/read", strings.NewReader(`{"input": "get color"}`)))
		request.Header.Set("Multipaxos-Timeout-Ms", timeout)
		response := must(http.DefaultClient.Do(request))
		response.Body.Close()
		fmt.Printf("timeout %s: %d from %s\n", timeout, response.StatusCode, response.Header.Get("Multipaxos-Node"))
	}
	fmt.Println("close:", server.Close(ctx), m.Close())
	fmt.Println("marks of a clean shutdown:", len(must(filepath.Glob("N1/closed-*"))))

	segment := fmt.Sprint("N1/log-", must(disk.Inspect(disk.Dir("N1"))).Segment)
	records := bytes.TrimRight(must(os.ReadFile(segment)), "\x00")
	fmt.Println("truncate:", os.Truncate(segment, int64(len(records)-1)))
	fmt.Println("damage:", len(must(disk.Inspect(disk.Dir("N1"))).Damage))
	_, err := member.Start(options)
	fmt.Println("the start is refused:", err != nil)
}
