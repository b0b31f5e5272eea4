package markdown

import (
	"math/rand/v2"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
)

func TestTable(t *testing.T) {
	text := Header("", Right("n"), []string{"a", "b"}, []Right{"c"}) +
		Row(Code("x || y"), 7, []string{Code(""), "two\nlines"}, 1.5)
	require.Equal(t, "| | n | a | b | c |\n|---|--:|---|---|--:|\n| `x \\|\\| y` | 7 |  | two lines | 1.5 |\n", text)
	require.Equal(t, [][]string{{"", "n", "a", "b", "c"}, {"`x || y`", "7", "", "two lines", "1.5"}},
		Rows("before\n\n"+text+"\nafter\n"))
}

func TestRowsReadsWhatRowWrites(t *testing.T) {
	const alphabet = `a|\ `
	r := rand.New(rand.NewPCG(1, 0))
	for range 1000 {
		cells := make([]string, 1+r.IntN(4))
		for i := range cells {
			for range r.IntN(5) {
				cells[i] += string(alphabet[r.IntN(len(alphabet))])
			}
			cells[i] = strings.TrimSpace(cells[i])
		}
		require.Equal(t, [][]string{cells}, Rows(Row(cells)))
	}
}
