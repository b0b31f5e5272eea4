package fence_test

import (
	"context"
	"fmt"
	"log"
	"log/slog"
	"os"

	"multipaxos/impl/fence"
	"multipaxos/impl/member"
	"multipaxos/impl/paxos"
)

// register is a state machine whose commands replace its value.
type register struct{ value string }

func newRegister() paxos.StateMachine { return new(register) }

func (r *register) Apply(input string) string     { r.value = input; return input }
func (r *register) Read(string) string            { return r.value }
func (r *register) Snapshot() string              { return r.value }
func (r *register) Restore(snapshot string) error { r.value = snapshot; return nil }

func check(err error) {
	if err != nil {
		log.Fatal(err)
	}
}

func Example() {
	dir, err := os.MkdirTemp("", "fence")
	check(err)
	defer os.RemoveAll(dir)
	m, err := member.Start(member.Options{
		Cluster: "example", Self: 1, Members: map[paxos.NodeID]string{1: "127.0.0.1:0"}, Dir: dir, Bootstrap: true,
		Machine: fence.Wrap(newRegister), Log: slog.New(slog.DiscardHandler),
	})
	check(err)
	defer m.Close()

	ctx, stop := context.WithCancel(context.Background())
	defer stop()
	err = fence.Lead(ctx, m, func(ctx context.Context, e *fence.Epoch) {
		for ctx.Err() == nil {
			owner, err := m.Read(ctx, "")
			if err == nil && owner != "" {
				fmt.Println("the job belongs to", owner)
				stop()
			} else if err == nil {
				// If another leader has assigned the job since the read, this write is not applied.
				_, err = e.Invoke(ctx, "worker-1")
			}
			if err != nil {
				log.Print(err)
			}
		}
	})
	fmt.Println(err)
	// Output:
	// the job belongs to worker-1
	// context canceled
}
