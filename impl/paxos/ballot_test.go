package paxos

import (
	"testing"

	"github.com/stretchr/testify/require"
)

// replacedTwice is a membership history in which N1 has three disks, and is removed in between.
var replacedTwice = Voters{{1, 11, 0}, {1, 12, 10}, {1, 0, 20}, {1, 13, 30}, {2, 21, 0}}

func TestDisksOfAMemberShareNoBallot(t *testing.T) {
	owner := map[Ballot]DiskID{}
	for _, disk := range []DiskID{11, 12, 13} {
		n := &Node{Self: 1, Disk: disk, Replica: &Replica{Voters: replacedTwice}}
		for after := range uint64(4 * ballotStride) {
			b := n.nextBallot(after)
			if other, used := owner[b]; b.N <= after || b.N > after+2*ballotStride || used && other != disk {
				t.Fatalf("disk %d takes %v after %d; disk %d owns it", disk, b, after, other)
			}
			owner[b] = disk
		}
	}
	require.Equal(t, DiskID(11), owner[Ballot{1, 1}])
	require.Equal(t, DiskID(12), owner[Ballot{10_001, 1}])
	require.Equal(t, DiskID(13), owner[Ballot{10_002, 1}])
}

type emptyMachine struct{}

func (emptyMachine) Apply(string) string  { return "" }
func (emptyMachine) Snapshot() string     { return "" }
func (emptyMachine) Restore(string) error { return nil }

// campaigns reports whether N1 tries to lead when it starts on a disk with these voters.
func campaigns(voters Voters, disk DiskID, slot Slot) bool {
	config := &Config{ID: 1, Members: []Address{1, 2}, NewMachine: func() Machine { return emptyMachine{} }}
	var out Out
	n := NewNode(config, 1, Durable{Disk: disk, Slot: slot, First: slot, State: State{Voters: voters}}, false, &out)
	n.Fire(Timer{Role: n.Replica.ID(), Kind: ElectionTimeout}, &out)
	return n.Leader.Scout != nil
}

// A superseded disk still votes until the change takes effect. If it led then, it could send an
// Accept for a slot of its successor, in a ballot that a stored vote has there.
func TestSupersededDiskDoesNotLead(t *testing.T) {
	require.True(t, campaigns(Voters{{1, 11, 0}, {2, 21, 0}}, 11, 5))
	require.False(t, campaigns(Voters{{1, 11, 0}, {1, 12, 10}, {2, 21, 0}}, 11, 5))
}

func TestDiskWithoutBallotNumbersDoesNotLead(t *testing.T) {
	var voters Voters
	for k := range Slot(ballotStride + 1) {
		voters = append(voters, Voter{1, DiskID(k + 1), k})
	}
	require.True(t, campaigns(voters[:ballotStride], ballotStride, ballotStride))
	require.False(t, campaigns(voters, ballotStride+1, ballotStride))
}
