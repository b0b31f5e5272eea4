// A program for release 14: the HTTP handler refuses a reserved prefix, and the embedded
// specification is read without a checkout. The first argument is a free port.
package main

import (
	"fmt"
	"io"
	"log"
	"log/slog"
	"net/http/httptest"
	"os"
	"strings"

	"multipaxos/checker/tlc"
	"multipaxos/impl/httpapi"
	"multipaxos/impl/kv"
	"multipaxos/impl/member"
	"multipaxos/impl/paxos"
	"multipaxos/spec"
)

func must[T any](value T, err error) T {
	if err != nil {
		log.Fatal(err)
	}
	return value
}

func main() {
	m := must(member.Start(member.Options{
		Cluster: "store", Self: 1, Dir: "N1", Bootstrap: true,
		Members: map[paxos.NodeID]string{1: "127.0.0.1:" + os.Args[1]},
		Machine: func() paxos.Machine { return kv.New() },
	}))
	server := httptest.NewServer(httpapi.Handler(m, slog.New(slog.DiscardHandler)))
	for _, input := range []string{"put color red", `\u0000recipe:fence begin`} {
		body := strings.NewReader(`{"input": "` + input + `"}`)
		response := must(server.Client().Post(server.URL+"/execute", "application/json", body))
		text := string(must(io.ReadAll(response.Body)))
		fmt.Println(response.Status, strings.Contains(text, "ok red"), response.Body.Close())
	}
	server.Close()
	fmt.Println("close:", m.Close())

	tokens := tlc.Tokens(string(must(spec.Files.ReadFile("Paxos.tla"))))
	fmt.Println(tokens[0].Text, tokens[1].Text)
	for _, text := range []string{"Safe(n) == (* a (* nested *) comment *) TRUE", "  Inner == 1", "Safe /\\ Live"} {
		tokens := tlc.Tokens(text)
		fmt.Println(len(tokens), tlc.Defines(tokens))
	}
}
