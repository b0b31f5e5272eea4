package markdown

import (
	"testing"

	"github.com/stretchr/testify/require"
)

func TestTable(t *testing.T) {
	text := Header("", Right("n"), []string{"a", "b"}, []Right{"c"}) +
		Row(Code("x || y"), 7, []string{Code(""), "two\nlines"}, 1.5)
	require.Equal(t, "| | n | a | b | c |\n|---|--:|---|---|--:|\n| `x \\|\\| y` | 7 |  | two lines | 1.5 |\n", text)
}
