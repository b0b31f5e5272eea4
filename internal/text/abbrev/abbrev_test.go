package abbrev

import (
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
)

func TestAbbreviateLongTokens(t *testing.T) {
	short := strings.Repeat("a", 59)
	assert.Equal(t, `"deposit 1 ab-_ab-_…" `+short, Tokens(`"deposit 1 `+strings.Repeat("ab-_", 15)+`" `+short))
}
