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

// A Wipe follows a Crash whose text may or may not announce it.
func TestCrashDoesNotPromiseThatTheDiskSurvives(t *testing.T) {
	for text, want := range map[string]string{
		"":                   "N1 crashes: its memory is erased.",
		"and loses its disk": "N1 crashes and loses its disk: its memory is erased.",
	} {
		assert.Equal(t, want, new(Narrator).Describe(&trace.Event{Node: 1, Action: trace.Crash, Text: text}))
	}
}
