// A program for release 5: an explicit bootstrap, and a learner that is promoted. The arguments are
// two free ports.
package main

import (
	"context"
	"fmt"
	"log"
	"os"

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
		Cluster: "store", Self: 1, Members: map[paxos.NodeID]string{1: "127.0.0.1:" + os.Args[1]},
		Dir: "n1", Join: true, Machine: func() paxos.StateMachine { return kv.New() },
	}
	first := must(member.Start(options))
	fmt.Println("bootstrap:", first.Bootstrap(ctx))
	fmt.Println("put:", must(first.Invoke(ctx, kv.Put("color", "blue"))))

	// The first member does not know this address.
	learner := must(member.Start(member.Options{
		Cluster: "store", Self: 2,
		Members: map[paxos.NodeID]string{1: options.Members[1], 2: "127.0.0.1:" + os.Args[2]},
		Dir:     "n2", Join: true, Learner: true, InitialMembers: []paxos.NodeID{1}, Machine: options.Machine,
	}))
	fmt.Println("read at the learner:", must(learner.Read(ctx, kv.Get("color"))))
	fmt.Println("put at the learner:", must(learner.Invoke(ctx, kv.Put("color", "red"))))
	fmt.Println("promote:", learner.Promote(ctx))
	fmt.Println("read:", must(first.Read(ctx, kv.Get("color"))))
	fmt.Println("close:", first.Close(), learner.Close())
}
