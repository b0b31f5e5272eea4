package narrate

import (
	"testing"

	"github.com/stretchr/testify/assert"

	"multipaxos/impl/paxos"
	"multipaxos/impl/trace"
)

func TestExpiredSessionIsNoEmptyOutput(t *testing.T) {
	describe := func(a paxos.Answer) string {
		return new(Narrator).Describe(&trace.Event{Node: 1, Action: trace.Cancel, Command: &trace.Command{},
			Answers: []paxos.Answer{a}})
	}
	assert.Contains(t, describe(paxos.Answer{ClientID: 1, Seq: 1}), "c1 learns that its session has expired")
	assert.Contains(t, describe(paxos.Answer{ClientID: 1, Seq: 1, Slot: 2}), "c1 gets "+Quote(""))
}
