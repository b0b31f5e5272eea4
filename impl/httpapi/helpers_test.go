package httpapi

import (
	"bytes"
	"context"
	"fmt"
	"io"
	"log/slog"
	"net"
	"net/http"
	"slices"
	"strconv"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"multipaxos/impl/bank"
	"multipaxos/impl/batch"
	"multipaxos/impl/member"
	"multipaxos/impl/paxos"
	"multipaxos/internal/testutil/memnet"
)

var (
	teller     = bank.TellerKey(1)
	discardLog = slog.New(slog.DiscardHandler)
)

// A fakeMember executes commands directly on its state machine, without a cluster.
type fakeMember struct {
	mu       sync.Mutex
	machine  *batch.Machine
	status   member.Status
	failNext error           // returned by the next command
	ages     []time.Duration // passed to ReadWithin
}

func newFake(machine paxos.Machine) *fakeMember {
	const disk = 11518217994753517257
	return &fakeMember{machine: batch.New(machine), status: member.Status{
		Self: 1, Members: []paxos.NodeID{1}, Joined: true, Leader: 1, Leads: true, Slot: 7, LeaderTimeout: time.Second,
		Disk: disk, Voters: paxos.Voters{{Address: 1, Disk: disk, From: 3}}}}
}

func newBank() *fakeMember { return newFake(bankMachine()) }

func (f *fakeMember) update(change func()) {
	f.mu.Lock()
	defer f.mu.Unlock()
	change()
}

func (f *fakeMember) Status() (s member.Status) {
	f.update(func() { s = f.status })
	return s
}

func (f *fakeMember) Remove(ctx context.Context, a paxos.NodeID) error {
	if a == f.Status().Self {
		return member.ErrLastMember
	}
	return f.TransferLeadership(ctx, a)
}

func (f *fakeMember) TransferLeadership(_ context.Context, to paxos.NodeID) error {
	if !slices.Contains(f.Status().Members, to) {
		return member.ErrNoMember
	}
	return nil
}

func (f *fakeMember) Upgrade(context.Context) (uint64, error) {
	f.mu.Lock()
	defer f.mu.Unlock()
	if f.status.Version == 2 {
		return 0, member.ErrNoUpgrade
	}
	f.status.Version = 2
	return 2, nil
}

func (f *fakeMember) ReadWithin(_ context.Context, query string, age time.Duration) (string, error) {
	f.mu.Lock()
	defer f.mu.Unlock()
	f.ages = append(f.ages, age)
	output, _ := paxos.Query(f.machine.Inner(), query)
	return output, nil
}

func (f *fakeMember) Snapshot(context.Context) (state string, err error) {
	f.update(func() { state = f.machine.Inner().Snapshot() })
	return state, nil
}

func (f *fakeMember) Execute(_ context.Context, c batch.Command) (string, error) {
	f.mu.Lock()
	defer f.mu.Unlock()
	if err := f.failNext; err != nil {
		f.failNext = nil
		return "", err
	}
	answers, err := batch.Answers(f.machine.Apply(batch.Encode([]batch.Command{c})), 1)
	switch {
	case err != nil:
		return "", err
	case answers[0].Status == batch.Forgotten:
		return "", fmt.Errorf("%w: %w", member.ErrUnknown, member.ErrForgotten)
	case answers[0].Status == batch.Withdrawn:
		return "", fmt.Errorf("%w: %w", member.ErrUnknown, member.ErrWithdrawn)
	}
	return answers[0].Output, nil
}

func (f *fakeMember) Invoke(ctx context.Context, input string) (string, error) {
	output, err := f.Execute(ctx, batch.Command{})
	if err != nil {
		return "", err
	}
	session, err := strconv.ParseUint(output, 10, 64)
	if err != nil {
		return "", err
	}
	return f.Execute(ctx, batch.Command{Session: session, Seq: 1, Low: 1, Input: input})
}

// echo is a state machine whose state and output are the last command.
type echo struct{ last string }

