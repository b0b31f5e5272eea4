package httpapi

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"os"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"multipaxos/impl/disk"
	"multipaxos/impl/internal/member/membertest"
	"multipaxos/impl/internal/server/simhook"
	"multipaxos/impl/member"
	"multipaxos/impl/paxos"
	"multipaxos/impl/transport"
	"multipaxos/internal/testutil/await"
	"multipaxos/internal/testutil/freeport"
	"multipaxos/internal/testutil/testenv"
)

// Whatever makes N3 unready, HAProxy must give it no new connection, and a client that keeps its
// connection must be served again. The test replaces the recipe's addresses. The nodes' name is
// localhost, from the hosts file, so the test deletes the line that the recipe names for that case.
func TestLongHAProxyLeavesAnUnreadyNode(t *testing.T) {
	testenv.Need(t, testenv.CI)
	program := testenv.NeedProgram(t, "haproxy")
	// These states are too brief to be caught, or begin with a restart, which ends all connections.
	pretend := func(edit func(*member.Status)) func(*realNode) {
		return func(n *realNode) { n.pretends.Store(&edit) }
	}
	for name, test := range map[string]struct {
		reason string
		cause  func(*realNode)
	}{
		"stopped":     {member.ErrClosed.Error(), func(n *realNode) { _ = n.Close() }},
		"removed":     {member.ErrRemoved.Error(), (*realNode).remove},
		"quarantined": {member.ErrDiffers.Error(), func(n *realNode) { n.diverges.Store(true) }},
		"cut off":     {"no quorum", func(n *realNode) { n.cutOff() }},
		"hung disk":   {"event loop", func(n *realNode) { n.diskHangs.Store(true) }},
		"hung Apply":  {"no progress", func(n *realNode) { n.applyHangs.Store(true) }},
		"expired":     {"expired", (*realNode).letCertificateExpire},
		"superseded":  {"later data directory", pretend(func(s *member.Status) { s.Superseded = true })},
		"not joined":  {"not joined", pretend(func(s *member.Status) { s.Joined = false })},
		"no leader":   {"no leader", pretend(func(s *member.Status) { s.Leader = 0 })},
		"no vote":     {"no vote", pretend(func(s *member.Status) { s.Votes = false })},
		"unreadable":  {"bad page", pretend(func(s *member.Status) { s.Quarantined, s.Unreadable = true, "bad page" })},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			l, nodes := startRealNodes(t, program)
			l.awaitNodes(1, 2, 3)
			pool := l.client.HTTP.Transport.(*http.Transport).Clone()
			pool.DisableKeepAlives = false
			defer pool.CloseIdleConnections()
			await.Until(t, "a connection to N3", func() bool {
				pool.CloseIdleConnections()
				return l.readThrough(pool) == "N3"
			})

			test.cause(nodes[2])
			require.Eventually(t, func() bool {
				_, _ = nodes[0].Invoke(t.Context(), "work")
				return strings.Contains(nodes[2].health(), test.reason)
			}, await.Limit, 100*time.Millisecond, "N3 does not report %q", test.reason)

			l.awaitNodes(1, 2)
			require.Eventually(t, func() bool { return l.readThrough(pool) != "" }, await.Limit, 100*time.Millisecond,
				"the client that keeps its connection is never served again")
		})
	}
}

// readThrough returns the node that has served a query, or "". It never closes a connection itself.
func (l *haproxyLab) readThrough(pool *http.Transport) string {
	request, _ := http.NewRequestWithContext(l.t.Context(), "POST", l.url+"/read", strings.NewReader(`{"input": "a"}`))
	request.Header.Set("Multipaxos-Timeout-Ms", "1000")
	response, err := pool.RoundTrip(request)
	if err != nil {
		return ""
	}
	defer response.Body.Close()
	if _, err := io.Copy(io.Discard, response.Body); err != nil || response.StatusCode != http.StatusOK {
		return ""
	}
	return response.Header.Get(nodeHeader)
}

// A realNode is a member on TCP with its HTTPS server, and with switches for faults.
type realNode struct {
	*member.Member
	t      *testing.T
	ca     testCA
	files  *transport.Files
	server *Server
	probe  *http.Client

	cutOff                          func()
	diverges, diskHangs, applyHangs atomic.Bool
	pretends                        atomic.Pointer[func(*member.Status)]
}

