// Command kvstore is a replicated key-value store over HTTP. It is a complete service in one file,
// to be copied and changed. This starts three processes on this machine, and creates their cluster:
//
//	go run ./impl/cmd/kvstore -init
//
// Any node serves any request, as long as two of them run:
//
//	curl -X PUT localhost:8001/keys/color -d blue
//	curl localhost:8002/keys/color
//	curl -X DELETE localhost:8003/keys/color
//	curl localhost:8001/status
//
// Omit -init from then on. With -node 2, the command runs only N2, for example after you have
// killed its process. Nodes on different machines need TLS; see member.Options.Transport.
package main

import (
	"context"
	"encoding/json"
	"errors"
	"flag"
	"fmt"
	"io"
	"log"
	"log/slog"
	"net"
	"net/http"
	"net/url"
	"os"
	"os/exec"
	"os/signal"
	"strconv"
	"strings"
	"sync"
	"syscall"
	"time"
	"unicode/utf8"

	"multipaxos/impl/member"
	"multipaxos/impl/paxos"
)

const (
	maxValueSize   = 512 << 10 // In base64, that still fits member.MaxCommand.
	requestTimeout = 10 * time.Second
)

// A store is the state machine. Each node has its own, and applies the same commands to it in the
// same order. The member never calls two methods at once, so the store needs no lock.
type store struct{ values map[string][]byte }

type command struct {
	Key    string
	Value  []byte
	Delete bool
}

// Apply must be deterministic: no clock, no random numbers, and no dependence on map order.
func (s *store) Apply(input string) (output string) {
	var c command
	switch err := json.Unmarshal([]byte(input), &c); {
	case err != nil:
		return "invalid command"
	case c.Delete:
		delete(s.values, c.Key)
	default:
		s.values[c.Key] = c.Value
	}
	return "ok"
}

// Read returns "=" and the value of a key, or nothing if the key does not exist.
func (s *store) Read(key string) (output string) {
	if value, found := s.values[key]; found {
		return "=" + string(value)
	}
	return ""
}

// Snapshot must return equal bytes for equal states. Package encoding/json sorts the keys of a map.
// Its version 2 does so only with json.Deterministic(true), and gob never does.
func (s *store) Snapshot() string {
	snapshot, _ := json.Marshal(s.values) // This type always encodes.
	return string(snapshot)
}

// Restore must replace the whole state. Unmarshal alone would keep keys that the snapshot lacks.
func (s *store) Restore(snapshot string) error {
	clear(s.values)
	return json.Unmarshal([]byte(snapshot), &s.values)
}

// A service translates HTTP requests into calls of the member. It never touches the store, whose
// local copy may be out of date.
type service struct{ member *member.Member }

func (s service) routes() http.Handler {
	mux := http.NewServeMux()
	mux.HandleFunc("GET /keys/{key...}", s.get)
	mux.HandleFunc("PUT /keys/{key...}", s.write)
	mux.HandleFunc("DELETE /keys/{key...}", s.write)
	mux.HandleFunc("GET /status", s.status)

	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		// The mux would redirect a//b to a/b, which is another key.
		if key, isKey := strings.CutPrefix(r.URL.Path, "/keys/"); isKey {
			r = r.Clone(r.Context())
			r.URL.RawPath = "/keys/" + strings.ReplaceAll(url.PathEscape(key), ".", "%2E")
		}
		mux.ServeHTTP(w, r)
	})
}

func (s service) get(w http.ResponseWriter, r *http.Request) {
	ctx, cancel := context.WithTimeout(r.Context(), requestTimeout)
	defer cancel()
	output, err := s.member.Read(ctx, r.PathValue("key"))
	switch value, found := strings.CutPrefix(output, "="); {
	case err != nil:
		writeError(w, err)
	case !found:
		http.Error(w, "no such key", http.StatusNotFound)
	default:
		w.Header().Set("Content-Type", "application/octet-stream")
		io.WriteString(w, value)
	}
}

func (s service) write(w http.ResponseWriter, r *http.Request) {
	key := r.PathValue("key")
	if !utf8.ValidString(key) { // JSON would change it.
		http.Error(w, "the key is not valid UTF-8", http.StatusBadRequest)
		return
	}
	value, err := io.ReadAll(http.MaxBytesReader(w, r.Body, maxValueSize))
	if err != nil {
		writeError(w, err)
		return
	}

	ctx, cancel := context.WithTimeout(r.Context(), requestTimeout)
	defer cancel()
	input, _ := json.Marshal(command{Key: key, Value: value, Delete: r.Method == http.MethodDelete})
	if _, err := s.member.Invoke(ctx, string(input)); err != nil {
		writeError(w, err)
		return
	}
	w.WriteHeader(http.StatusNoContent) // A majority has the command on disk.
}

func (s service) status(w http.ResponseWriter, _ *http.Request) {
	w.Header().Set("Content-Type", "application/json")
	json.NewEncoder(w).Encode(s.member.Status())
}

// writeError tells the client whether its request may have taken effect: only after 504.
func writeError(w http.ResponseWriter, err error) {
	code := http.StatusServiceUnavailable
	if _, tooLarge := errors.AsType[*http.MaxBytesError](err); tooLarge || errors.Is(err, member.ErrTooLarge) {
		code = http.StatusRequestEntityTooLarge
	} else if errors.Is(err, member.ErrUnknown) {
		code = http.StatusGatewayTimeout
	}
	http.Error(w, err.Error(), code)
}

