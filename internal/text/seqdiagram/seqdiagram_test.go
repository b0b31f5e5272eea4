package seqdiagram

import (
	"testing"

	"github.com/stretchr/testify/assert"
)

func TestRows(t *testing.T) {
	for _, test := range []struct {
		want string
		draw func(*Row)
	}{
		{"   ├─────┼────▶●  ", func(r *Row) { r.Arrow(0, 2); r.Mark(2, "●") }},
		{"   │◀────┼─────┤  ", func(r *Row) { r.Arrow(2, 0) }},
		{"   ───────────▶│  ", func(r *Row) { r.Mark(0, " "); r.Mark(1, " "); r.Arrow(0, 2) }},
		{"   │x────┤     │  ", func(r *Row) { r.Lost(1, 0) }},
		{"   │     x     │  ", func(r *Row) { r.Lost(1, 1) }},
		{"   │───Ask────▶│  ", func(r *Row) { r.LabeledArrow(0, 2, "Ask") }},
		{"   │◀A…──│     │  ", func(r *Row) { r.LabeledArrow(1, 0, "Ask") }},
		{"  N1   N10     │  ", func(r *Row) { r.Title(0, "N1"); r.Title(1, "N10") }},
		{"   │     │     ● crash", func(r *Row) { r.Mark(2, "● crash") }},
		{"   │     │     │  ", func(r *Row) { r.Arrow(-1, 1); r.Lost(0, 3); r.LabeledArrow(0, 3, "a"); r.Mark(-1, "●") }},
	} {
		row := Centered(3, 6).Lifelines()
		test.draw(row)
		assert.Equal(t, test.want, row.String())
	}
}

func TestTruncateKeepsEscapesAndAccents(t *testing.T) {
	for text, want := range map[string]string{
		"abcdef":        "abcdef",
		"abcdefg":       "abcde…",
		`"ab\x00cd"`:    `"ab…`,
		"abcde\u0301fg": "abcd…",
	} {
		assert.Equal(t, want, Truncate(text, 6))
	}
}
