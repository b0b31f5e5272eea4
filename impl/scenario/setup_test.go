package scenario

import (
	"fmt"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
)

func TestBootstrapWorksForEverySize(t *testing.T) {
	clusters := []string{"cluster 63"}
	for nodes := 1; nodes <= 9; nodes++ {
		for founders := 1; founders <= nodes; founders++ {
			clusters = append(clusters, fmt.Sprintf("cluster %d founders=%d", nodes, founders))
		}
	}
	for _, cluster := range clusters {
		w := new(World)
		require.NoError(t, w.Command(cluster))
		require.NoError(t, w.Command("quietly bootstrap"), cluster)
		r := w.Members[0].Node.Replica
		for _, m := range w.initialMembers() {
			assert.Equal(t, m.Disk.Disk, r.Voters.DiskOf(m.Address), "%s: %v", cluster, m.Address)
		}
	}
}
