package savedrun

import (
	"testing"

	"github.com/stretchr/testify/assert"
)

func TestRareLateStepDoesNotKeepTheWholeWait(t *testing.T) {
	heartbeat, retry := &kindOfStep{Repetition{40, 35}, 3000}, &kindOfStep{Repetition{60, 55}, 1000}
	checkpoint := &kindOfStep{Repetition{3900, 3890}, 3}
	assert.Equal(t, retry.first, firstRound([]*kindOfStep{heartbeat, retry, checkpoint}, 4003))
	assert.Zero(t, firstRound(nil, 0))
}
