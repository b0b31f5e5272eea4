//go:build !linux

package transport

import (
	"net"
	"time"
)

// limitUnacknowledged does nothing on this system: TCP retransmits at its own pace.
func limitUnacknowledged(net.Conn, time.Duration) {}
