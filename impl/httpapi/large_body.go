package httpapi

import (
	"bytes"
	"encoding/base64"
	"io"
	"regexp"
	"unicode/utf8"

	"multipaxos/internal/text/strictjson"
)

// A JSON decoder passes over a string several times, and copies it whenever its buffer grows. Nearly
// all large bodies are an object with a single string, so this file decodes that form directly.
// That takes about half the CPU time, unless the string has escapes: see BenchmarkLargeBody.
//
// Invariant: the result is that of decodeObject, the general decoder. Every other body, including
// each invalid one, still goes to decodeObject, so the error messages are the same.

const (
	jsonSpace = " \t\r\n"
	headSize  = 64 // enough for what precedes the string
)

var firstString = regexp.MustCompile(`^\{[ \t\r\n]*"(\w+)":[ \t\r\n]*"`)

// decodeLarge is decodeObject for a body of a known size, which is above headSize.
func decodeLarge(body io.Reader, size int64, fields map[string]any) error {
	// The first read reserves the whole size from the server's budget, so it precedes the allocation.
	data := make([]byte, headSize)
	if _, err := io.ReadFull(body, data); err != nil {
		return err
	}
	if match := firstString.FindSubmatch(data); match != nil {
		all := bytes.NewBuffer(append(make([]byte, 0, size+bytes.MinRead), data...))
		if _, err := all.ReadFrom(body); err != nil {
			return err
		}
		data = all.Bytes()
		value, isClosed := bytes.CutSuffix(bytes.TrimRight(data[len(match[0])-1:], jsonSpace), []byte("}"))
		if isClosed && decodeString(bytes.TrimRight(value, jsonSpace), fields[string(match[1])]) {
			return nil
		}
	}
	return decodeObject(io.MultiReader(bytes.NewReader(data), body), fields)
}

// decodeString reports whether it has decoded a value that starts with a quote.
func decodeString(value []byte, target any) (ok bool) {
	text, isClosed := bytes.CutSuffix(value[1:], []byte(`"`))
	if !isClosed {
		return false
	}
	switch target := target.(type) {
	case *string:
		if !isVerbatim(text) {
			return strictjson.Unmarshal(value, target) == nil
		}
		*target = string(text)
		return true
	case *[]byte:
		// Package base64 skips line breaks, which JSON does not allow in a string.
		decoded, err := base64.StdEncoding.AppendDecode([]byte{}, text)
		*target = decoded
		return err == nil && base64.StdEncoding.EncodedLen(len(decoded)) == len(text)
	}
	return false
}

// isVerbatim reports whether text stands for itself in a JSON string.
func isVerbatim(text []byte) bool {
	for _, c := range text {
		if c < ' ' || c == '"' || c == '\\' {
			return false
		}
	}
	return utf8.Valid(text)
}