var (
	nodeFlag  = flag.Int("node", 0, "run only this node, counted from 1 (default: all, each in its own process)")
	initFlag  = flag.Bool("init", false, "create the cluster; pass it at the first start only")
	dirFlag   = flag.String("dir", "kvstore-data", "the directory for the nodes' data")
	peersFlag = flag.String("peers", "127.0.0.1:7001,127.0.0.1:7002,127.0.0.1:7003", "the nodes' addresses for peers")
	httpFlag  = flag.String("http", "127.0.0.1:8001,127.0.0.1:8002,127.0.0.1:8003", "the nodes' addresses for clients")
)

func main() {
	flag.Parse()
	peers, clients := strings.Split(*peersFlag, ","), strings.Split(*httpFlag, ",")
	if flag.NArg() > 0 || len(peers) != len(clients) || *nodeFlag < 0 || *nodeFlag > len(peers) {
		fmt.Fprintln(os.Stderr, "kvstore: expected only flags, and one address for each node in both -peers and -http")
		os.Exit(2)
	}

	signal.Ignore(syscall.SIGHUP) // Scripts that rotate logs send it.
	ctx, stop := signal.NotifyContext(context.Background(), os.Interrupt, syscall.SIGTERM)
	defer stop()
	var err error
	if *nodeFlag == 0 {
		err = runAll(ctx, clients)
	} else {
		err = runNode(ctx, paxos.NodeID(*nodeFlag), peers, clients[*nodeFlag-1])
	}
	if err != nil {
		log.Fatal(err)
	}
}

// runNode runs one node until ctx is done or its member fails.
func runNode(ctx context.Context, self paxos.NodeID, peers []string, httpAddress string) (err error) {
	listener, err := net.Listen("tcp", httpAddress)
	if err != nil {
		return err
	}
	defer listener.Close()

	members := map[paxos.NodeID]string{}
	for i, address := range peers {
		members[paxos.NodeID(i+1)] = address
	}
	m, err := member.Start(member.Options{
		Cluster: "kvstore",
		Self:    self,
		Members: members, // Before you add a node, list the original ones in InitialMembers.
		Dir:     *dirFlag + "/" + self.String(),
		Machine: func() paxos.StateMachine { return &store{values: map[string][]byte{}} },
		Join:    true, // A node without data waits for a cluster, and never creates one by accident.
	})
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, m.Close()) }() // Close reports a damaged data directory.
	if *initFlag {
		go bootstrap(ctx, m)
	}
	time.AfterFunc(5*time.Second, func() {
		if !m.Status().Joined {
			slog.Warn("still waiting to join a cluster; a new one needs -init", "node", self)
		}
	})

	server := &http.Server{Handler: service{m}.routes(), ReadTimeout: requestTimeout}
	failed := make(chan error, 1)
	go func() { failed <- server.Serve(listener) }()
	select {
	case err := <-failed:
		return err
	case <-m.Done():
		return m.Err()
	case <-ctx.Done():
	}

	// A leader that hands over spares the others an election timeout. If it cannot, they elect one.
	handOver, cancel := context.WithTimeout(context.Background(), time.Second)
	defer cancel()
	_ = m.TransferLeadership(handOver, 0)
	return server.Shutdown(context.Background()) // Each request has a timeout.
}

// bootstrap creates the cluster as soon as all nodes run. Do not call it at every start: nodes
// whose volumes are not mounted look like new ones, and would create a second, empty cluster.
func bootstrap(ctx context.Context, m *member.Member) {
	err := m.Bootstrap(ctx)
	for errors.Is(err, member.ErrNoResponse) && ctx.Err() == nil {
		slog.Info("waiting for all nodes", "reason", err)
		err = m.Bootstrap(ctx)
	}
	if err != nil {
		slog.Error("-init has failed", "error", err)
	}
}

// runAll runs each node in a process of its own, until all have exited. It is only for trying the
// service on one machine.
func runAll(ctx context.Context, httpAddresses []string) error {
	program, err := os.Executable()
	if err != nil {
		return err
	}

	var nodes sync.WaitGroup
	failures := make([]error, len(httpAddresses))
	for i, address := range httpAddresses {
		node := exec.CommandContext(ctx, program, "-node", strconv.Itoa(i+1), "-dir", *dirFlag,
			"-peers", *peersFlag, "-http", *httpFlag, fmt.Sprintf("-init=%t", *initFlag && i == 0))
		node.Stderr = os.Stderr
		node.Cancel = func() error { return node.Process.Signal(syscall.SIGTERM) }
		if failures[i] = node.Start(); failures[i] != nil {
			continue
		}
		fmt.Printf("N%d is process %d, at http://%s\n", i+1, node.Process.Pid, address)
		nodes.Go(func() {
			if err := node.Wait(); err != nil && ctx.Err() == nil {
				failures[i] = fmt.Errorf("node N%d has exited: %w", i+1, err)
				log.Print(failures[i])
			}
		})
	}
	nodes.Wait()
	if ctx.Err() != nil {
		return nil
	}
	return errors.Join(failures...)
}
