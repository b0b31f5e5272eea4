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
		h := &History{Header: Header{Machine: "store", Initial: "nil"}}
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
