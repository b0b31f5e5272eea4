package runs

import (
	"testing"

	"github.com/stretchr/testify/assert"
)

// make would expand a dollar sign, even within quotes.
func TestOnlyPlainPathsGoThroughMake(t *testing.T) {
	assert.Equal(t, "make try REPLAY=out/a-1.txtar", CommandToReplay("out/a-1.txtar"))
	assert.Equal(t, "go run ./fuzz/internal/cmd/try -replay 'my $(runs)/a.txtar'",
		CommandToReplay("my $(runs)/a.txtar"))
}
