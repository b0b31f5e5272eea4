package runs

import (
	"os"
	"path/filepath"
	"testing"

	"github.com/stretchr/testify/assert"
)

func TestBytesChoosesZeroAfterInputEnds(t *testing.T) {
	c := NewBytes([]byte{255, 128, 255, 255, 0})
	assert.Equal(t, []int{1, 50, 9999, 0, 0},
		[]int{c.Choose(2), c.Choose(100), c.Choose(10000), c.Choose(256), c.Choose(3)})
	assert.Zero(t, c.Left())
}

// Like Go's fuzzer, ReadInput accepts CRLF and a missing final newline.
func TestReadInputToleratesLineEndings(t *testing.T) {
	path := filepath.Join(t.TempDir(), "input")
	for _, text := range []string{"go test fuzz v1\n[]byte(\"a\\n\")\n", "go test fuzz v1\r\n[]byte(\"a\\n\")\r\n",
		"go test fuzz v1\n[]byte(\"a\\n\")"} {
		assert.NoError(t, os.WriteFile(path, []byte(text), 0o644))
		input, err := ReadInput(path)
		assert.NoError(t, err, "%q", text)
		assert.Equal(t, "a\n", string(input))
	}
}
