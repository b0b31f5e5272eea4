package transport

import (
	"bytes"
	"context"
	"log/slog"
	"math"
	"net"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"

	"multipaxos/impl/paxos"
)

// This test only validates options and opens no socket.
func TestNonLoopbackAddressRequiresTLSOrOpen(t *testing.T) {
	isWildcard := map[string]bool{":7001": true, "0.0.0.0:7001": true, "[::]:7001": true}
	for address, local := range map[string]bool{
		"127.0.0.1:7001": true, "127.8.9.1:0": true, "localhost:7001": true, "[::1]:7001": true,
		"[::ffff:127.0.0.1]:7001": true,
		":7001":                   false, "0.0.0.0:7001": false, "[::]:7001": false, "192.0.2.1:7001": false,
		"n1.example:7001":        false,
		"localhost.example:7001": false, "[2001:db8::1]:7001": false,
	} {
		for _, tls := range []*Files{nil, {}} {
			for _, open := range []bool{false, true} {
				for _, o := range []Options{
					{Members: map[paxos.NodeID]string{1: address}},
					{Members: map[paxos.NodeID]string{1: "127.0.0.1:7000", 2: address}},
					{Members: map[paxos.NodeID]string{1: "127.0.0.1:7000"}, Listen: address},
				} {
					o.Cluster, o.Self, o.TLS, o.Open = "test", 1, tls, open
					if err := o.Validate(); len(o.Members) > 1 && (tls != nil || open) && isWildcard[address] {
						assert.ErrorContains(t, err, "N2: peers cannot dial the wildcard address", address)
					} else if local || tls != nil || open {
						assert.NoError(t, err, address)
					} else {
						assert.ErrorIs(t, err, ErrExposed, address)
						assert.ErrorContains(t, err, address)
					}
				}
			}
		}
	}
}

func TestOptionsValidate(t *testing.T) {
	for want, change := range map[string]func(o *Options){
		`cluster: invalid name "Bank"`: func(o *Options) {
			o.Cluster = "Bank"
		},
		`cluster: invalid name "bank-": use 1 to 63 characters of a-z, 0-9 and -, with no - at`: func(o *Options) {
			o.Cluster = "bank-"
		},
		"members: this node, N3, is not among [N1 N2]": func(o *Options) {
			o.Self = 3
		},
		"members: N64 is not between N1 and N63": func(o *Options) {
			o.Members[64] = "127.0.0.1:1"
		},
		"is not between N1 and N63": func(o *Options) {
			o.Members[0] = "127.0.0.1:1"
		},
		"members: N2: address 127.0.0.1:7001 is already used by N1": func(o *Options) {
			o.Members[2] = o.Members[1]
		},
		`members: N2: address "127.0.0.1" is not host:port`: func(o *Options) {
			o.Members[2] = "127.0.0.1"
		},
		`members: N2: address "127.0.0.1:http" has an invalid port`: func(o *Options) {
			o.Members[2] = "127.0.0.1:http"
		},
		`listen: address "127.0.0.1:65536" has an invalid port`: func(o *Options) {
			o.Listen = "127.0.0.1:65536"
		},
		"silence: 2ns is below the minimum of 1ms": func(o *Options) {
			o.Silence = 2
		},
		"maximum frame size -1 is not between 0 and 2147483647": func(o *Options) {
			o.MaxFrame = -1
		},
		"maximum queue size -1 is negative": func(o *Options) {
			o.MaxQueue = -1
		},
	} {
		o := Options{Cluster: "bank-2", Self: 1,
			Members: map[paxos.NodeID]string{1: "127.0.0.1:7001", 2: "127.0.0.1:7002"}}
		assert.NoError(t, o.Validate())
		change(&o)
		assert.ErrorContains(t, o.Validate(), want)
	}
}

// Debian resolves the machine's own name to 127.0.1.1.
func TestListenOnNameThatResolvesToLoopback(t *testing.T) {
	defer func() { lookupIP = net.DefaultResolver.LookupIPAddr }()
	lookupIP = func(_ context.Context, host string) ([]net.IPAddr, error) {
		if host == "vm" {
			return []net.IPAddr{{IP: net.IPv4(127, 0, 1, 1)}}, nil
		}
		return nil, &net.DNSError{Err: "no such host", Name: host, IsNotFound: true}
	}
	for address, all := range map[string]bool{"vm:0": true, ":0": true, "localhost:0": false,
		"LocalHost:0": false, "127.0.0.1:0": false} {
		var log bytes.Buffer
		l, err := Listen(address, slog.New(slog.NewTextHandler(&log, nil)))
		if assert.NoError(t, err, address) {
			assert.Equal(t, all, l.Addr().(*net.TCPAddr).IP.IsUnspecified(), address)
			assert.Equal(t, address == "vm:0", log.Len() > 0, "%s: %s", address, &log)
			assert.NoError(t, l.Close())
		}
	}
	_, err := Listen("elsewhere:0", slog.New(slog.DiscardHandler))
	assert.ErrorContains(t, err, "no such host")
}

func TestLimitsAreInclusive(t *testing.T) {
	o := Options{Cluster: "test", Self: 1, Members: map[paxos.NodeID]string{1: address(1)},
		Silence: time.Millisecond, MaxFrame: math.MaxInt32}
	assert.NoError(t, o.Validate())
	o.MaxFrame++
	assert.ErrorContains(t, o.Validate(), "maximum frame size")
	name := strings.Repeat("x", 253)
	assert.NoError(t, (&Transport{options: Options{Open: true}}).checkAdvertised(name+":65535"))

	q := newSendQueue(2 * (frameHeaderSize + 10))
	q.connected = true
	for _, size := range []int{10, 11, 10} {
		assert.Equal(t, size == 10, q.put(make([]byte, size)))
	}

	withNet(t, func(t *testing.T, n testNet) {
		const last = paxos.MaxAddress
		limits := func(o *Options) {
			o.Members, o.MaxFrame = map[paxos.NodeID]string{1: address(1), last: address(last)}, 100
		}
		first, second := n.start(1, 0, limits), n.start(last, 0, limits)
		settle()
		requireDelivery(t, first, second, strings.Repeat("x", 100), false)
		assert.False(t, first.Connected(last+1))
	})
}

func TestIsLocalTakesHostWithoutPort(t *testing.T) {
	for host, want := range map[string]bool{"localhost": true, "127.0.0.1": true, "::1": true, "[::1]": true,
		"": false, "n1.example": false} {
		assert.Equal(t, want, IsLocal(host), host)
	}
}

func TestStartFailsIfAddressIsInUse(t *testing.T) {
	_, addresses := tcpListeners(t, 1)
	_, err := Start(Options{Cluster: "test", Self: 1, Members: addresses}, nil)
	assert.ErrorIs(t, err, syscall.EADDRINUSE)
}
