package abbrev

import (
	"strings"
	"testing"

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
