// Command bank is a replicated bank whose accounts live in SQLite. docs/library/store.md explains
// it. This starts three processes on this machine, and creates their cluster with two accounts:
//
//	cd impl/examples
//	go run ./bank -init
//
// Any node serves the HTTP API of docs/reference/http.md, as long as two of them run:
//
//	curl localhost:8001/transfers -d '{"from": "alice", "to": "bob", "amount": 5}'
//	curl localhost:8002/accounts/bob
//
// Omit -init from then on. With -node 2, the command runs only N2, for example after you have
// killed its process. Nodes on different machines need TLS; see member.Options.Transport.
package main

import (
	"bufio"
	"context"
	"crypto/ed25519"
	"errors"
	"flag"
	"fmt"
	"io"
	"log"
	"log/slog"
	"os"
	"os/exec"
	"os/signal"
	"strconv"
	"strings"
	"syscall"
	"time"

	"multipaxos/impl/bank"
	"multipaxos/impl/httpapi"
	"multipaxos/impl/member"
	"multipaxos/impl/paxos"
)

var (
	nodeFlag    = flag.Int("node", 0, "run only this node, counted from 1 (default: all, each in its own process)")
	initFlag    = flag.Bool("init", false, "let N1 create the cluster; pass it at the first start only")
	restoreFlag = flag.String("restore", "", "with -init, start from this `file`: an uncompressed backup of a bank")
	dirFlag     = flag.String("dir", "bank-data", "the directory for the nodes' data")
	peersFlag   = flag.String("peers", "127.0.0.1:7001,127.0.0.1:7002,127.0.0.1:7003", "the addresses for peers")
	httpFlag    = flag.String("http", "127.0.0.1:8001,127.0.0.1:8002,127.0.0.1:8003", "the addresses for clients")
)

func main() {
	flag.Parse()
	peers, clients := strings.Split(*peersFlag, ","), strings.Split(*httpFlag, ",")
	switch {
	case flag.NArg() > 0:
		exitWithUsage(fmt.Sprintf("unexpected argument %q", flag.Arg(0)))
	case len(peers) != len(clients):
		exitWithUsage("-peers and -http must have one address for each node")
	case *nodeFlag < 0 || *nodeFlag > len(peers):
		exitWithUsage(fmt.Sprintf("-node must be between 1 and %d", len(peers)))
	case *restoreFlag != "" && !*initFlag:
		exitWithUsage("-restore needs -init")
	}
	if _, err := os.Stat(*restoreFlag); err != nil && *restoreFlag != "" {
		exitWithUsage(err.Error())
	}

	signal.Ignore(syscall.SIGHUP) // Scripts that rotate logs send it.
	ctx, stop := signal.NotifyContext(context.Background(), os.Interrupt, syscall.SIGTERM)
	defer stop()
	var err error
	if *nodeFlag == 0 {
		err = runProcesses(ctx, clients)
	} else {
		err = runNode(ctx, paxos.NodeID(*nodeFlag), peers, clients[*nodeFlag-1])
	}
	if err != nil {
		log.Fatal(err)
	}
}

func exitWithUsage(problem string) {
	fmt.Fprintln(os.Stderr, "bank:", problem)
	os.Exit(2)
}

// runNode runs one node until ctx is done or its member fails.
func runNode(ctx context.Context, self paxos.NodeID, peers []string, httpAddress string) error {
	m, err := startMember(self, peers)
	if err != nil {
		return err
	}
	server, err := httpapi.Open(httpapi.Options{Address: httpAddress}, m)
	if err != nil {
		return errors.Join(err, m.Close())
	}
	time.AfterFunc(5*time.Second, func() {
		if !*initFlag && !m.Status().Joined {
			slog.Warn("still waiting to join a cluster; a new one needs -init", "node", self)
		}
	})

	select {
	case <-m.Done():
		err = m.Err()
	case <-ctx.Done():
	}
	grace, cancel := context.WithTimeout(context.Background(), time.Second)
	defer cancel()
	_ = m.TransferLeadership(grace, 0) // If that fails, the others elect a leader.
	server.Close(grace)
	return errors.Join(err, m.Close())
}

func startMember(self paxos.NodeID, peers []string) (*member.Member, error) {
	o := member.Options{
		Cluster: "bank",
		Self:    self,
		Members: map[paxos.NodeID]string{},
		Dir:     *dirFlag + "/" + self.String(),
		Store:   openStore,
		Join:    true, // A node without data waits for a cluster, and never creates one by accident.

		MachineName: "bank", // Backups carry this name.
	}
	for i, address := range peers {
		o.Members[paxos.NodeID(i+1)] = address
	}

	if *initFlag && self == 1 {
		initial, err := openInitialState()
		if err != nil {
			return nil, err
		}
		defer initial.Close()
		state := bufio.NewReader(initial)
		o.Join, o.Bootstrap, o.RestoreFrom = false, true, state
		if start, _ := state.Peek(len("bank ")); string(start) == "bank " {
			o.RestoreVersion = 1 // A bare snapshot names no version, but that one fits both formats.
		}
	}
	return member.Start(o)
}

func openInitialState() (io.ReadCloser, error) {
	if *restoreFlag != "" {
		return os.Open(*restoreFlag)
	}
	noTeller := make([]byte, ed25519.PublicKeySize) // Nobody can sign a deposit.
	b := bank.New(noTeller, bank.WithAccount("alice", 100), bank.WithAccount("bob", 100))
	return io.NopCloser(strings.NewReader(b.Snapshot())), nil
}

// runProcesses runs this program once for each node, until all have exited. It is only for trying
// the bank on one machine.
func runProcesses(ctx context.Context, httpAddresses []string) error {
	program, err := os.Executable()
	if err != nil {
		return err
	}
	var args []string
	flag.Visit(func(f *flag.Flag) { args = append(args, "-"+f.Name+"="+f.Value.String()) })

	exits := make(chan error, len(httpAddresses))
	for i, address := range httpAddresses {
		node := exec.CommandContext(ctx, program, append(args, "-node="+strconv.Itoa(i+1))...)
		node.Stderr = os.Stderr
		node.Cancel = func() error { return node.Process.Signal(syscall.SIGTERM) }
		if err := node.Start(); err != nil {
			log.Printf("N%d cannot start: %v", i+1, err)
			exits <- err
			continue
		}
		fmt.Printf("N%d is process %d, at http://%s\n", i+1, node.Process.Pid, address)
		go func() {
			err := node.Wait()
			if err != nil && ctx.Err() == nil {
				log.Printf("N%d has exited: %v", i+1, err)
			}
			exits <- err
		}()
	}

	var failure error
	for range httpAddresses {
		if <-exits != nil {
			failure = errors.New("all nodes have exited")
		}
	}
	if ctx.Err() != nil {
		return nil
	}
	return failure
}
