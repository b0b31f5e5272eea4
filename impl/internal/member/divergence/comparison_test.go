package divergence

import (
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"multipaxos/impl/paxos"
)

func TestChecksumComparisonVerdicts(t *testing.T) {
	type reports = []checksumReport // of N1, N2, and so on
	set := paxos.AddressesOf
	for name, test := range map[string]struct {
		members int
		reports reports
		want    verdict
	}{
		"majority":         {3, reports{{sum: 1}, {sum: 2}, {sum: 1}}, verdict{right: set(1, 3), wrong: set(2)}},
		"too few":          {5, reports{{sum: 1}, {sum: 1}}, verdict{}},
		"tie":              {3, reports{{sum: 1}, {sum: 2}}, verdict{undecided: set(1, 2)}},
		"plurality":        {5, reports{{sum: 1}, {sum: 2}, {sum: 2}}, verdict{undecided: set(1, 2, 3)}},
		"all agree":        {2, reports{{sum: 1}, {sum: 1, source: 1}}, verdict{right: set(1, 2)}},
		"copy is no vote":  {3, reports{{sum: 1}, {sum: 2}, {sum: 2, source: 2}}, verdict{undecided: set(1, 2, 3)}},
		"copies of absent": {3, reports{{sum: 1, source: 3}, {sum: 1, source: 3}}, verdict{}},
		"copy moved on": {3, reports{{sum: 1}, {sum: 2}, {sum: 2, source: 1}},
			verdict{right: set(2, 3), wrong: set(1)}},
		"panic has spread": {3, reports{{sum: 1, since: 1}, {sum: 2, since: 1, lastPanic: 5},
			{sum: 2, source: 2, since: 7}}, verdict{wrong: set(2, 3)}},
		"convicted earlier": {3, reports{{sum: 1, convicted: true}, {sum: 2}, {sum: 2, source: 2}},
			verdict{wrong: set(1)}},
		"the same state without a panic": {4, reports{{sum: 1, since: 1}, {sum: 2, since: 1, lastPanic: 5},
			{sum: 2, since: 1}}, verdict{undecided: set(1, 2, 3)}},
		"an older binary is no witness": {2, reports{{sum: 1}, {sum: 2, since: 1, lastPanic: 5}},
			verdict{undecided: set(1, 2)}},
		"nobody contradicts the convicted": {3, reports{{sum: 1, convicted: true}}, verdict{}},
		"both panicked": {2, reports{{sum: 1, since: 1, lastPanic: 5}, {sum: 2, since: 1, lastPanic: 5}},
			verdict{undecided: set(1, 2)}},
		"witness since that slot": {2, reports{{sum: 1, since: 5}, {sum: 2, since: 1, lastPanic: 5}},
			verdict{wrong: set(2)}},
		"no witness": {2, reports{{sum: 1, since: 6}, {sum: 2, since: 1, lastPanic: 5}}, verdict{undecided: set(1, 2)}},
		"majority outweighs a panic": {3, reports{{sum: 1, since: 1}, {sum: 2, since: 1, lastPanic: 5},
			{sum: 2, since: 6}}, verdict{right: set(2, 3), wrong: set(1)}},
	} {
		var c comparison
		var members paxos.Addresses
		for i := range test.members {
			members = members.With(paxos.NodeID(i + 1))
		}
		for i, r := range test.reports {
			_, from, parsed, ok := parseReport(formatReport(9, paxos.NodeID(i+1), r))
			require.True(t, ok)
			c.add(from, parsed)
		}
		got, _ := c.evaluate(members, true)
		assert.Equal(t, test.want, got, name)
	}
}

func TestReportsOfOlderBinariesAreParsedAndInvalidOnesIgnored(t *testing.T) {
	slot, from, r, ok := parseReport("state 9 N63 ab")
	require.Equal(t, []any{paxos.Slot(9), paxos.MaxAddress, checksumReport{sum: 0xab}, true}, []any{slot, from, r, ok})
	for _, text := range []string{"state 9 N2", "state 0 N2 ab", "state 9 N0 ab", "state 9 N64 ab"} {
		_, _, _, ok := parseReport(text)
		require.False(t, ok, text)
	}
}
