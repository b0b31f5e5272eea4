package seats

import (
	"math/rand/v2"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"multipaxos/impl/paxos"
)

func TestMajorityFollowsTheDecidedChanges(t *testing.T) {
	v := paxos.Voters{
		{Address: 1, Disk: 1},
		{Address: 2, Disk: 2},
		{Address: 3, Disk: 3}, {Address: 3, Disk: 9, From: 20}, // N3 gets a new disk
		{Address: 4, Disk: 4}, {Address: 4, From: 10}, // N4 leaves
	}
	for _, c := range []struct {
		set      paxos.Addresses
		slot     paxos.Slot
		majority bool
	}{
		{paxos.AddressesOf(1, 2), 9, false},
		{paxos.AddressesOf(1, 2, 4), 9, true},
		{paxos.AddressesOf(1, 2), 10, true},
		{paxos.AddressesOf(1, 4), 10, false},
		{paxos.AddressesOf(1, 3), 19, false},
		{paxos.AddressesOf(1, 3), 20, true},
	} {
		assert.Equal(t, c.majority, IsMajorityFrom(v, c.set, c.slot), "%v from slot %d", c.set, c.slot)
	}
	assert.False(t, AreAllFrom(v, paxos.AddressesOf(1, 2, 3), 19))
	assert.False(t, AreAllFrom(v, paxos.AddressesOf(1, 2, 4), 20))
	assert.True(t, AreAllFrom(v, paxos.AddressesOf(1, 2, 3), 20))
}

// Saved runs keep their course only while the two counts agree for the unchanged protocol.
func TestSeatsAgreeWithTheProtocol(t *testing.T) {
	r := rand.New(rand.NewPCG(1, 0))
	for range 5000 {
		var v paxos.Voters
		for a := paxos.Address(1); a <= 5; a++ {
			for from := range paxos.Slot(6) {
				if r.IntN(3) == 0 {
					v = append(v, paxos.Voter{Address: a, Disk: paxos.DiskID(r.IntN(3)), From: from})
				}
			}
		}
		set, slot := paxos.Addresses(r.IntN(64)), paxos.Slot(r.IntN(7))
		a, disk := paxos.Address(1+r.IntN(5)), paxos.DiskID(r.IntN(3))
		require.Equal(t,
			[]any{v.Members(slot), v.MembersFrom(slot), v.IsQuorumFrom(set, slot), v.DiskOf(a), v.Votes(a, disk, slot)},
			[]any{Members(v, slot), MembersFrom(v, slot), IsMajorityFrom(v, set, slot), LatestDisk(v, a),
				Holds(v, a, disk, slot)},
			"%v in slot %d of %#v", set, slot, v)
	}
}
