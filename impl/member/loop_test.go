package member

import (
	"strconv"
	"strings"
	"sync"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"multipaxos/impl/internal/member/base"
	"multipaxos/impl/paxos"
	"multipaxos/internal/testutil/await"
)

// A lockedNetwork delivers each frame within Send, and holds one lock for all members meanwhile.
type lockedNetwork struct {
	self      paxos.NodeID
	mu        *sync.Mutex
	receivers map[paxos.NodeID]func(paxos.NodeID, []byte)
}

func (n lockedNetwork) Send(to paxos.NodeID, frame []byte, _ bool) bool {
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
	mu, receivers := new(sync.Mutex), map[paxos.NodeID]func(paxos.NodeID, []byte){}
	c := newCluster(t, 3, func(o *Options) {
		o.Connect = func(receive func(paxos.NodeID, []byte)) (Network, error) {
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

// The responses to an Ask are sent beside the event loop. This test gives them to the race
// detector, with real connections, files and journals.
func TestLargeWritesAndReadsWithJournals(t *testing.T) {
	start, padding := tcpStarter(t), strings.Repeat("x", base.LargeMessage)
	var nodes []*Member
	for a := range paxos.NodeID(3) {
		m := start(a + 1)
		t.Cleanup(func() { assert.NoError(t, m.Close()) })
		nodes = append(nodes, m)
	}
	var clients sync.WaitGroup
	ctx := await.Context(t)
	for i := range 9 {
		clients.Go(func() {
			name := "client" + strconv.Itoa(i)
			for n := range 10 {
				written, err := nodes[i%3].Invoke(ctx, name+" "+padding)
				assert.NoError(t, err)
				read, err := nodes[n%3].Read(ctx, name)
				assert.NoError(t, err)
				assert.Equal(t, []string{strconv.Itoa(n + 1), strconv.Itoa(n + 1)}, []string{written, read})
			}
		})
	}
	clients.Wait()
}
