package linear

import (
	"fmt"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
)

// Without a log, only a search can place an unanswered write. Easy keys must not take its steps.
func TestHotKeyAmongManyKeepsItsVerdict(t *testing.T) {
	const writers, coldKeys = 9, 3000
	for value, want := range map[string]Verdict{"1": Linearizable, "99": Violation} {
		h := &History{Machine: "store", Initial: "nil"}
		var slot uint64
		call := func(client uint64, input string) {
			h.Events = append(h.Events, Event{Kind: Call, Client: client, Seq: 1, Input: input})
		}
		answer := func(client uint64, output string) {
			slot++
			h.Events = append(h.Events, Event{Kind: Return, Client: client, Seq: 1, Output: output, Slot: slot})
		}
		for client := uint64(1); client <= writers; client++ {
			call(client, fmt.Sprint("write hot ", client))
		}
		for client := uint64(2); client <= writers; client++ {
			answer(client, "ok")
		}
		call(writers+1, "read hot")
		answer(writers+1, value)
		for client := uint64(writers + 2); client < coldKeys; client++ {
			call(client, fmt.Sprint("read cold", client))
			answer(client, "nil")
		}

		report, err := Check(h, Options{Timeout: 100 * time.Millisecond})
		require.NoError(t, err)
		assert.Equal(t, want, report.Verdict, "%v", report)
	}
}

// readAfterWrite returns a history in which a read returns the value after an unanswered write of 1.
func readAfterWrite(t *testing.T, machine, value string) *parsedHistory {
	text := "call 1 1 put a 1\ndecided 1 1 1 put a 1\ncall 2 1 get a\nread 2 1 2 ok "
	h := script(t, "kv 1", text+value)
	if machine != "kv" {
		h = script(t, "nil", "call 1 1 write 1\ndecided 1 1 1 write 1\ncall 2 1 read\nread 2 1 2 "+value)
		h.Machine = machine
	}
	require.NoError(t, Validate(h))
	return parse(h)
}

// The other checkers would hide a mistake in Porcupine's part of a verdict.
func TestPorcupineAloneOnTheSlots(t *testing.T) {
	for _, machine := range []string{"kv", "register"} {
		for value, want := range map[string]Verdict{"1": Linearizable, "2": Violation} {
			for _, options := range []Options{{Timeout: time.Second}, {Timeout: 1}, {MaxPartitioned: 1}} {
				p := readAfterWrite(t, machine, value)
				r := newReport(p)
				r.certify(readAfterWrite(t, machine, "1"))
				r.decide(Linearizable, r.checkWhole(p, options, Linearizable), Unknown)
				require.Equal(t, want, r.Verdict, "%v", r)
				require.Equal(t, want, r.Porcupine().Verdict, "%v", r)
				require.Equal(t, options.Timeout == time.Second, r.Porcupine().Comment == searchComments[want], "%v", r)
			}
		}
	}
}

func TestPorcupineAloneInACrossCheck(t *testing.T) {
	for value, want := range map[string]Verdict{"1": Linearizable, "2": Violation} {
		for _, others := range []Verdict{Unknown, Linearizable, Violation} {
			r := &Report{Answered: 1, Verdict: others, Judgements: []Judgement{
				{checker: byInference, IsWhole: true, Verdict: others},
				{checker: byPorcupine, Verdict: others},
				{checker: byPorcupine, IsWhole: true},
			}}
			r.crossCheck(readAfterWrite(t, "kv", value), Options{})
			require.Equal(t, want, r.Porcupine().Verdict)
			require.Equal(t, max(want, others), r.Verdict)
			require.Equal(t, others != Unknown && others != want, r.Disagreement != "")
		}
	}
	report := check(t, script(t, "kv 1", "call 1 1 put a 1\nreturn 1 1 0 ok 1"), Options{CrossCheck: true})
	require.Equal(t, Linearizable, report.Porcupine().Verdict)
}

func TestPorcupineAloneIgnoresWhatWasNotExecuted(t *testing.T) {
	for _, log := range []string{"noop 1", "noop 1\ndecided 1 1 1 put a 1"} {
		h := script(t, "kv 1", "call 1 1 put a 1\n"+log+"\ncall 2 1 get a\nread 2 1 2 ok 1")
		require.Equal(t, Violation, Porcupine(h, Options{}), log)
		require.Equal(t, Linearizable, Porcupine(h, Options{KeepPending: true}), log)
	}
}
