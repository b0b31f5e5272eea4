package refine

import (
	"testing"

	"github.com/stretchr/testify/assert"
)

func TestNewClientWithALargeIDHasNotExpired(t *testing.T) {
	const client = -7 // a ClientID with its highest bit set
	assert.Zero(t, skipsUpTo(nil, lastExpired(nil), client))
}
