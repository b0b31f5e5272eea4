package member

import (
	"testing"

	"github.com/stretchr/testify/require"
)

// BenchmarkInvoke measures one client of three members whose disks and network are in memory. Each
// command has a slot of its own, so the allocations are those of a whole round of the protocol.
func BenchmarkInvoke(b *testing.B) {
	for _, at := range []string{"leader", "follower"} {
		b.Run(at, func(b *testing.B) {
			c := newCluster(b, 3, nil)
			c.joined()
			node := c.leader()
			if at == "follower" {
				node = node%3 + 1
			}

			m := c.nodes[node]
			b.ReportAllocs()
			for b.Loop() {
				_, err := m.Invoke(b.Context(), "anne")
				require.NoError(b, err)
			}
		})
	}
}
