package member_test

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"log/slog"
	"strconv"
	"time"

	"multipaxos/impl/batch"
	"multipaxos/impl/member"
	"multipaxos/impl/paxos"
	"multipaxos/impl/transport"
)

// A client that gets no response cannot know whether its command was applied. In a session, it can
// repeat the command at any member, and the cluster still applies it once.
func ExampleMember_Execute() {
	ctx, cancel := context.WithTimeout(context.Background(), time.Minute)
	defer cancel()
	c := startCluster(ctx) // See the example of the package.
	defer c.close()

	output, err := c.members[1].Execute(ctx, batch.Command{}) // An empty command opens a session.
	check(err)
	session, err := strconv.ParseUint(output, 10, 64)
	check(err)

	command := batch.Command{Session: session, Seq: 1, Low: 1, Input: "5"}
	fmt.Println(c.members[1].Execute(ctx, command))

	// Suppose that the response was lost, or that the error wrapped member.ErrUnknown.
	fmt.Println(c.members[2].Execute(ctx, command))

	// The next command has the next number. Low tells the cluster to forget the earlier responses.
	fmt.Println(c.members[2].Execute(ctx, batch.Command{Session: session, Seq: 2, Low: 2, Input: "5"}))
	// Output:
	// 5 <nil>
	// 5 <nil>
	// 10 <nil>
}

// A member may lag behind the others, so its own copy of the state can be out of date. Read waits
// until that copy has every acknowledged command.
func ExampleMember_Read() {
	ctx, cancel := context.WithTimeout(context.Background(), time.Minute)
	defer cancel()
	c := startCluster(ctx) // See the example of the package.
	defer c.close()

	_, err := c.members[1].Invoke(ctx, "42")
	check(err)
	fmt.Println(c.members[3].Read(ctx, "sum"))
	// Output: 42 <nil>
}

// This example replaces N3 by a new node. There is no call that adds a member: the new node asks.
func ExampleMember_Remove() {
	ctx, cancel := context.WithTimeout(context.Background(), time.Minute)
	defer cancel()
	c := startCluster(ctx) // See the example of the package.
	defer c.close()
	_, err := c.members[1].Invoke(ctx, "42")
	check(err)

	listener := listen()
	c.members[4], err = member.Start(member.Options{
		Cluster: "counter",
		Self:    4,
		// One member's address is enough, and the members need no new configuration.
		Members: map[paxos.NodeID]string{1: c.addresses[1], 4: listener.Addr().String()},
		// The initial members are part of the cluster's identity, so they never change.
		InitialMembers: []paxos.NodeID{1, 2, 3},
		Dir:            c.dir + "/N4",
		Machine:        func() paxos.StateMachine { return new(counter) },
		Join:           true,
		Transport:      transport.Options{Listener: listener},
		Log:            slog.New(slog.DiscardHandler),
	})
	check(err)

	// Make one change at a time. N4 gets its vote once it has caught up.
	for _, m := range c.members {
		for !m.Status().Votes {
			check(m.Err())
			time.Sleep(10 * time.Millisecond)
		}
	}

	// Remove does nothing unless a majority of the remaining members responds.
	err = c.members[4].Remove(ctx, 3)
	for errors.Is(err, member.ErrFewVotes) {
		time.Sleep(10 * time.Millisecond)
		err = c.members[4].Remove(ctx, 3)
	}
	check(err)
	check(c.members[3].Close())
	delete(c.members, 3)

	fmt.Println(c.members[4].Read(ctx, "sum"))
	fmt.Println(c.members[4].Status().Members)
	// Output:
	// 42 <nil>
	// [N1 N2 N4]
}

// A backup has every acknowledged command. It becomes the initial state of a new cluster.
func ExampleMember_Backup() {
	ctx, cancel := context.WithTimeout(context.Background(), time.Minute)
	defer cancel()
	c := startCluster(ctx) // See the example of the package.
	defer c.close()
	_, err := c.members[1].Invoke(ctx, "42")
	check(err)

	var backup bytes.Buffer // or a file
	check(c.members[2].Backup(ctx, &backup))

	// One member creates the new cluster, with Bootstrap and the backup. Any others start with Join,
	// and so does this one from its next start on.
	restored, err := member.Start(member.Options{
		Cluster:     "restored",
		Self:        1,
		Members:     map[paxos.NodeID]string{1: "127.0.0.1:0"},
		Dir:         c.dir + "/restored",
		Machine:     func() paxos.StateMachine { return new(counter) },
		Bootstrap:   true,
		RestoreFrom: &backup,
		Log:         slog.New(slog.DiscardHandler),
	})
	check(err)
	defer restored.Close()

	fmt.Println(restored.Read(ctx, "sum"))
	// Output: 42 <nil>
}
