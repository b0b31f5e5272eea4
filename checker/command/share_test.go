package command

import (
	"testing"

	"github.com/stretchr/testify/assert"

	"multipaxos/internal/testutil/testenv"
)

func TestLongShareCommand(t *testing.T) {
	testenv.Need(t, testenv.Release)
	t.Chdir("../..")
	code, stdout, stderr := check(t, "dev", "share", "--runs", "10", "alone")
	assert.Equal(t, 0, code, stderr)
	assert.Contains(t, stdout, "| alone | 3839 | random schedules | 10 | ")
	code, _, stderr = check(t, "dev", "share", "--runs", "0")
	assert.Equal(t, 2, code)
	assert.Contains(t, stderr, "must be at least 1")
	code, _, stderr = check(t, "dev", "share", "nowhere")
	assert.Equal(t, 2, code)
	assert.Contains(t, stderr, `unknown model "nowhere"; use one of [alone alonecrash pair paircrash]`)
}
