// Package strictjson reads JSON without the guesses of encoding/json. That package takes the last
// of two equal keys, skips unknown fields, and turns all invalid Unicode into U+FFFD. A misspelled
// field would then turn a rule off, and a checker would take different values for equal.
//
// [Unmarshal] decodes a text in one step. A [Decoder] is for callers that match keys themselves,
// or need the position of each member.
package strictjson

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"strings"
)

var (
	errIncomplete = errors.New("incomplete JSON")
	errTrailing   = errors.New("unexpected data after the JSON value")
)

func duplicateError(key string) error { return fmt.Errorf("duplicate field %.60q", key) }

// A Decoder reads a JSON value piece by piece. It rejects the fields that a struct lacks, and
// decodes a number of unknown type as a json.Number. It does not check Unicode; see [CheckUnicode].
type Decoder struct{ json *json.Decoder }

// NewDecoder returns a decoder that reads from r.
func NewDecoder(r io.Reader) Decoder {
	d := json.NewDecoder(r)
	d.UseNumber()
	d.DisallowUnknownFields()
	return Decoder{d}
}

// Offset returns the number of bytes up to the end of the latest token.
func (d Decoder) Offset() int64 { return d.json.InputOffset() }

// Token returns the next token.
func (d Decoder) Token() (json.Token, error) {
	token, err := d.json.Token()
	return token, reword(err)
}

// Decode stores the next value in v.
func (d Decoder) Decode(v any) error { return reword(d.json.Decode(v)) }

// Object reads an object whose keys differ. It calls member after each key, to read the value.
func (d Decoder) Object(member func(key string) error) error {
	seen := map[string]bool{}
	return d.collection('{', "object", func() error {
		token, err := d.Token()
		if err != nil {
			return err
		}
		key, _ := token.(string) // A key is always a string.
		if seen[key] {
			return duplicateError(key)
		}
		seen[key] = true
		return member(key)
	})
}

// Array reads an array. It calls element to read each value.
func (d Decoder) Array(element func() error) error { return d.collection('[', "array", element) }

func (d Decoder) collection(open json.Delim, kind string, item func() error) error {
	isNested := d.Offset() > 0
	switch token, err := d.Token(); {
	case err != nil && isNested: // Versions of encoding/json differ in whether More expects an item here.
		return err
	case err != nil:
		return fmt.Errorf("not a JSON %s: %w", kind, err)
	case token != open:
		return fmt.Errorf("not a JSON %s", kind)
	}
	for d.json.More() {
		if err := item(); err != nil {
			return err
		}
	}
	_, err := d.Token()
	return err
}

// End returns an error unless only white space remains.
func (d Decoder) End() error {
	if _, err := d.json.Token(); err != io.EOF {
		return errTrailing
	}
	return nil
}

// reword gives one wording to truncated input, which versions of encoding/json report differently.
func reword(err error) error {
	if err == io.EOF || err == io.ErrUnexpectedEOF {
		return errIncomplete
	}
	if syntax, ok := errors.AsType[*json.SyntaxError](err); ok && strings.Contains(syntax.Error(), "unexpected end") {
		return errIncomplete
	}
	return err
}

// Unmarshal stores a single JSON value in v, if it passes [CheckLossless] and has no unknown field.
// Like encoding/json, it matches keys with the fields of a struct in any case.
func Unmarshal(data []byte, v any) error {
	d := NewDecoder(bytes.NewReader(data))
	if err := d.Decode(v); err != nil {
		return err
	}
	if err := d.End(); err != nil {
		return err
	}
	_, err := CheckLossless(data)
	return err
}

// LineAt returns the line of an offset, counted from 1.
func LineAt(data []byte, offset int64) int {
	return 1 + bytes.Count(data[:min(offset, int64(len(data)))], []byte("\n"))
}
