package strictjson

import (
	"strconv"
	"strings"
	"unicode/utf16"
	"unicode/utf8"
)

const escapeLength = len(`\udc80`)

// CutSurrogate slices JSON text around its first escape of an unpaired surrogate, such as \udc80.
// Python writes those for bytes that are not UTF-8. If there is none, before is the whole text, and
// code is 0.
func CutSurrogate(text string) (before string, code rune, after string) {
	for at := 0; at < len(text); at++ {
		if text[at] != '\\' {
			continue
		}
		code := escaped(text[at:])
		switch {
		case !utf16.IsSurrogate(code):
			at++ // The escaped character may be a backslash.
		case utf16.DecodeRune(code, escaped(text[at+escapeLength:])) == utf8.RuneError:
			return text[:at], code, text[at+escapeLength:]
		default:
			at += 2*escapeLength - 1
		}
	}
	return text, 0, ""
}

// escaped returns the code of the escape \uXXXX with which text begins, or 0.
func escaped(text string) rune {
	if len(text) < escapeLength || !strings.HasPrefix(text, `\u`) {
		return 0
	}
	code, _ := strconv.ParseUint(text[len(`\u`):escapeLength], 16, 16)
	return rune(code)
}
