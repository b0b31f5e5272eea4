package divergence

import (
	"testing"

	"github.com/stretchr/testify/require"

	"multipaxos/impl/paxos"
)

func TestConvictedMemberDoesNotConfirmItself(t *testing.T) {
	var c comparison
	c.add(2, checksumReport{sum: 1, convicted: true})
	v, _ := c.evaluate(paxos.AddressesOf(2), false)
	require.Zero(t, v.right)
}
