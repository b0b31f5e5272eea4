package httpapi

import (
	"context"
	"fmt"
	"net"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"multipaxos/impl/member"
	"multipaxos/impl/paxos"
	"multipaxos/impl/transport"
	"multipaxos/internal/testutil/freeport"
	"multipaxos/internal/testutil/testenv"
)

// A haproxyLab runs the manual's HAProxy configuration, three servers and their name server.
type haproxyLab struct {
	t       *testing.T
	url     string
	client  *Client
	options Options
	nodes   []*holdingMember
	names   sync.Map // from "n1" to its net.IP
	calls   chan heldCall
}

// A holdingMember hands over each command, and responds only when its context ends.
type holdingMember struct {
	*fakeMember
	calls  chan heldCall
	port   string
	server *Server
}

type heldCall struct {
	context.Context
	node *holdingMember
}

func (m *holdingMember) Invoke(ctx context.Context, _ string) (string, error) {
	select {
	case m.calls <- heldCall{ctx, m}:
	case <-ctx.Done():
	}
	<-ctx.Done()
	return "", ctx.Err()
}

// describe edits the member's status until undo is called.
func (m *holdingMember) describe(edit func(*member.Status)) (undo func()) {
	before := m.Status()
	m.update(func() { edit(&m.status) })
	return func() { m.update(func() { m.status = before }) }
}

// newHAProxyLab starts no node, so no name resolves yet.
func newHAProxyLab(t *testing.T, program, scheme string) *haproxyLab {
	l := &haproxyLab{t: t, options: Options{Log: discardLog}, calls: make(chan heldCall)}
	web := &http.Transport{DisableKeepAlives: true}
	replacements := []string{"parse-resolv-conf", "nameserver test " + l.serveNames()}
	if scheme == "https" {
		ca := newCA(t)
		config, err := ca.write(ca.IssueClient(time.Hour, "shop", transport.Application)).Client("")
		require.NoError(t, err)
		l.options.TLS, web.TLSClientConfig = ca.write(ca.Issue("127.0.0.1")), config
	} else {
		replacements = append(replacements, "mode tcp", "mode http", " check-ssl verify none", "")
	}

	ports, err := freeport.Take(3)
	require.NoError(t, err)
	for i, port := range ports {
		m, id := &holdingMember{fakeMember: newFake(&echo{}), calls: l.calls, port: port}, paxos.NodeID(i+1)
		m.status.Self, m.status.Members = id, []paxos.NodeID{id}
		l.nodes = append(l.nodes, m)
		replacements = append(replacements, fmt.Sprintf("n%d:8001", i+1), fmt.Sprintf("n%d:%s", i+1, port))
	}
	l.url = scheme + "://" + startHAProxy(t, program, replacements...)
	l.client = &Client{Endpoints: []string{l.url}, HTTP: &http.Client{Transport: web}}
	return l
}

// start runs a node at an address, and publishes that.
func (l *haproxyLab) start(m *holdingMember, ip string) {
	l.options.Address = net.JoinHostPort(ip, m.port)
	server, err := Open(l.options, m)
	require.NoError(l.t, err)
	l.t.Cleanup(func() { assert.NoError(l.t, server.Close(context.Background())) })
	m.server = server
	l.names.Store(strings.ToLower(m.Status().Self.String()), net.ParseIP(ip).To4())
}

// serveNames starts the name server, and returns its address.
func (l *haproxyLab) serveNames() string {
	conn, err := net.ListenPacket("udp", "127.0.0.1:0")
	require.NoError(l.t, err)
	l.t.Cleanup(func() { conn.Close() })
	go func() {
		for query := make([]byte, 512); ; {
			_, from, err := conn.ReadFrom(query)
			if err != nil {
				return
			}
			_, _ = conn.WriteTo(l.resolve(query), from)
		}
	}()
	return conn.LocalAddr().String()
}

// resolve answers a DNS query for a name without dots.
func (l *haproxyLab) resolve(query []byte) []byte {
	const typeA, noSuchName = 1, 3
	name := query[13 : 13+query[12]]
	id, question := query[:2], query[12:18+len(name)]
	header := func(code, answers byte) []byte { return []byte{0x81, 0x80 | code, 0, 1, 0, answers, 0, 0, 0, 0} }
	switch ip, ok := l.names.Load(string(name)); {
	case !ok:
		return slices.Concat(id, header(noSuchName, 0), question)
	case question[len(name)+3] != typeA:
		return slices.Concat(id, header(0, 0), question)
	default:
		lifetimeAndLength := []byte{0, 0, 0, 1, 0, net.IPv4len}
		return slices.Concat(id, header(0, 1), question, question, lifetimeAndLength, []byte(ip.(net.IP)))
	}
}

// startHAProxy runs the manual's configuration with some replacements, and returns its address.
func startHAProxy(t *testing.T, program string, replacements ...string) string {
	text, err := os.ReadFile(testenv.Path("docs/recipes/haproxy.cfg"))
	require.NoError(t, err)
	replacements = append(replacements, "bind :8001", "bind fd@3")
	for i := 0; i < len(replacements); i += 2 {
		require.Contains(t, string(text), replacements[i])
	}
	path := filepath.Join(t.TempDir(), "haproxy.cfg")
	require.NoError(t, os.WriteFile(path, []byte(strings.NewReplacer(replacements...).Replace(string(text))), 0o600))

	listener, err := net.ListenTCP("tcp", &net.TCPAddr{IP: net.IPv4(127, 0, 0, 1)})
	require.NoError(t, err)
	defer listener.Close()
	socket, err := listener.File()
	require.NoError(t, err)
	defer socket.Close()

	command := func(flag string) *exec.Cmd {
		cmd := exec.CommandContext(t.Context(), program, flag, "-n", "100", "-f", path)
		cmd.ExtraFiles = []*os.File{socket}
		return cmd
	}
	output, err := command("-c").CombinedOutput() // only checks the file
	require.NoError(t, err, "%s", output)

	running := command("-db")
	require.NoError(t, running.Start())
	t.Cleanup(func() { _ = running.Wait() }) // The context has killed it.
	return listener.Addr().String()
}
