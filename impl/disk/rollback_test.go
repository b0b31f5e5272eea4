package disk

import (
	"testing"

	"github.com/stretchr/testify/require"

	"multipaxos/impl/paxos"
)

// An older release would forget the promise of a disk that its checkpoint calls a learner. Any other
// directory must stay open to it, wherever the node has stopped.
func TestOnlyALearnerWithAPromiseKeepsOlderReleasesOut(t *testing.T) {
	for _, voting := range []paxos.DiskID{node.Disk, node.Disk + 1} {
		for operations, synced := 0, false; !synced; operations++ {
			files := &flaky{left: -1}
			log := must(Create(files, node))
			state := paxos.State{Voters: paxos.Voters{{Address: node.Address, Disk: voting}}}
			log.Append([]paxos.Write{paxos.Checkpointed{Slot: 1, First: 1, State: state},
				paxos.Promised{BallotNum: paxos.Ballot{N: 1, Leader: 1}}})
			files.left = operations
			synced = log.Sync() == nil

			if names := must(files.Memory.List()); voting == node.Disk {
				require.NotContains(t, names, guardName)
			} else if synced {
				require.Contains(t, names, guardName)
			}
		}
	}
}

func TestLogOfLastReleaseOpensUnderItsIdentity(t *testing.T) {
	files := &Memory{}
	name, content := LastRelease(node)
	must(must(files.Create(name)).Write(content))
	require.True(t, must(Open(files, node)).Aged())
}
