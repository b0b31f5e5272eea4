package textfile

import (
	"slices"
	"testing"

	"github.com/stretchr/testify/assert"
)

func TestTallyFindsWordsThatDecodingHasLost(t *testing.T) {
	const mark, wide, narrow = "\xff\xfe", "a\x00:\x00o\x00k\x00\n\x00", "ab:ok\n"
	for file, isWhole := range map[string]bool{
		narrow + narrow: true, mark + wide + wide: true, narrow + "\x00\x00\xff" + narrow: true,
		narrow + wide: false, narrow + wide[2:]: false,
		mark + wide + narrow: false, mark + narrow + wide: false,
		"\ufeff" + narrow + "\x00" + narrow: true, "\ufeff" + narrow + wide + narrow: false,
	} {
		for size := 1; size <= len(file); size++ { // A word may span several writes.
			tally := NewTally(":ok")
			for part := range slices.Chunk([]byte(file), size) {
				_, _ = tally.Write(part)
			}
			assert.Equal(t, isWhole, tally.Check(string(Decode([]byte(file)))) == nil, "%q in parts of %d", file, size)
		}
	}
}

func TestCarriageReturnMustNotHideALine(t *testing.T) {
	assert.ErrorContains(t, Check("f", Plain("a\n# b\rc\n"), "text"), "f:2: line ends in a carriage return alone")
	assert.NoError(t, Check("f", Plain("a\r\r\nb\r\n"), "text"))
}
