// A program for release 6: a state machine with views, a removed node, a backup without a quorum,
// its restore, and the simulator with its hooks. The arguments are two free ports.
package main

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"log"
	"log/slog"
	"os"
	"strconv"
	"sync/atomic"
	"time"

	"multipaxos/impl/batch"
	"multipaxos/impl/disk"
	"multipaxos/impl/fullsim"
	"multipaxos/impl/httpapi"
	"multipaxos/impl/member"
	"multipaxos/impl/paxos"
	"multipaxos/impl/sim"
	"multipaxos/impl/transport"
	"multipaxos/impl/workload"
)

var openedViews, closedViews atomic.Int64

// A counter is a batch.Viewer and a paxos.Reader.
type counter struct{ sum int }

func newCounter() paxos.Machine { return new(counter) }

func (c *counter) Apply(input string) string {
	n, _ := strconv.Atoi(input)
	c.sum += n
	return c.Snapshot()
}

func (c *counter) Read(string) string { return c.Snapshot() }

func (c *counter) Snapshot() string { return strconv.Itoa(c.sum) }

func (c *counter) Restore(snapshot string) (err error) {
	c.sum, err = strconv.Atoi(snapshot)
	return err
}

func (c *counter) RestoreFrom(snapshot io.Reader) error {
	text, err := io.ReadAll(snapshot)
	if err != nil {
		return err
	}
	return c.Restore(string(text))
}

func (c *counter) View() (batch.View, error) {
	openedViews.Add(1)
	return view(c.Snapshot()), nil
}

type view string

func (v view) WriteSnapshot(w io.Writer) error {
	_, err := io.WriteString(w, string(v))
	return err
}

func (v view) Close() error {
	closedViews.Add(1)
	return nil
}

func must[T any](value T, err error) T {
	if err != nil {
		log.Fatal(err)
	}
	return value
}

func main() {
	ctx := context.Background()
	rejectRemovedNode(ctx)
	restore(ctx, backUpWithoutQuorum(ctx))
	fmt.Println("views are used and closed:", openedViews.Load() > 0, openedViews.Load() == closedViews.Load())
	simulate()
	driveCore()
}

// options describes a node of a cluster whose only initial member is N1.
func options(cluster string, self paxos.NodeID) member.Options {
	return member.Options{
		Cluster: cluster, Self: self, Dir: cluster + "-" + self.String(), Machine: newCounter,
		Members:        map[paxos.NodeID]string{1: "127.0.0.1:" + os.Args[1], 2: "127.0.0.1:" + os.Args[2]},
		InitialMembers: []paxos.NodeID{1}, Join: true, Transport: transport.Options{FixedAddresses: true},
	}
}

func awaitStatus(m *member.Member, reached func(member.Status) bool) member.Status {
	for {
		if s := m.Status(); reached(s) {
			return s
		}
		time.Sleep(10 * time.Millisecond)
	}
}

func rejectRemovedNode(ctx context.Context) {
	o := options("removed", 1)
	o.Removed = []paxos.NodeID{2}
	canceled, cancel := context.WithCancel(ctx)
	cancel()
	_, err := member.StartContext(canceled, o)
	fmt.Println("canceled start:", errors.Is(err, context.Canceled))

	first := must(member.StartContext(ctx, o))
	fmt.Println("bootstrap:", first.Bootstrap(ctx, 2))
	second := must(member.StartContext(ctx, options("removed", 2)))
	s := awaitStatus(second, func(s member.Status) bool { return s.Removed || s.Joined })
	fmt.Println("removed, joined:", s.Removed, s.Joined)
	fmt.Println("close:", second.Close(), first.Close())
}

