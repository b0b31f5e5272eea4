package memnet

import (
	"io"
	"net"
	"os"
	"syscall"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"
)

const clientHost, serverHost = "127.0.0.1", "127.0.0.2"

func connect(t *testing.T, n *Network) (client, server net.Conn) {
	l, err := n.Listen(serverHost + ":0")
	require.NoError(t, err)
	defer l.Close()
	client, err = n.Dialer(clientHost)(t.Context(), "tcp", l.Addr().String())
	require.NoError(t, err)
	server, err = l.Accept()
	require.NoError(t, err)
	return client, server
}

func TestWriterBlocksUntilDataIsRead(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		n := New()
		n.SetLatency(time.Second)
		client, server := connect(t, n)
		start := time.Now()
		go func() {
			client.Write(make([]byte, 3*window))
			client.Close()
		}()
		data, err := io.ReadAll(server)
		require.NoError(t, err)
		require.Len(t, data, 3*window)
		require.Equal(t, 3*time.Second, time.Since(start))
		require.Equal(t, 1, n.OpenConns())
	})
}

func TestNetworkFaults(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		n := New()
		client, server := connect(t, n)
		read := func() error {
			server.SetReadDeadline(time.Now().Add(time.Minute))
			_, err := server.Read(make([]byte, 1))
			return err
		}
		_, err := client.Write([]byte("ab"))
		require.NoError(t, err)
		n.Block(clientHost, serverHost)
		require.ErrorIs(t, read(), os.ErrDeadlineExceeded)
		n.Heal()
		require.NoError(t, read())
		n.Forget(clientHost)
		require.ErrorIs(t, read(), os.ErrDeadlineExceeded)
		n.Reset(clientHost)
		require.ErrorIs(t, read(), syscall.ECONNRESET)
		_, err = n.Dialer(clientHost)(t.Context(), "tcp", server.LocalAddr().String())
		require.ErrorIs(t, err, syscall.ECONNREFUSED)
	})
}
