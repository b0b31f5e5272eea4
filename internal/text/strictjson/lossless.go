package strictjson

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"strings"
	"unicode/utf8"
)

// CheckLossless rejects JSON of which encoding/json would lose a part, at any depth: repeated keys
// and invalid Unicode. It returns the offset of the problem. The syntax of data must be valid.
func CheckLossless(data []byte) (offset int64, err error) {
	var keys []map[string]bool // keys holds the keys of each open object.
	var text []byte            // text is the latest string, with its quotes.
	for at := 0; at < len(data); at++ {
		switch data[at] {
		case '{':
			keys = append(keys, map[string]bool{})
		case '}':
			keys = keys[:len(keys)-1]
		case ':':
			key := string(text[1 : len(text)-1])
			if strings.Contains(key, `\`) {
				_ = json.Unmarshal(text, &key)
			}
			if keys[len(keys)-1][key] {
				return int64(at), duplicateError(key)
			}
			keys[len(keys)-1][key] = true
		case '"':
			text = firstString(data[at:])
			if err := CheckUnicode(text); err != nil {
				return int64(at), err
			}
			at += len(text) - 1
		}
	}
	return 0, nil
}

// firstString returns the string at the start of valid JSON, with its quotes.
func firstString(data []byte) []byte {
	at := 1
	for ; data[at] != '"'; at++ {
		if data[at] == '\\' {
			at++
		}
	}
	return data[:at+1]
}

// CheckUnicode rejects JSON text with invalid UTF-8 or an unpaired surrogate.
func CheckUnicode(text []byte) error {
	const remedy = "encode binary data, for example as base64"
	if !utf8.Valid(text) {
		return errors.New("a string is not valid UTF-8; " + remedy)
	}
	if bytes.Contains(text, []byte(`\u`)) {
		if _, code, _ := CutSurrogate(string(text)); code != 0 {
			return fmt.Errorf(`a string has the unpaired surrogate \u%x; %s`, code, remedy)
		}
	}
	return nil
}
