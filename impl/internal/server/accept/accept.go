// Package accept has what the servers for clients and for members share when they accept
// connections: how many they may hold, and a way to stop even if a program's own listener does not.
package accept

import (
	"context"
	"log/slog"
	"net"
	"time"
)

// grace is how long a closed listener's Accept may take to return.
const grace = 2 * time.Second

// Next returns the result of l.Accept. The caller must cancel ctx when it closes l. If Accept then
// still blocks, Next logs a warning and returns net.ErrClosed. The listener of a shared port often
// has a Close that does nothing, because other protocols still need the port.
func Next(ctx context.Context, l net.Listener, log *slog.Logger) (net.Conn, error) {
	var c net.Conn
	result := make(chan error, 1)
	go func() {
		var err error
		c, err = l.Accept()
		result <- err
	}()
	select {
	case err := <-result:
		return c, err
	case <-ctx.Done():
	}

	select {
	case err := <-result:
		return c, err
	case <-time.After(grace):
	}
	log.Warn("the listener's Close has not ended its Accept; the next connection will be dropped")
	go func() {
		if <-result == nil {
			c.Close()
		}
	}()
	return nil, net.ErrClosed
}
