// Package freeport finds loopback ports for servers that start later, as in tests, demonstrations
// and the distributed mode of TLC.
package freeport

import (
	"fmt"
	"math/rand/v2"
	"net"
	"strconv"
	"sync"
)

// The ports lie below the ephemeral range, so an outgoing connection never takes the port of a
// server that is down. A process reserves a block of ports by listening on the first one until it
// exits, so concurrent processes never hand out the same port either.
const (
	lowest    = 10_000
	blockSize = 32
	blocks    = 280
)

var (
	mu        sync.Mutex
	reserved  []net.Listener
	next, end int // the unused part of the current block
)

// Take returns n unused ports of 127.0.0.1. It never returns the same port twice.
func Take(n int) (ports []string, err error) {
	mu.Lock()
	defer mu.Unlock()
	for failures := 0; len(ports) < n; {
		if failures == 1000 {
			return nil, fmt.Errorf("no free port: %w", err)
		}
		newBlock := next == end
		port := next
		if newBlock {
			port = lowest + blockSize*rand.IntN(blocks)
		} else {
			next++
		}
		var l net.Listener
		switch l, err = net.Listen("tcp", "127.0.0.1:"+strconv.Itoa(port)); {
		case err != nil:
			failures++
		case newBlock:
			reserved, next, end = append(reserved, l), port+1, port+blockSize
		default:
			l.Close()
			ports = append(ports, strconv.Itoa(port))
		}
	}
	return ports, nil
}

// Addresses is like [Take], but returns addresses such as "127.0.0.1:10033".
func Addresses(n int) (addresses []string, err error) {
	ports, err := Take(n)
	for _, port := range ports {
		addresses = append(addresses, "127.0.0.1:"+port)
	}
	return addresses, err
}
