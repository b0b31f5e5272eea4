// A program for release 8: a canceled call, the status and metrics of load, and the salvage of
// stores. The arguments are two free ports.
package main

import (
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

func options(self paxos.NodeID) member.Options {
	return member.Options{
		Cluster: "counter", Self: self, Dir: self.String(), Store: openCounter, Join: true,
		Members: map[paxos.NodeID]string{1: "127.0.0.1:" + os.Args[1], 2: "127.0.0.1:" + os.Args[2]},
	}
}

func main() {
	ctx := context.Background()
	first, second := must(member.Start(options(1))), must(member.Start(options(2)))
	fmt.Println("bootstrap:", first.Bootstrap(ctx))
	fmt.Println("invoke:", must(second.Invoke(ctx, "40")), must(first.Invoke(ctx, "2")))
	status := first.Status()
	fmt.Printf("queued: %v, canceled: %d, unreadable: %q\n", status.Queued, status.Canceled, status.Unreadable)
	fmt.Println("close:", second.Close())

	// Without a majority, a call lasts until its caller gives up.
	impatient, cancel := context.WithTimeout(ctx, 300*time.Millisecond)
	defer cancel()
	_, err := first.Invoke(impatient, "0")
	fmt.Println("the deadline has passed:", errors.Is(err, context.DeadlineExceeded))

	registry := prometheus.NewPedanticRegistry()
	registry.MustRegister(httpapi.NewCollector(first))
	for _, family := range must(registry.Gather()) {
		if name := family.GetName(); name == "multipaxos_queued_seconds" || name == "multipaxos_canceled_calls_total" {
			fmt.Println("metric:", name, family.GetType())
		}
	}
	fmt.Println("close:", first.Close())

	_, err = member.SalvageStores([]string{"N1", "N2"}, member.SalvageOptions{})
	fmt.Println("a salvage without a store is refused:", err != nil)
	var state, likely strings.Builder
	salvaged := must(member.SalvageStores([]string{"N1", "N2"},
		member.SalvageOptions{Store: openCounter, State: &state, Likely: &likely, TempDir: "."}))
	fmt.Println("salvaged:", state.String(), "from", len(salvaged.From), "directories, lost:", len(salvaged.Lost))
}
