package txtar

import (
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
)

func TestParse(t *testing.T) {
	files := []File{{"a", "1\n-- no marker\n", 3}, {"b", "", 6}}
	assert.Equal(t, files, Parse(Format("a comment\n", files)))
	assert.Equal(t, []File{{"a", "1\r\n", 2}, {"b", "2", 4}}, Parse("-- a -- \r\n1\r\n-- b --\r\n2"))
}

// Appending each line to its section would allocate 80 GB here.
func TestParseArchiveAllocatesLittle(t *testing.T) {
	lines := strings.Repeat(strings.Repeat("x", 15)+"\n", 100_000)
	text := lines + "-- a --\n" + lines + "-- b --\n"
	var files []File
	assert.Less(t, testing.AllocsPerRun(1, func() { files = Parse(text) }), 10.0)
	assert.True(t, slices.Equal([]File{{"a", lines, 100_002}, {"b", "", 200_003}}, files))
}
