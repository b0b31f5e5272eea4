package httpapi_test

import (
	"context"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"net/http"
	"os"
	"sync"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"multipaxos/impl/httpapi"
	"multipaxos/impl/kv"
	"multipaxos/impl/member"
	"multipaxos/impl/paxos"
)

// Goroutines share one client.
func ExampleClient() {
	ctx, cancel := context.WithTimeout(context.Background(), time.Minute)
	defer cancel()
	c := startCluster(ctx) // See the example of the package.
	defer c.close()

	client := &httpapi.Client{Cluster: "store", Endpoints: c.urls}
	var writers sync.WaitGroup
	for i := range 8 {
		writers.Go(func() {
			_, err := client.Execute(ctx, fmt.Sprintf("put key%d %d", i, i))
			check(err)
		})
	}
	writers.Wait()
	fmt.Println(client.Read(ctx, "get key7"))
	// Output: ok 7 <nil>
}

// lossyNetwork loses the first response to a command.
type lossyNetwork struct{ hasLost bool }

func (n *lossyNetwork) RoundTrip(r *http.Request) (*http.Response, error) {
	response, err := http.DefaultTransport.RoundTrip(r)
	if err != nil || r.URL.Path != "/execute" || n.hasLost {
		return response, err
	}
	n.hasLost = true
	fmt.Println("a response is lost")
	response.Body.Close()
	return nil, io.ErrUnexpectedEOF
}

// The client repeats a command at the next node if it gets no response. The cluster applies the
// command once: a second compare-and-swap would have failed.
func ExampleClient_Execute() {
	ctx, cancel := context.WithTimeout(context.Background(), time.Minute)
	defer cancel()
	c := startCluster(ctx) // See the example of the package.
	defer c.close()
	_, err := c.members[0].Invoke(ctx, "put x 1")
	check(err)

	client := &httpapi.Client{Cluster: "store", Endpoints: c.urls, HTTP: &http.Client{Transport: new(lossyNetwork)}}
	output, err := client.Execute(ctx, "cas x 1 2")
	switch {
	case errors.Is(err, member.ErrUnknown):
		fmt.Println("it may have been applied:", err) // Calling Execute again could apply it twice.
	case err != nil:
		fmt.Println("it had no effect:", err)
	default:
		fmt.Println(output)
	}
	// Output:
	// a response is lost
	// ok 2
}

// A read sees every acknowledged command, whichever node serves it.
func ExampleClient_Read() {
	ctx, cancel := context.WithTimeout(context.Background(), time.Minute)
	defer cancel()
	c := startCluster(ctx) // See the example of the package.
	defer c.close()

	writer := &httpapi.Client{Cluster: "store", Endpoints: c.urls[:1]}
	_, err := writer.Execute(ctx, "put x 1")
	check(err)

	reader := &httpapi.Client{Cluster: "store", Endpoints: c.urls[2:]}
	fmt.Println(reader.Read(ctx, "get x"))
	// Output: ok 1 <nil>
}

// This example replaces N3 by a new node, which catches up as a learner before it gets a vote.
func ExampleClient_Promote() {
	ctx, cancel := context.WithTimeout(context.Background(), time.Minute)
	defer cancel()
	c := startCluster(ctx) // See the example of the package.
	defer c.close()

	peers := listen()
	addresses := map[paxos.NodeID]string{1: c.addresses[1], 4: peers.Addr().String()}
	c.startNode(member.Options{Self: 4, Members: addresses, Learner: true}, peers)
	client := &httpapi.Client{Cluster: "store", Endpoints: c.urls} // Only N4 can serve its own promotion.
	fmt.Println("promoted N4:", client.Promote(ctx, 4))

	// A removal is refused unless a majority of the remaining members responds and votes.
	err := client.Remove(ctx, 3)
	for isConflict(err) {
		time.Sleep(10 * time.Millisecond)
		err = client.Remove(ctx, 3)
	}
	fmt.Println("removed N3:", err)
	// Output:
	// promoted N4: <nil>
	// removed N3: <nil>
}

func isConflict(err error) bool {
	refusal, ok := errors.AsType[*httpapi.Refusal](err)
	return ok && refusal.Code == http.StatusConflict
}

// This example saves a backup in a file, and makes it the initial state of a new cluster.
func ExampleClient_OpenBackup() {
	ctx, cancel := context.WithTimeout(context.Background(), time.Minute)
	defer cancel()
	c := startCluster(ctx) // See the example of the package.
	defer c.close()
	client := &httpapi.Client{Cluster: "store", Endpoints: c.urls}
	_, err := client.Execute(ctx, "put x 1")
	check(err)

	download, err := client.OpenBackup(ctx)
	check(err)
	defer download.Close()
	file, err := os.Create(c.dir + "/store.backup")
	check(err)
	defer file.Close()
	_, err = io.Copy(file, download) // It fails if the download is incomplete.
	check(err)
	check(file.Sync())

	_, err = file.Seek(0, io.SeekStart)
	check(err)
	restored, err := member.Start(member.Options{
		Cluster:     "restored",
		Self:        1,
		Members:     map[paxos.NodeID]string{1: "127.0.0.1:0"},
		Dir:         c.dir + "/restored",
		Machine:     func() paxos.StateMachine { return kv.New() },
		Bootstrap:   true, // only at this start, and only at this member
		RestoreFrom: file,
		Log:         slog.New(slog.DiscardHandler),
	})
	check(err)
	defer restored.Close()
	fmt.Println(restored.Read(ctx, "get x"))
	// Output: ok 1 <nil>
}

// One registry can hold the metrics of several members.
func ExampleNewCollector() {
	c := startCluster(context.Background()) // See the example of the package.
	defer c.close()

	registry := prometheus.NewRegistry() // or the application's own
	for _, m := range c.members {
		registry.MustRegister(httpapi.NewCollector(m))
	}

	families, err := registry.Gather()
	check(err)
	for _, family := range families {
		if family.GetName() != "multipaxos_quarantined" {
			continue
		}
		for _, metric := range family.GetMetric() {
			cluster, node := metric.GetLabel()[0], metric.GetLabel()[1]
			fmt.Println(cluster.GetValue(), node.GetValue(), metric.GetGauge().GetValue())
		}
	}
	// Output:
	// store N1 0
	// store N2 0
	// store N3 0
}
