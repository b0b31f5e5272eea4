package trace_test

import (
	"testing"

	"github.com/stretchr/testify/assert"

	"multipaxos/impl/paxos"
	"multipaxos/impl/trace"
)

func TestOnlyTheInitialStateOfAScenarioIsACleanStart(t *testing.T) {
	var h trace.Header
	var e trace.Event
	var state *paxos.State
	for name, edit := range map[string]func(){
		"":                     func() {},
		"a real cluster":       func() { h.Run = map[string]string{"cluster": "bank"} },
		"no disk":              func() { e.Durable = nil },
		"a later checkpoint":   func() { e.Durable.Slot = 2 },
		"an executed command":  func() { state.Sessions = paxos.Sessions{{ClientID: 1}} },
		"a missing member":     func() { state.Voters = state.Voters[:1] },
		"another member":       func() { state.Voters[1].Address = 3 },
		"a member votes later": func() { state.Voters[1].From = 5 },
		"a member has no vote": func() { state.Voters[1].Disk = 0 },
		"a shared disk":        func() { state.Voters[1].Disk = 7 },
	} {
		h = trace.Header{Nodes: []paxos.Address{1, 2, 3}, Founders: []paxos.Address{1, 2},
			Run: map[string]string{trace.ScenarioKey: "true"}}
		e = trace.Event{Seq: 1, Node: 1, Action: trace.Start, Durable: &paxos.Durable{Disk: 7, Slot: 1}}
		state = &e.Durable.State
		state.Voters = paxos.Voters{{Address: 1, Disk: 7}, {Address: 2, Disk: 8}}
		edit()
		assert.Equal(t, name == "", h.StartsClean(e.Durable), name)
	}
}
