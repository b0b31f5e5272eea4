// A program for release 4: a state machine of its own, a session, HTTP, a restart, a backup and the
// simulator.
package main

import (
	"context"
	"errors"
	"fmt"
	"log"
	"log/slog"
	"strconv"
	"strings"

	"multipaxos/impl/batch"
	"multipaxos/impl/door"
	"multipaxos/impl/member"
	"multipaxos/impl/paxos"
	"multipaxos/impl/sim"
	"multipaxos/impl/whole"
	"multipaxos/impl/workload"
)

type counter struct{ sum int }

func newCounter() paxos.Machine { return new(counter) }

func (c *counter) Apply(input string) string {
	n, _ := strconv.Atoi(input)
	c.sum += n
	return c.Snapshot()
}

func (c *counter) Snapshot() string { return strconv.Itoa(c.sum) }

func (c *counter) Restore(snapshot string) (err error) {
	c.sum, err = strconv.Atoi(snapshot)
	return err
}

func must[T any](value T, err error) T {
	if err != nil {
		log.Fatal(err)
	}
	return value
}

func start(dir, backup string) *member.Member {
	return must(member.Start(member.Options{
		Cluster: "counter", Self: 1, Members: map[paxos.Address]string{1: "127.0.0.1:0"},
		Dir: dir, Found: true, Restore: backup, Machine: newCounter,
	}))
}

func main() {
	ctx := context.Background()
	m := start("n1", "")
	fmt.Println("invoke:", must(m.Invoke(ctx, "40")))
	session := must(strconv.ParseUint(must(m.Execute(ctx, batch.Command{})), 10, 64))
	command := batch.Command{Session: session, Seq: 1, Low: 1, Input: "2"}
	fmt.Println("execute:", must(m.Execute(ctx, command)))

	server := must(door.Open(door.Options{Address: "127.0.0.1:0", Log: slog.Default()}, m))
	client := door.Client{Doors: []string{"http://" + server.Addr().String()}}
	fmt.Println("HTTP:", must(client.Execute(ctx, "100")))
	server.Close(ctx)
	fmt.Println("close:", m.Close())
	_, err := m.Invoke(ctx, "1")
	fmt.Println("closed:", errors.Is(err, member.ErrClosed))

	m = start("n1", "")
	fmt.Println("retry after a restart:", must(m.Execute(ctx, command)))
	command.Input = "3"
	_, err = m.Execute(ctx, command)
	fmt.Println("key reused:", errors.Is(err, member.ErrKeyReused))
	_, err = m.Read(ctx, "")
	fmt.Println("no reader:", errors.Is(err, member.ErrNoReader))
	fmt.Println("last member:", errors.Is(m.Remove(ctx, 1), member.ErrLastMember))
	var backup strings.Builder
	fmt.Println("backup:", m.Backup(ctx, &backup), m.Close())

	m = start("restored", backup.String())
	fmt.Println("restored:", must(m.Invoke(ctx, "0")), m.Close())

	next := func(c sim.Chooser, _ int) string { return strconv.Itoa(c.Choose(10)) }
	fmt.Println("simulator:", whole.Check(workload.Workload{NewMachine: newCounter, Next: next}, 2))
}
