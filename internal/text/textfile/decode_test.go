package textfile

import (
	"io"
	"path/filepath"
	"strings"
	"testing"
	"testing/iotest"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"multipaxos/internal/testutil/saveas"
)

func TestSavedFormsGiveTheSameText(t *testing.T) {
	want := strings.Repeat("put café 😀\n", 1000)
	for name, saved := range saveas.Variants(want) {
		assert.Equal(t, want, Plain(saved), name)
		streamed, err := io.ReadAll(NewReader(iotest.OneByteReader(strings.NewReader(saved))))
		require.NoError(t, err, name)
		assert.Equal(t, Decode([]byte(saved)), streamed, name)
	}
}

func TestInvalidBytesStayDifferent(t *testing.T) {
	for _, text := range []string{"", "\xff", "\xef\xbb", "a\xff\xfe", "\xe9 \xe8", "\x1f\x8b\b\x00"} {
		assert.Equal(t, text, string(Decode([]byte(text))))
		assert.Equal(t, text, string(Decode([]byte("\ufeff"+text))))
	}
}

// Decoding shortens a text. One that was cut off at the limit must not pass for a whole one.
func TestLimitHoldsInEveryForm(t *testing.T) {
	path := filepath.Join(t.TempDir(), "f")
	for name, saved := range saveas.Variants("0123456789") {
		require.NoError(t, Write(path, saved))
		for limit, want := range map[int64]string{7: "01234567", 10: "0123456789"} {
			text, err := ReadLimited(path, limit)
			require.NoError(t, err, name)
			assert.Equal(t, want, string(text), name)
		}
	}
	tooLarge := "\r\n" + strings.Repeat("x", MaxSize-2) + "\n"
	assert.ErrorContains(t, Check("f", Plain(tooLarge), "text"), "f:1: file is larger")
}

func TestCarriageReturnAloneIsRefused(t *testing.T) {
	for _, text := range []string{"# a\rb", "# a\rb\r", "# a\rb\r\n"} {
		assert.ErrorContains(t, Check("f", Plain(text), "text"), "f:1: lines end in a carriage return alone", text)
	}
	for _, text := range []string{"a\r", "a\r\n", "10%\r100%\nb\n"} {
		assert.NoError(t, CheckLineEnds(text), text)
	}
}
