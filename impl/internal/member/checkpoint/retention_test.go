package checkpoint

import (
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"multipaxos/impl/internal/member/base"
	"multipaxos/impl/internal/member/membertest"
	"multipaxos/impl/paxos"
)

func TestRetention(t *testing.T) {
	const checkpoint, all = 101, 1000 * membertest.MaxCommand
	r, large := &paxos.Replica{First: 1}, paxos.Proposal{Input: strings.Repeat("x", membertest.MaxCommand)}
	for slot := range paxos.Slot(checkpoint) {
		r.Decisions.Put(slot+1, large)
	}
	for want, rule := range map[paxos.Slot]retention{
		3:   {window: 3, pinned: base.NoSlot, maxBytes: all},
		16:  {window: 1000, pinned: base.NoSlot, maxBytes: all},
		20:  {missing: 81, missingBytes: all, pinned: base.NoSlot, maxBytes: all},
		30:  {missingBytes: 30 * membertest.MaxCommand, pinned: base.NoSlot, maxBytes: all},
		40:  {pinned: 61, maxBytes: all},
		50:  {pinned: 1, maxBytes: 50 * membertest.MaxCommand},
		100: {pinned: 1, maxBytes: all},
	} {
		slots, size := rule.apply(r, checkpoint)
		require.Equal(t, want, slots)
		require.Equal(t, int(want)*(membertest.MaxCommand+recordOverhead), size)
	}
}
