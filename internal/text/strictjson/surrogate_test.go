package strictjson

import (
	"fmt"
	"testing"

	"github.com/stretchr/testify/assert"
)

func TestCut(t *testing.T) {
	for text, want := range map[string]string{
		`a\udc80b\udc81`:     `a dc80 b\udc81`,
		`\uD83Dx`:            ` d83d x`,
		`\ud83d\ud83d\ude00`: ` d83d \ud83d\ude00`,
		`\ude00\ud83d`:       ` de00 \ud83d`,
		`\ud83d\ude00\udc80`: `\ud83d\ude00 dc80 `,
		`\\\udc80`:           `\\ dc80 `,
		`\\udc80`:            `\\udc80 0 `,
		`\ufffd\udc8`:        `\ufffd\udc8 0 `,
		`\`:                  `\ 0 `,
	} {
		before, code, after := CutSurrogate(text)
		assert.Equal(t, want, fmt.Sprintf("%s %x %s", before, code, after), text)
	}
}
