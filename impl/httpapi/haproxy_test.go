package httpapi

import (
	"context"
	"net/http"
	"runtime"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"multipaxos/impl/member"
	"multipaxos/impl/paxos"
	"multipaxos/impl/transport"
	"multipaxos/internal/testutil/await"
	"multipaxos/internal/testutil/testenv"
)

// On a busy machine a health check may fail at any time, so each step repeats until it succeeds.
func TestHAProxyRecipe(t *testing.T) {
	program := testenv.NeedProgram(t, "haproxy")
	for _, scheme := range []string{"https", "http"} {
		t.Run(scheme, func(t *testing.T) {
			t.Parallel()
			l := newHAProxyLab(t, program, scheme)
			l.start(l.nodes[0], "127.0.0.1")
			l.start(l.nodes[1], "127.0.0.1")
			l.awaitNodes(1, 2) // The third name is missing.
			l.start(l.nodes[2], "127.0.0.1")

			l.repeat("a hang-up to reach the node", func() bool {
				return l.withCall(func(call heldCall, hangUp func()) bool { hangUp(); return call.isCut() })
			})
			require.True(t, l.client.state().evidence.isBalancer(l.url))
			l.repeat("a slow command to keep its connection", func() bool { return l.withCall(l.survivesStall) })
			if testenv.AtLeast(testenv.CI) {
				l.checkFailedNodes()
				l.checkRollingRestart()
			}
		})
	}
}

// survivesStall makes all nodes unready, as a slow command does. They must all get requests then.
func (l *haproxyLab) survivesStall(call heldCall, _ func()) bool {
	stall := func(s *member.Status) { s.Stalled = time.Minute }
	defer l.nodes[0].describe(stall)()
	defer l.nodes[1].describe(stall)()
	l.awaitNodes(3)
	defer l.nodes[2].describe(stall)()
	l.awaitNodes(1, 2, 3)
	return call.Err() == nil
}

// checkFailedNodes matters because the client stays with a balancer.
func (l *haproxyLab) checkFailedNodes() {
	for name, fail := range map[string]func(*holdingMember) (undo func()){
		"silent":  func(m *holdingMember) func() { m.mu.Lock(); return m.mu.Unlock },
		"blocked": func(m *holdingMember) func() { return m.describe(func(s *member.Status) { s.Turn = time.Minute }) },
		"cut off": func(m *holdingMember) func() {
			return m.describe(func(s *member.Status) { s.Members, s.Peers = []paxos.NodeID{1, 2, 3}, []transport.Peer{{}} })
		},
	} {
		l.repeat("a node that is "+name+" to lose its connections", func() bool {
			return l.withCall(func(call heldCall, _ func()) bool {
				defer fail(call.node)()
				return call.isCut()
			})
		})
	}
}

// checkRollingRestart also gives each node a new address.
func (l *haproxyLab) checkRollingRestart() {
	address := "127.0.0.2"
	if runtime.GOOS != "linux" { // Elsewhere, loopback has only one.
		address = "127.0.0.1"
	}
	for _, m := range l.nodes {
		l.repeat("all requests to succeed right after a node has stopped", func() bool {
			require.NoError(l.t, m.server.Close(context.Background()))
			defer l.start(m, address)
			_, err := l.respondingNodes()
			return err == nil
		})
	}
	l.awaitNodes(1, 2, 3)
}

// repeat tries a step until it succeeds, each time with all nodes in service.
func (l *haproxyLab) repeat(what string, step func() bool) {
	await.Until(l.t, what, func() bool {
		l.awaitNodes(1, 2, 3)
		return step()
	})
}

// respondingNodes sends two requests for each of the three nodes, without retries.
func (l *haproxyLab) respondingNodes() (nodes paxos.Addresses, err error) {
	for range 2 * 3 {
		var s Status
		if err := l.client.Send(l.t.Context(), l.url, http.MethodGet, "/status", "", nil, &s); err != nil {
			return nodes, err
		}
		nodes = nodes.With(s.Self)
	}
	return nodes, nil
}

func (l *haproxyLab) awaitNodes(want ...paxos.NodeID) {
	require.Eventually(l.t, func() bool {
		got, err := l.respondingNodes()
		return err == nil && got == paxos.AddressesOf(want...)
	}, await.Limit, 200*time.Millisecond, "requests do not go to exactly %v", want)
}

// withCall runs a step while a command waits at some node.
func (l *haproxyLab) withCall(step func(call heldCall, hangUp func()) bool) bool {
	ctx, hangUp := context.WithCancel(l.t.Context())
	defer hangUp()
	request, err := http.NewRequestWithContext(ctx, http.MethodPost, l.url+"/execute", strings.NewReader(`{"input": "a"}`))
	require.NoError(l.t, err)
	go func() {
		defer hangUp()
		if response, err := l.client.HTTP.Do(request); err == nil {
			response.Body.Close()
		}
	}()
	select {
	case call := <-l.calls:
		return step(call, hangUp)
	case <-ctx.Done():
		return false
	}
}

// isCut reports whether the call's connection is closed well before the server would give up.
func (c heldCall) isCut() bool {
	select {
	case <-c.Done():
		return c.Err() == context.Canceled
	case <-time.After(requestTimeout * 3 / 4):
		return false
	}
}

// The address that a name had when HAProxy started may now belong to another cluster. Here the
// system gives that address for localhost, while DNS no longer has the name.
func TestHAProxyUsesOnlyAddressesFromDNS(t *testing.T) {
	program, l := testenv.NeedProgram(t, "haproxy"), &haproxyLab{t: t}
	stranger, err := Open(Options{Address: "127.0.0.1:0", Log: discardLog}, newBank())
	require.NoError(t, err)
	defer stranger.Close(t.Context())
	name := strings.Replace(stranger.Addr().String(), "127.0.0.1", "ipv4@localhost", 1)
	address := startHAProxy(t, program, "parse-resolv-conf", "nameserver test "+l.serveNames(), "mode tcp", "mode http",
		" check-ssl verify none", "", "n1:8001", name, "n2:8001", name, "n3:8001", name)
	send(t, defaultHTTPClient, "http://"+address, "GET /status").expect(t, http.StatusServiceUnavailable, "No server")
}
