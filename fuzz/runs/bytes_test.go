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

func TestReadInputAcceptsWhatGoAccepts(t *testing.T) {
	const header, value = "go test fuzz v1\n", `[]byte("a\")")`
	path := filepath.Join(t.TempDir(), "input")
	read := func(text string) ([]byte, error) {
		assert.NoError(t, os.WriteFile(path, []byte(text), 0o644))
		return ReadInput(path)
	}
	for _, text := range []string{
		header + value + "\n", header + value, "go test fuzz v1\r\n" + value + "\r\n",
		header + "\n\n\t" + value + " \n\n",
		header + value + ` // from "a report"`, header + `[] byte( "a\")", )`, header + "[]byte(`a\")`)",
	} {
		input, err := read(text)
		assert.NoError(t, err, "%q", text)
		assert.Equal(t, `a")`, string(input))
	}
	for _, text := range []string{
		header, value, header + value + "\n" + value, header + `string("a")`, header + `[]byte("\q")`,
		"go test fuzz v2\n" + value,
	} {
		_, err := read(text)
		assert.ErrorContains(t, err, "not a corpus file", "%q", text)
	}
}
