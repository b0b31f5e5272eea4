package member

import (
	"fmt"
	"log/slog"
	"sync"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"multipaxos/impl/kv"
	"multipaxos/impl/paxos"
	"multipaxos/internal/testutil/freeport"
	"multipaxos/internal/testutil/synctrace"
)

// Nothing is replaced here: the members have real files, sockets and threads.
func TestAcknowledgedCommandsAreSyncedOnAMajority(t *testing.T) {
	synctrace.Run(t, func(dir string) {
		ports, err := freeport.Take(3)
		require.NoError(t, err)
		addresses := map[paxos.NodeID]string{}
		for i, port := range ports {
			addresses[paxos.NodeID(i+1)] = "127.0.0.1:" + port
		}
		var members []*Member
		for id := paxos.NodeID(1); id <= 3; id++ {
			m, err := Start(Options{Cluster: "test", Self: id, Members: addresses, Dir: dir + "/" + id.String(), Join: true,
				Machine: func() paxos.Machine { return kv.New() }, Log: slog.New(slog.DiscardHandler)})
			require.NoError(t, err)
			members = append(members, m)
		}
		require.NoError(t, members[0].Bootstrap(t.Context()))

		var callers sync.WaitGroup
		for i, m := range members {
			callers.Go(func() {
				for n := range 20 {
					word := fmt.Sprintf("value-%d-%02d", i, n)
					_, err := m.Invoke(t.Context(), "put key "+word)
					assert.NoError(t, err)
					synctrace.Durable(word, 2)
				}
			})
		}
		callers.Wait()
		for _, m := range members {
			require.NoError(t, m.Close())
		}
		synctrace.AllDurable()
	})
}
