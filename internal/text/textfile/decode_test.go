package textfile

import (
	"io"
	"path/filepath"
	"strings"
	"testing"
	"testing/iotest"
	"unicode/utf8"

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

// Readers refuse invalid UTF-8. If invalid UTF-16 became valid, they would take different values
// for equal.
func TestInvalidUTF16StaysInvalid(t *testing.T) {
	long := strings.Repeat("a\x00", 100_000)
	for name, saved := range map[string]string{
		"low surrogate":     "\xff\xfe" + "\x80\xdc" + "b\x00",
		"high surrogate":    "\xfe\xff" + "\xd8\x3d" + "\x00b",
		"after a long text": "\xff\xfe" + long + "\x80\xdc" + long,
		"half a pair":       "\xff\xfe" + "a\x00" + "\x3d\xd8",
		"odd length":        "\xff\xfe" + "a\x00" + "b",
	} {
		assert.False(t, utf8.Valid(Decode([]byte(saved))), name)
		streamed, err := io.ReadAll(NewReader(iotest.OneByteReader(strings.NewReader(saved))))
		require.NoError(t, err, name)
		assert.False(t, utf8.Valid(streamed), name)
	}
}

func TestUTF8KeepsTheReplacementCharacter(t *testing.T) {
	want := strings.Repeat("a\ufffd", 10_000)
	for _, saved := range []string{want, "\ufeff" + want} {
		assert.Equal(t, want, string(Decode([]byte(saved))))
		streamed, err := io.ReadAll(NewReader(strings.NewReader(saved)))
		require.NoError(t, err)
		assert.Equal(t, want, string(streamed))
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
		assert.ErrorContains(t, Check("f", Plain(text), "text"), "f:1: line ends in a carriage return alone", text)
	}
	for _, text := range []string{"a\r", "a\r\n", "10%\r100%\nb\n"} {
		assert.NoError(t, CheckLineEnds(text), text)
	}
}