func startRealNodes(t *testing.T, program string) (*haproxyLab, []*realNode) {
	l, ca := &haproxyLab{t: t}, newCA(t)
	config, err := ca.write(ca.IssueClient(time.Hour, "shop", transport.Application)).Client("")
	require.NoError(t, err)
	web := &http.Transport{DisableKeepAlives: true, TLSClientConfig: config}
	probe := web.Clone()
	probe.TLSClientConfig.InsecureSkipVerify = true

	ports, err := freeport.Take(3)
	require.NoError(t, err)
	addresses := map[paxos.NodeID]string{}
	for i, port := range ports {
		addresses[paxos.NodeID(i+1)] = "127.0.0.1:" + port
	}
	var nodes []*realNode
	replacements := []string{"parse-resolv-conf", "nameserver test " + l.serveNames(),
		"default-server resolvers dns init-addr none", ""}
	for i := range ports {
		n := &realNode{t: t, ca: ca, files: ca.write(ca.Issue("127.0.0.1")), probe: &http.Client{Transport: probe}}
		n.start(paxos.NodeID(i+1), addresses)
		nodes = append(nodes, n)
		replacements = append(replacements, fmt.Sprintf("n%d:8001", i+1),
			fmt.Sprint("ipv4@localhost:", n.server.Addr().(*net.TCPAddr).Port))
	}
	createCluster(t, nodes[0].Member)
	await.Until(t, "all nodes to be ready", func() bool {
		return !slices.ContainsFunc(nodes, func(n *realNode) bool { return Unready(n.Status()) != "" })
	})

	l.url = "https://" + startHAProxy(t, program, replacements...)
	l.client = &Client{Endpoints: []string{l.url}, HTTP: &http.Client{Transport: web}}
	return l, nodes
}

func createCluster(t *testing.T, m *member.Member) {
	var err error
	await.Until(t, "all nodes to respond", func() bool {
		err = m.Bootstrap(await.Context(t))
		return !errors.Is(err, member.ErrNoResponse)
	})
	require.NoError(t, err)
}

func (n *realNode) start(id paxos.NodeID, addresses map[paxos.NodeID]string) {
	o := member.Options{Cluster: "test", Self: id, Members: addresses, Dir: n.t.TempDir(), Join: true, Log: discardLog,
		Priority: len(addresses) - int(id), CompareEvery: time.Second,
		Machine: func() paxos.StateMachine { return &faultyEcho{node: n} }}
	simhook.SetFiles.(func(*member.Options, disk.Files))(&o,
		membertest.HookFiles(new(disk.Memory), func(_, _ string) error { n.hangIf(&n.diskHangs); return nil }))

	connected, cutOff := context.WithCancel(n.t.Context())
	n.cutOff = cutOff
	o.Transport.Dial = func(_ context.Context, network, address string) (net.Conn, error) {
		conn, err := new(net.Dialer).DialContext(connected, network, address)
		if err == nil {
			context.AfterFunc(connected, func() { conn.Close() })
		}
		return conn, err
	}

	var err error
	n.Member, err = member.Start(o)
	require.NoError(n.t, err)
	n.t.Cleanup(func() { _ = n.Close() })
	n.server, err = Open(Options{Address: "127.0.0.1:0", TLS: n.files, Machine: "echo", Log: discardLog}, n)
	require.NoError(n.t, err)
	n.t.Cleanup(func() { _ = n.server.Close(context.Background()) })
}

func (n *realNode) hangIf(fault *atomic.Bool) {
	if fault.Load() {
		<-n.t.Context().Done()
	}
}

func (n *realNode) remove() {
	await.Until(n.t, "the removal", func() bool { return n.Remove(await.Context(n.t), 3) == nil || n.Status().Removed })
}

// letCertificateExpire may need several tries, because a node ignores one that has already expired.
func (n *realNode) letCertificateExpire() {
	const lifetime = 3 * time.Second
	await.Until(n.t, "the certificate to expire", func() bool {
		brief := n.ca.write(n.ca.IssueFor(lifetime, transport.MemberName("test", 3), "127.0.0.1"))
		require.NoError(n.t, errors.Join(os.Rename(brief.Key, n.files.Key), os.Rename(brief.Cert, n.files.Cert)))
		time.Sleep(lifetime)
		return strings.Contains(n.health(), "expired")
	})
}

// health returns the node's own response to a health check, or "".
func (n *realNode) health() string {
	response, err := n.probe.Get("https://" + n.server.Addr().String() + "/healthz")
	if err != nil {
		return ""
	}
	defer response.Body.Close()
	body, _ := io.ReadAll(response.Body)
	return string(body)
}

func (n *realNode) Status() member.Status {
	s := n.Member.Status()
	if edit := n.pretends.Load(); edit != nil {
		(*edit)(&s)
	}
	return s
}

func (n *realNode) ReadWithin(ctx context.Context, query string, age time.Duration) (string, error) {
	if n.pretends.Load() != nil {
		return "", errors.New("query not served")
	}
	return n.Member.ReadWithin(ctx, query, age)
}

type faultyEcho struct {
	echo
	node *realNode
}

func (e *faultyEcho) Read(string) string { return e.last }

func (e *faultyEcho) Apply(input string) string {
	e.node.hangIf(&e.node.applyHangs)
	if e.node.diverges.Load() {
		input += "?"
	}
	return e.echo.Apply(input)
}
