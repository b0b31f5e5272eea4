// A program for release 7: a store, its restart and its backup, priorities, and the collector of
// metrics. The arguments are two free ports.
package main

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"log"
	"os"
	"strconv"
	"strings"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"multipaxos/impl/batch"
	"multipaxos/impl/httpapi"
	"multipaxos/impl/member"
	"multipaxos/impl/paxos"
)

// A counter is a member.Store with one file, which holds the sum and the mark.
type counter struct {
	path, mark string
	sum        int
}

func openCounter(dir string) (member.Store, error) {
	c := &counter{path: dir + "/counter"}
	data, err := os.ReadFile(c.path)
	if errors.Is(err, os.ErrNotExist) {
		return c, nil
	}
	sum, mark, _ := strings.Cut(string(must(data, err)), "\n")
	c.sum, c.mark = must(strconv.Atoi(sum)), mark
	return c, nil
}

func (c *counter) Apply(input string) string {
	n, _ := strconv.Atoi(input)
	c.sum += n
	return strconv.Itoa(c.sum)
}

func (c *counter) Commit(mark string) error {
	c.mark = mark
	if err := os.WriteFile(c.path+".new", fmt.Appendf(nil, "%d\n%s", c.sum, mark), 0o600); err != nil {
		return err
	}
	return os.Rename(c.path+".new", c.path)
}

func (c *counter) Mark() (string, error) { return c.mark, nil }

func (c *counter) View() (batch.View, error) { return view(c.sum), nil }

func (c *counter) RestoreFrom(snapshot io.Reader) error {
	_, err := fmt.Fscan(snapshot, &c.sum)
	return err
}

func (c *counter) Close() error { return nil }

type view int

func (v view) WriteSnapshot(w io.Writer) error {
	_, err := fmt.Fprint(w, v)
	return err
}

func (view) Close() error { return nil }

func must[T any](value T, err error) T {
	if err != nil {
		log.Fatal(err)
	}
	return value
}

func options(self paxos.NodeID, priority int) member.Options {
	return member.Options{
		Cluster: "counter", Self: self, Dir: self.String(), Store: openCounter, Priority: priority, Join: true,
		Members: map[paxos.NodeID]string{1: "127.0.0.1:" + os.Args[1], 2: "127.0.0.1:" + os.Args[2]},
	}
}

func awaitLeading(m *member.Member) {
	for !m.Status().Leads {
		time.Sleep(10 * time.Millisecond)
	}
	fmt.Println("the leader's priority:", m.Status().Priority)
}

func main() {
	ctx := context.Background()
	_, err := member.Start(options(1, -1))
	fmt.Println("a negative priority is refused:", err != nil)

	first, second := must(member.Start(options(1, 0))), must(member.Start(options(2, 5)))
	fmt.Println("bootstrap:", first.Bootstrap(ctx))
	fmt.Println("invoke:", must(first.Invoke(ctx, "40")))
	awaitLeading(second)
	fmt.Println("close:", second.Close(), first.Close())

	first, second = must(member.Start(options(1, 7))), must(member.Start(options(2, 5)))
	fmt.Println("after a restart:", must(second.Invoke(ctx, "2")))
	awaitLeading(first)

	registry := prometheus.NewPedanticRegistry()
	registry.MustRegister(httpapi.NewCollector(first))
	for _, family := range must(registry.Gather()) {
		if name := family.GetName(); name == "multipaxos_ready" || name == "multipaxos_stalled_seconds" {
			fmt.Println("metric:", name, family.GetType())
		}
	}

	var backup bytes.Buffer
	fmt.Println("backup:", first.Backup(ctx, &backup))
	fmt.Println("close:", second.Close(), first.Close())

	restored := must(member.Start(member.Options{
		Cluster: "counter", Self: 1, Members: map[paxos.NodeID]string{1: "127.0.0.1:0"},
		Dir: "restored", Store: openCounter, Bootstrap: true, RestoreFrom: &backup,
	}))
	fmt.Println("restored:", must(restored.Invoke(ctx, "0")), restored.Close())
}
