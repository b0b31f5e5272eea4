package shell

import (
	"testing"

	"github.com/stretchr/testify/assert"
)

func TestQuote(t *testing.T) {
	for text, want := range map[string]string{
		"dir/a=b.txt": "dir/a=b.txt",
		"":            "''",
		"a b":         "'a b'",
		"it's":        `'it'\''s'`,
		"=run":        "'=run'",
	} {
		assert.Equal(t, want, Quote(text))
	}
}