func (e *echo) Apply(input string) string  { e.last = input; return input }
func (e *echo) Snapshot() string           { return e.last }
func (e *echo) Restore(state string) error { e.last = state; return nil }

// An env runs servers and clients on an in-memory network and a virtual clock.
type env struct {
	*memnet.Network
	t    *testing.T
	http *http.Client
	log  syncBuffer // of all servers
}

func withEnv(t *testing.T, test func(t *testing.T, e *env)) {
	synctest.Test(t, func(t *testing.T) {
		e := &env{Network: memnet.New(), t: t}
		e.http = &http.Client{Transport: e.HTTPTransport("127.0.0.2")}
		t.Cleanup(e.http.CloseIdleConnections)
		test(t, e)
	})
}

type syncBuffer struct {
	mu sync.Mutex
	b  bytes.Buffer
}

func (s *syncBuffer) Write(p []byte) (int, error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.b.Write(p)
}

func (s *syncBuffer) String() string {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.b.String()
}

func (e *env) listen() net.Listener {
	l, err := e.Listen("127.0.0.1:0")
	require.NoError(e.t, err)
	return l
}

func (e *env) open(o Options, m Member) *Server {
	o.Listener, o.Log = e.listen(), slog.New(slog.NewTextHandler(&e.log, nil))
	s, err := Open(o, m)
	require.NoError(e.t, err)
	e.t.Cleanup(func() { assert.NoError(e.t, s.Close(context.Background())) })
	return s
}

// serve starts a server with the default options and returns its URL.
func (e *env) serve(m Member) string { return "http://" + e.open(Options{}, m).Addr().String() }

// serveFunc starts a server that is not a member and returns its URL.
func (e *env) serveFunc(f http.HandlerFunc) string {
	l, s := e.listen(), &http.Server{Handler: f}
	go s.Serve(l)
	e.t.Cleanup(func() { s.Close() })
	return "http://" + l.Addr().String()
}

// client returns a client that knows its cluster, and so sends only the requests of its calls.
func (e *env) client(urls ...string) *Client {
	return &Client{Cluster: "test", Endpoints: urls, HTTP: e.http}
}

// serveAsNode is serveFunc for a server that poses as the member N1.
func (e *env) serveAsNode(f http.HandlerFunc) string {
	return e.serveFunc(func(w http.ResponseWriter, r *http.Request) {
		w.Header().Set(nodeHeader, "N1")
		f(w, r)
	})
}

// dial opens a raw connection.
func (e *env) dial(url string) net.Conn {
	c, err := e.Dialer("127.0.0.2")(e.t.Context(), "tcp", strings.TrimPrefix(url, "http://"))
	require.NoError(e.t, err)
	e.t.Cleanup(func() { c.Close() })
	return c
}

type response struct {
	code   int
	body   string
	header http.Header
}

// do sends a request given as "METHOD PATH BODY", with header names and values in turn.
func (e *env) do(url, request string, header ...string) response {
	return send(e.t, e.http, url, request, header...)
}

func send(t *testing.T, client *http.Client, url, request string, header ...string) response {
	t.Helper()
	method, rest, _ := strings.Cut(request, " ")
	path, body, _ := strings.Cut(rest, " ")
	r, err := http.NewRequest(method, url+path, strings.NewReader(body))
	require.NoError(t, err)
	for i := 0; i < len(header); i += 2 {
		switch r.Header.Add(header[i], header[i+1]); header[i] {
		case "Host":
			r.Host = header[i+1]
		case "Transfer-Encoding":
			r.ContentLength = -1
		}
	}
	got, err := client.Do(r)
	require.NoError(t, err)
	defer got.Body.Close()
	data, err := io.ReadAll(got.Body)
	require.NoError(t, err)
	return response{got.StatusCode, strings.TrimSpace(string(data)), got.Header}
}

func (r response) expect(t *testing.T, code int, substring string) {
	t.Helper()
	assert.Equal(t, code, r.code, "%.300s", r.body)
	assert.True(t, strings.Contains(r.body, substring), "%.300q does not contain %q", r.body, substring)
}
