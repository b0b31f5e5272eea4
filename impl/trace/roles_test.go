package trace

import (
	"encoding/json"
	"reflect"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"multipaxos/impl/paxos"
	"multipaxos/internal/testutil/onefield"
)

func TestEveryFieldOfARoleIsRecorded(t *testing.T) {
	for _, p := range onefield.Pairs[State]() {
		assert.False(t, Equal(p.Zero, p.Changed), "Diff ignores %s", p.Name)
		zero, err := json.Marshal(&p.Zero)
		require.NoError(t, err)
		changed, err := json.Marshal(&p.Changed)
		require.NoError(t, err)
		assert.NotEqual(t, string(zero), string(changed), "a trace omits %s", p.Name)

		// The recorder's copy must have the field too, or every later event would repeat it.
		var kept State
		c := &codec{header: Header{Version: Version}}
		_, err = c.encodeLine(func() {
			c.open()
			c.state(&kept, &p.Changed)
			c.close()
		})
		require.NoError(t, err)
		assert.Empty(t, Diff(p.Changed, kept), p.Name)
	}
}

// The generator leaves out the Requester, so a new field of that role must be added by hand.
func TestEveryFieldOfARequesterIsRecorded(t *testing.T) {
	assert.Len(t, onefield.Pairs[struct{ Role paxos.Requester }](), reflect.TypeFor[Requester]().NumField())
}
