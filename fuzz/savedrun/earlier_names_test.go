package savedrun

import (
	"testing"

	"github.com/stretchr/testify/assert"
)

func TestRuleReplaysUnderItsEarlierName(t *testing.T) {
	for _, c := range []struct {
		saved, rerun string
		isSame       bool
	}{
		{"Progress: still votes", "FallsQuiet: still votes", true},
		{"Linearizability: not in order", "SlotOrder: not in order", true},
		{"FallsQuiet: still votes", "FallsQuiet: still votes", true},
		{"FallsQuiet: still votes", "Progress: no response", false},
		{"Liveness: lags", "FallsQuiet: still votes", false},
	} {
		for _, wrongStep := range []string{"", "Refinement: event 7"} {
			saved, rerun := &File{Failure: c.saved}, &File{Failure: c.rerun}
			if wrongStep != "" {
				saved.Meta, rerun.Meta = Meta{Failure: wrongStep, Then: c.saved}, Meta{Failure: wrongStep, Then: c.rerun}
			}
			assert.Equal(t, c.isSame, Replayed{Saved: saved, Rerun: rerun}.Reproduced(), c)
			assert.Equal(t, c.isSame, len(differences(saved, rerun)) == 0, c)
		}
	}
}
