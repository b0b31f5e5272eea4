package member

import (
	"sync"
	"testing"

	"github.com/stretchr/testify/require"

	"multipaxos/impl/paxos"
)

// A lockedNetwork delivers each frame within Send, and holds one lock for all members meanwhile.
type lockedNetwork struct {
	self      paxos.Address
	mu        *sync.Mutex
	receivers map[paxos.Address]func(paxos.Address, []byte)
}

func (n lockedNetwork) Understands(paxos.Address) int { return FrameVersion }

func (n lockedNetwork) Send(to paxos.Address, frame []byte, _ bool) bool {
	n.mu.Lock()
	defer n.mu.Unlock()
	receive := n.receivers[to]
	if receive != nil {
		receive(n.self, frame)
	}
	return receive != nil
}

func (n lockedNetwork) Close() error {
	n.mu.Lock()
	defer n.mu.Unlock()
	delete(n.receivers, n.self)
	return nil
}

// If a member responded to an Ask within receive, this test would deadlock.
func TestApplicationNetworkIsNotReentered(t *testing.T) {
	mu, receivers := new(sync.Mutex), map[paxos.Address]func(paxos.Address, []byte){}
	c := newCluster(t, 3, func(o *Options) {
		o.Connect = func(receive func(paxos.Address, []byte)) (Network, error) {
			mu.Lock()
			defer mu.Unlock()
			receivers[o.Self] = receive
			return lockedNetwork{o.Self, mu, receivers}, nil
		}
	})
	c.joined()
	for range 100 {
		_, err := c.nodes[1].Read(t.Context(), "")
		require.NoError(t, err)
	}
}