func backUpWithoutQuorum(ctx context.Context) io.Reader {
	first := must(member.Start(options("counter", 1)))
	fmt.Println("bootstrap:", first.Bootstrap(ctx, 2))
	second := must(member.Start(options("counter", 2)))
	awaitStatus(second, func(s member.Status) bool { return s.Votes })
	fmt.Println("invoke:", must(first.Invoke(ctx, "40")))

	server := must(httpapi.Open(httpapi.Options{Address: "127.0.0.1:0", Log: slog.Default()}, first))
	client := httpapi.Client{Endpoints: []string{"http://" + server.Addr().String()}}
	fmt.Println("HTTP:", must(client.Execute(ctx, "2")), must(client.Read(ctx, "sum")))

	awaitStatus(first, func(s member.Status) bool { return len(s.Members) == 2 && s.Tolerance.Failures == 0 })
	fmt.Println("close:", second.Close())
	s := awaitStatus(first, func(s member.Status) bool { return s.Tolerance.Failures < 0 })
	fmt.Println("failures tolerated:", s.Tolerance.Failures, "without", s.Tolerance.Uncounted[0].Node)

	var backup bytes.Buffer
	write, size, err := first.StreamLocalBackup(ctx)
	if err != nil {
		log.Fatal(err)
	}
	err = write(&backup)
	fmt.Println("local backup:", err, size == int64(backup.Len()))
	fmt.Println("its header says so:", bytes.Contains(backup.Bytes(), []byte(`"local":true`)))
	download := must(client.OpenLocalBackup(ctx))
	fmt.Println("the same over HTTP:", bytes.Equal(must(io.ReadAll(download)), backup.Bytes()), download.Close())

	server.Close(ctx)
	fmt.Println("close:", first.Close())
	return &backup
}

func restore(ctx context.Context, backup io.Reader) {
	m := must(member.Start(member.Options{
		Cluster: "counter", Self: 1, Members: map[paxos.NodeID]string{1: "127.0.0.1:0"},
		Dir: "restored", Machine: newCounter, Bootstrap: true, RestoreFrom: backup,
	}))
	fmt.Println("restored:", must(m.Invoke(ctx, "0")), "in generation", m.Status().Generation)

	leading, stop := context.WithCancel(ctx)
	defer stop()
	err := m.WhileLeading(leading, func(_ context.Context, token paxos.Ballot) {
		fmt.Println("generation of the fencing token:", token.N>>40)
		stop()
	})
	fmt.Println("close:", errors.Is(err, context.Canceled), m.Close())
}

func simulate() {
	o := must(fullsim.Parse(fullsim.Random(0).String()))
	_, err := fullsim.Run(o)
	fmt.Println("simulated run:", o.Traceable(), err)

	next := func(c sim.Chooser, _ int) string { return strconv.Itoa(c.Choose(10)) }
	fmt.Println("simulated counter:", fullsim.Check(workload.Workload{NewMachine: newCounter, Next: next}, 1))
}

type noNetwork struct{}

func (noNetwork) Send(paxos.NodeID, []byte, bool) bool { return false }

func (noNetwork) Close() error { return nil }

// driveCore runs a cluster of one node on a virtual clock.
func driveCore() {
	now := time.Unix(1e9, 0)
	var inputs []member.Input
	answered := false
	core := must(member.Open(member.Options{
		Cluster: "counter", Self: 1, Members: map[paxos.NodeID]string{1: "127.0.0.1:0"},
		Dir: "core", Machine: newCounter, Bootstrap: true,
	}, member.World{
		Files: disk.Dir("core"), Disk: 7, Network: noNetwork{},
		Clock:  func() time.Time { return now },
		Beside: func(task func() member.Input) { inputs = append(inputs, task()) },
		Answer: func(_ *member.Call, output string, err error) {
			fmt.Println("core:", output, err)
			answered = true
		},
	}))
	core.Start(now)

	submit := func(_ *member.Call, input member.Input) {
		inputs = append(inputs, input)
		for answered = false; !answered; now = now.Add(time.Millisecond) {
			turn := inputs
			inputs = nil
			if err := core.Turn(now, turn); err != nil {
				log.Fatal(err)
			}
		}
	}
	submit(member.NewCall(batch.Command{Input: "5"}, true))
	submit(member.NewQuery("sum", 0))
	fmt.Println("core's disk:", core.Report().Disk, "leads:", core.Report().Leads)
	core.End(member.ErrClosed, inputs)
}
