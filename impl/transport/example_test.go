package transport_test

import (
	"fmt"
	"log"
	"log/slog"
	"net"
	"time"

	"multipaxos/impl/paxos"
	"multipaxos/impl/transport"
)

func Example() {
	members, listeners := map[paxos.NodeID]string{}, map[paxos.NodeID]net.Listener{}
	for _, id := range []paxos.NodeID{1, 2} {
		l, err := net.Listen("tcp", "127.0.0.1:0")
		if err != nil {
			log.Fatal(err)
		}
		members[id], listeners[id] = l.Addr().String(), l
	}
	received := make(chan string, 1)
	start := func(id paxos.NodeID) *transport.Transport {
		t, err := transport.Start(transport.Options{
			Cluster: "example", Self: id, Members: members, Listener: listeners[id], Log: slog.New(slog.DiscardHandler),
		}, func(from paxos.NodeID, frame []byte) {
			select {
			case received <- fmt.Sprintf("%v received %q from %v", id, frame, from):
			default:
			}
		})
		if err != nil {
			log.Fatal(err)
		}
		return t
	}
	one, two := start(1), start(2)
	defer one.Close()
	defer two.Close()

	// Delivery is best effort, so the sender retransmits.
	for len(received) == 0 {
		one.Send(2, []byte("hello"), false)
		time.Sleep(10 * time.Millisecond)
	}
	fmt.Println(<-received)
	// Output: N2 received "hello" from N1
}
