package transport

import (
	"context"
	"net"
	"sync"
	"syscall"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"multipaxos/internal/testutil/await"
)

func TestDialerLimitsUnacknowledgedData(t *testing.T) {
	t.Run("plain", func(t *testing.T) { testUnacknowledgedLimit(t, plain) })
	t.Run("own TLS", func(t *testing.T) { testUnacknowledgedLimit(t, ownTLS(t)) })
}

func testUnacknowledgedLimit(t *testing.T, top layer) {
	const silence = time.Minute
	listeners, members := tcpListeners(t, 2)
	var dialed sync.Map
	dial := func(ctx context.Context, network, address string) (net.Conn, error) {
		c, err := new(net.Dialer).DialContext(ctx, network, address)
		if err == nil {
			dialed.Store(c, nil)
		}
		return c, err
	}
	for a, l := range listeners {
		startNode(t, top.apply(Options{Cluster: "test", Self: a, Members: members, Listener: l, Dial: dial, Silence: silence}))
	}

	await.Until(t, "a limit on each node's connection for small frames", func() bool {
		limited := 0
		for c := range dialed.Range {
			raw, err := c.(*net.TCPConn).SyscallConn()
			require.NoError(t, err)
			_ = raw.Control(func(fd uintptr) { // This fails if the connection has been replaced.
				ms, err := syscall.GetsockoptInt(int(fd), syscall.IPPROTO_TCP, tcpUserTimeout)
				require.NoError(t, err)
				if time.Duration(ms)*time.Millisecond == silence {
					limited++
				}
			})
		}
		return limited == len(members)
	})
}
