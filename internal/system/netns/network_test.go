//go:build linux

package netns

import (
	"fmt"
	"net"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"multipaxos/internal/testutil/await"
	"multipaxos/internal/testutil/testenv"
)

func newNetwork(t *testing.T, hosts int) *Network {
	t.Helper()
	testenv.InGroup(t, "optional") // the part network runs these tests
	if err := Available(t.Context()); err != nil {
		t.Skip(err)
	}
	n, err := New(t.Context(), hosts)
	require.NoError(t, err)
	t.Cleanup(n.Close)
	return n
}

// listen opens a port of a host, and returns its address. The kernel completes the handshakes.
func listen(t *testing.T, n *Network, host, port int) (address string) {
	address = fmt.Sprintf("%s:%d", Address(host), port)
	require.NoError(t, n.Hosts[host].Do(func() error {
		listener, err := net.Listen("tcp", address)
		if err == nil {
			t.Cleanup(func() { _ = listener.Close() })
		}
		return err
	}))
	return address
}

func connect(t *testing.T, from *Namespace, address string) net.Conn {
	t.Helper()
	var conn net.Conn
	require.NoError(t, from.Do(func() (err error) {
		conn, err = new(net.Dialer).DialContext(await.Context(t), "tcp", address)
		return err
	}))
	t.Cleanup(func() { _ = conn.Close() })
	return conn
}

func TestNamespacesDropOneDirectionAndPort(t *testing.T) {
	n := newNetwork(t, 3)
	blocked, otherPort, reverse := listen(t, n, 1, 7001), listen(t, n, 1, 7002), listen(t, n, 0, 7001)
	established := connect(t, n.Hosts[0], blocked)
	dropped := func() int {
		packets, err := n.Dropped(t.Context())
		require.NoError(t, err)
		return packets
	}

	require.NoError(t, n.SetDrops(t.Context(), []Drop{{From: 0, To: 1, Port: 7001}}))
	connect(t, n.Hosts[0], otherPort)
	connect(t, n.Hosts[1], reverse)
	connect(t, n.Hosts[2], blocked)
	connect(t, n.Hub, blocked)
	_, err := established.Write([]byte("lost"))
	require.NoError(t, err, "the sender must not notice")
	await.Until(t, "a dropped packet", func() bool { return dropped() > 0 })

	require.NoError(t, n.SetDrops(t.Context(), nil))
	connect(t, n.Hosts[0], blocked)
	assert.Zero(t, dropped())
}

// namespacesOfThreads returns the network namespaces in which this process has threads.
func namespacesOfThreads(t *testing.T) (namespaces []string) {
	links, err := filepath.Glob("/proc/self/task/*/ns/net")
	require.NoError(t, err)
	for _, link := range links {
		if namespace, err := os.Readlink(link); err == nil { // The thread may have ended.
			namespaces = append(namespaces, namespace)
		}
	}
	return slices.Compact(slices.Sorted(slices.Values(namespaces)))
}

func TestNamespacesArePrivateAndEndWithClose(t *testing.T) {
	own, err := os.Readlink("/proc/self/ns/net")
	require.NoError(t, err)
	n := newNetwork(t, 2)

	seen := []string{own}
	for _, ns := range append([]*Namespace{n.Hub}, n.Hosts...) {
		output, err := ns.run(t.Context(), "", "readlink", "/proc/self/ns/net")
		require.NoError(t, err)
		namespace := strings.TrimSpace(string(output))
		assert.NotContains(t, seen, namespace)
		seen = append(seen, namespace)

		routes, err := ns.run(t.Context(), "", "ip", "route")
		require.NoError(t, err)
		assert.Regexp(t, `^192\.0\.2\.0/24 [^\n]*\n$`, string(routes))
	}

	n.Close()
	await.Until(t, "the threads to end", func() bool { return slices.Equal(namespacesOfThreads(t), []string{own}) })
	assert.ErrorIs(t, n.Hub.Start(exec.Command("true")), errClosed)
}

func TestAvailableNamesMissingTool(t *testing.T) {
	t.Setenv("PATH", t.TempDir())
	assert.EqualError(t, Available(t.Context()), "ip not found: install iproute2 and put it on PATH")
}
