package textfile

import (
	"testing"

	"github.com/stretchr/testify/assert"
)

func TestPartInAnotherEncodingIsRefused(t *testing.T) {
	const mark, wide, narrow = "\xff\xfe", "a\x00:\x00o\x00k\x00\n\x00", "ab:ok\n"
	for file, isWhole := range map[string]bool{
		narrow + narrow: true, mark + wide + wide: true, narrow + "\x00\x00\xff" + narrow: true,
		narrow + wide: false, narrow + wide[2:]: false,
		mark + wide + narrow: false, mark + narrow + wide: false,
		"\ufeff" + narrow + "\x00" + narrow: true, "\ufeff" + narrow + wide + narrow: false,
	} {
		text, err := DecodeParts(file, ":ok")
		assert.Equal(t, isWhole, err == nil, "%q", file)
		assert.Equal(t, string(Decode([]byte(file))), text)
	}
}

func TestCarriageReturnMustNotHideALine(t *testing.T) {
	assert.ErrorContains(t, Check("f", Plain("a\n# b\rc\n"), "text"), "f:2: line ends in a carriage return alone")
	assert.NoError(t, Check("f", Plain("a\r\r\nb\r\n"), "text"))
}
