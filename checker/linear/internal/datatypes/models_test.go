package datatypes

import (
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
)

// The checkers are only as correct as the models, so this test pins each model's responses.
func TestMachineResponses(t *testing.T) {
	for machine, test := range map[string]struct{ initial, run string }{
		"counter": {"0", "read 0, add 5 ok, add -2 ok, read 3, add 9223372036854775807 fail, read 3"},
		"set": {"[]",
			"read [], insert b ok, insert a ok, insert b ok, read [a b], remove b ok, remove b ok, read [a]"},
		"queue": {"[]", "dequeue nil, enqueue 1 ok, enqueue 2 ok, dequeue 1, dequeue 2, dequeue nil"},
		"unordered-queue": {"nil",
			"dequeue 1 fail, enqueue 1 ok, enqueue 2 ok, dequeue 2 ok, dequeue 2 fail, dequeue 1 ok"},
		"register":     {"nil", "read nil, write 3 ok, read 3"},
		"cas-register": {"0", "cas 1 2 fail, cas 0 2 ok, read 2"},
		"store": {"nil",
			"append x [1] ok, append x 2 ok, read x [[1] 2], write y a ok, append y b ok, read y ab, delete y ok, read y nil, append y 1 ok, cas y [1] 2 ok, read y 2, append y 1 fail"},
		"transactions": {"0",
			"[w x 1] [r x] [r y] 1 0, [w y 5] [append x 1] fail, [r y] 0, [cas x 1 2] ok, [r x] 2"},
		"accounts":       {"a=3", "transfer a b 4 fail, transfer a b 2 ok, read a=1 b=2, transfer a b 1 ok, read b=3"},
		"accounts-debts": {"a=3", "transfer a b 4 ok, read a=-1 b=4"},
		"mutex":          {"free", "release fail, acquire ok, acquire fail, release ok"},
	} {
		model := Models()[machine]
		s, err := model.Restore(test.initial)
		require.NoError(t, err)
		for step := range strings.SplitSeq(test.run, ", ") {
			found := false
			for i := range step { // Split the step into a valid operation and its response.
				if input, want := step[:i], strings.TrimPrefix(step[i:], " "); !found && step[i] == ' ' &&
					model.Knows(input) && (machine != "transactions" || !strings.HasPrefix(want, "[")) {
					found = true
					require.Equal(t, want, s.Apply(input), "%s: %s", machine, step)
				}
			}
			require.True(t, found, step)
		}
	}
}
