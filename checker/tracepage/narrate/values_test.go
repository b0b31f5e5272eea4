package narrate

import (
	"fmt"
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"

	"multipaxos/impl/paxos"
)

func TestDifferentValuesReadDifferently(t *testing.T) {
	deposit, long := "deposit alice 50 "+strings.Repeat("s", 85), strings.Repeat("ab ", 100)
	command := func(seq uint64, caller paxos.Address, input string) paxos.Proposal {
		return paxos.Proposal{ClientID: 1, Seq: seq, Caller: caller, Input: input}
	}
	all := []paxos.Proposal{
		command(1, 1, deposit+"a"), command(2, 1, deposit+"a"), command(1, 2, deposit+"a"), command(1, 1, deposit+"b"),
		command(1, 1, long), command(1, 1, long+"c"), {Caller: 1, Disk: 1}, {Caller: 1, Disk: 2}, {Caller: 1}, {},
	}
	for i, a := range all {
		for _, b := range all[:i] {
			assert.NotEqual(t, Rivals{a, b}.Label(a), Rivals{a, b}.Label(b))
			first, second, _ := strings.Cut(Plain(fmt.Sprintf("%v, others %v", a, b)), ", others ")
			assert.NotEqual(t, first, second)
			first, second = QuoteBoth(a.Input, b.Input)
			assert.Equal(t, a.Input == b.Input, first == second)
		}
	}
	assert.Equal(t, "“deposit alice 50”", Plain(all[0].String()))
	assert.Equal(t, "deposit alice 50", Shorten("deposit alice 50 "+strings.Repeat("0", 24)+strings.Repeat("s", 86)))
	assert.Equal(t, "deposit alice 50", Rivals{all[0], all[4]}.Label(all[0]))
}
