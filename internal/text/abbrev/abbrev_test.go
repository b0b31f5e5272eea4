package abbrev

import (
	"strings"
	"testing"
	"unicode/utf8"

	"github.com/stretchr/testify/assert"
)

func TestAbbreviateLongTokens(t *testing.T) {
	short := strings.Repeat("a", 59)
	assert.Equal(t, `"deposit 1 ab-_ab-_…" `+short, Tokens(`"deposit 1 `+strings.Repeat("ab-_", 15)+`" `+short))
}

func TestShowSpaces(t *testing.T) {
	for _, c := range []struct{ found, want, shown string }{
		{"ok 1 ", "ok 1", `"ok 1 " | "ok 1"`},
		{"ok 1", "ok  1", `"ok 1" | "ok  1"`},
		{"ok\u00a01", "ok 1", `"ok\u00a01" | "ok 1"`},
		{"a,b", "a, b", `"a,b" | "a, b"`},
		{"ok 2", "ok 1", `ok 2 | ok 1`},
		{`"a "`, `"a"`, `"a " | "a"`},
	} {
		found, want := ShowSpaces(c.found, c.want)
		assert.Equal(t, c.shown, found+" | "+want)
	}
}

func TestCutsLieBetweenCharacters(t *testing.T) {
	for _, c := range []string{"a", "я", "語", "🎉", "e\u0301", "👍🏽", "🇯🇵", "👩\u200d🔬", `\u200d`, `\xff`, `\\`, `\"`} {
		text := strings.Repeat(c, 40)
		for length := 20; length < 30; length++ {
			short := Truncate(text, length)
			assert.Equal(t, strings.Repeat(c, (length-1)/utf8.RuneCountInString(c))+"…", short)

			a, b := Contrast(text+"1", text+"2", length)
			assert.Equal(t, "…1 …2", strings.ReplaceAll(a+" "+b, c, ""))
		}
		assert.Equal(t, text, Truncate(text, utf8.RuneCountInString(text)))
	}
}
