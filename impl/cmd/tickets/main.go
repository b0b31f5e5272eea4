// Command tickets hands out ticket numbers, each at most once. It is a complete service with fenced
// writes and nodes that join by name, to be copied and changed. Each process runs one node.
// docs/library/fence-and-names.md shows how to run it.
package main

import (
	"context"
	"errors"
	"flag"
	"fmt"
	"log"
	"net/http"
	"os"
	"os/signal"
	"strconv"
	"sync"
	"sync/atomic"
	"syscall"
	"time"

	"multipaxos/impl/fence"
	"multipaxos/impl/member"
	"multipaxos/impl/named"
	"multipaxos/impl/paxos"
)

// register is the state machine. Each command replaces its value.
type register struct{ value string }

func (r *register) Apply(input string) string     { r.value = input; return input }
func (r *register) Read(query string) string      { return r.value }
func (r *register) Snapshot() string              { return r.value }
func (r *register) Restore(snapshot string) error { r.value = snapshot; return nil }

type service struct {
	node     *named.Node
	epoch    atomic.Pointer[fence.Epoch] // nil until this node has led
	deciding sync.Mutex                  // The fence keeps out other leaders, but not other goroutines.
}

func (s *service) nextTicket(ctx context.Context) (string, error) {
	s.deciding.Lock()
	defer s.deciding.Unlock()
	ctx, cancel := context.WithTimeout(ctx, 5*time.Second)
	defer cancel()

	e := s.epoch.Load() // Fetch the epoch first, and then read the state.
	if e == nil {
		return "", fence.ErrEpochEnded
	}
	value, err := s.node.Read(ctx, "")
	if err != nil {
		return "", err
	}
	last, _ := strconv.Atoi(value)
	return e.Invoke(ctx, strconv.Itoa(last+1))
}

func main() {
	var c named.Config
	flag.StringVar(&c.Name, "name", "", "this node's name")
	flag.StringVar(&c.Address, "peer", "", "host:port for the other nodes")
	flag.StringVar(&c.JoinURL, "join", "", "a member's /join, for the first start")
	listen := flag.String("http", "127.0.0.1:8001", "host:port for clients")
	create := flag.Bool("init", false, "create the cluster, and exit")
	flag.Parse()
	ctx, stop := signal.NotifyContext(context.Background(), os.Interrupt, syscall.SIGTERM)
	defer stop()

	node, err := named.Start(ctx, member.Options{
		Cluster:   "tickets",
		Dir:       "data/" + c.Name,
		Bootstrap: *create,
		Machine:   fence.Wrap(func() paxos.StateMachine { return &register{"0"} }),
	}, c)
	if err != nil {
		log.Fatal(err)
	}
	if *create {
		// A flag that exits cannot stay in the service's command line. There it would create a second
		// cluster once the node has lost its directory.
		if err := errors.Join(node.AwaitVote(ctx), node.Close()); err != nil {
			log.Fatal(err)
		}
		return
	}
	s := &service{node: node}

	http.HandleFunc("POST /join", node.ServeJoin)
	http.HandleFunc("GET /joined", func(w http.ResponseWriter, r *http.Request) {
		respond(w, c.Name+" has joined", node.AwaitVote(r.Context()))
	})
	http.HandleFunc("POST /ticket", func(w http.ResponseWriter, r *http.Request) {
		ticket, err := s.nextTicket(r.Context())
		respond(w, "ticket "+ticket, err)
	})
	go func() { log.Fatal(http.ListenAndServe(*listen, nil)) }()

	// Every node calls Lead, which returns after a signal, or when the member has stopped.
	err = fence.Lead(ctx, node.Member, func(_ context.Context, e *fence.Epoch) { s.epoch.Store(e) })
	if ctx.Err() != nil {
		err = nil
	}
	if err := errors.Join(err, node.Close()); err != nil { // Close saves the state of a damaged directory.
		log.Fatal(err)
	}
}

func respond(w http.ResponseWriter, text string, err error) {
	if err != nil {
		http.Error(w, err.Error(), http.StatusServiceUnavailable)
		return
	}
	fmt.Fprintln(w, text)
}
