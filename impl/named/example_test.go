package named_test

import (
	"context"
	"fmt"
	"log"
	"log/slog"
	"net"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"

	"multipaxos/impl/member"
	"multipaxos/impl/named"
	"multipaxos/impl/paxos"
	"multipaxos/impl/transport"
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
	ctx := context.Background()
	dir, err := os.MkdirTemp("", "named")
	check(err)
	defer os.RemoveAll(dir)

	start := func(name string, create bool, joinURL string) *named.Node {
		listener, err := net.Listen("tcp", "127.0.0.1:0") // A real node has a fixed port.
		check(err)
		n, err := named.Start(ctx, member.Options{
			Cluster: "example", Dir: filepath.Join(dir, name), Machine: newRegister, Bootstrap: create,
			Transport: transport.Options{Listener: listener}, Log: slog.New(slog.DiscardHandler),
		}, named.Config{Name: name, Address: listener.Addr().String(), JoinURL: joinURL})
		check(err)
		check(n.AwaitVote(ctx))
		return n
	}

	ash := start("ash", true, "")
	defer ash.Close()
	server := httptest.NewServer(http.HandlerFunc(ash.ServeJoin))
	defer server.Close()

	birch := start("birch", false, server.URL)
	defer birch.Close()
	fmt.Println(birch.Names(ctx))
	// Output: map[N1:ash N2:birch] <nil>
}
