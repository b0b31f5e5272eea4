package optext

import (
	"math/rand/v2"
	"testing"

	"github.com/stretchr/testify/require"
)

func TestQuoteAndTextAreInverse(t *testing.T) {
	random := rand.New(rand.NewPCG(1, 1))
	for range 2000 {
		text := make([]byte, random.IntN(6))
		for i := range text {
			text[i] = `a1 "[]\-.n:`[random.IntN(11)]
		}
		back, ok := Text(Quote(string(text)))
		require.True(t, ok)
		require.Equal(t, string(text), back)
	}
	for _, word := range []string{Nil, "true", "3", "-1", "[a]", ""} {
		_, ok := Text(word)
		require.False(t, ok, word)
	}
	require.Equal(t, `"nil"`, Quote(Nil), "a string must differ from nil")
	require.Equal(t, `"3"`, Quote("3"))
}

func TestSplitKeepsWordsWhole(t *testing.T) {
	words := []string{"cas", Quote(`a "b] c`), List("1", List(Quote("x y")), "2"), "3"}
	text := words[0] + " " + words[1] + " " + words[2] + " " + words[3]
	require.Equal(t, words, Split(text))
	items, ok := Items(words[2])
	require.True(t, ok)
	require.Equal(t, []string{"1", `["x y"]`, "2"}, items)
	require.Empty(t, Split(""))
	for _, bad := range []string{"]", "[", `"`, `"\`, " ", "  a"} {
		Split(bad)
	}
}
