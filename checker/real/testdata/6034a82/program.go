// A program for release 10: a single node that restarts, a call with a deadline, and a copy of a
// data directory that lacks its empty files. The first argument is a free port.
package main

import (
	"context"
	"fmt"
	"log"
	"os"
	"path/filepath"
	"time"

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
	ctx, cancel := context.WithTimeout(context.Background(), time.Minute)
	defer cancel()
	options := member.Options{
		Cluster: "store", Self: 1, Dir: "N1", Bootstrap: true,
		Members: map[paxos.NodeID]string{1: "127.0.0.1:" + os.Args[1]},
		Machine: func() paxos.Machine { return kv.New() },
	}
	for _, input := range []string{"put color red", "cas color red blue", "get color"} {
		m := must(member.Start(options))
		fmt.Printf("%s: %s\n", input, must(m.Invoke(ctx, input)))
		fmt.Println("close:", m.Close())
		options.Bootstrap = false
	}

	fmt.Println("copy:", os.CopyFS("copy", os.DirFS("N1")))
	for _, path := range must(filepath.Glob("copy/*")) {
		if must(os.Stat(path)).Size() == 0 {
			must(path, os.Remove(path))
		}
	}
	options.Dir = "copy"
	_, err := member.Start(options)
	fmt.Println("the copy is refused:", err != nil)
}
