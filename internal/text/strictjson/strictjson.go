// Package strictjson reads and writes JSON without the guesses of encoding/json. That package takes
// the last of two equal keys, skips unknown fields, and turns all invalid Unicode into U+FFFD. A
// misspelled field would then turn a rule off, and a checker would take different values for equal.
//
// Package encoding/json/v2 refuses such input. Its other defaults would change stored files, so
// this package keeps those of version 1: the keys of a map are sorted, a nil slice is null, and a
// key matches a field in any case.
package strictjson

import (
	"bytes"
	"cmp"
	jsonv1 "encoding/json"
	"encoding/json/jsontext"
	"encoding/json/v2"
	"errors"
	"fmt"
	"io"
	"regexp"
	"strings"
)

// A UnicodeError reports a string with invalid UTF-8 or an unpaired surrogate.
type UnicodeError struct{ Problem string }

func (e *UnicodeError) Error() string {
	return e.Problem + "; encode binary data, for example as base64"
}

var (
	errIncomplete = errors.New("incomplete JSON")
	errTrailing   = errors.New("unexpected data after the JSON value")
)

var (
	writing = json.JoinOptions(jsonv1.DefaultOptionsV1(), jsontext.AllowInvalidUTF8(false))
	reading = json.JoinOptions(writing, jsontext.AllowDuplicateNames(false), json.RejectUnknownMembers(true),
		json.WithUnmarshalers(json.UnmarshalFromFunc(keepNumber)))
)

// keepNumber decodes a number of unknown type as a Number, because a float64 would round it.
func keepNumber(d *jsontext.Decoder, v *any) error {
	if d.PeekKind() != jsontext.KindNumber {
		return errors.ErrUnsupported // The default decoding applies.
	}
	token, err := d.ReadToken()
	if err == nil {
		*v = jsonv1.Number(token.String())
	}
	return err
}

// Marshal is like that of encoding/json, but returns a *[UnicodeError] instead of replacing bytes.
func Marshal(v any, options ...json.Options) ([]byte, error) {
	data, err := json.Marshal(v, writing, json.JoinOptions(options...))
	return data, reword(err)
}

// Unmarshal stores a single JSON value in v.
func Unmarshal(data []byte, v any) error {
	d := NewDecoder(bytes.NewBuffer(data))
	if err := d.Decode(v); err != nil {
		return err
	}
	return d.End()
}

// Check returns the first problem of a JSON text, with its offset.
func Check(data []byte) (offset int64, err error) {
	d := NewDecoder(bytes.NewBuffer(data))
	if _, err = d.text.ReadValue(); err == nil {
		rest := bytes.TrimLeft(data[d.Offset():], " \t\r\n")
		return int64(len(data) - len(rest)), d.End()
	}
	if syntax, ok := errors.AsType[*jsontext.SyntacticError](err); ok {
		offset = syntax.ByteOffset
	}
	return offset, reword(err)
}

// A Decoder reads a JSON value piece by piece, for callers that match keys themselves, or need the
// position of each member.
type Decoder struct{ text *jsontext.Decoder }

// NewDecoder returns a decoder that reads from r.
func NewDecoder(r io.Reader) Decoder { return Decoder{jsontext.NewDecoder(r)} }

// Offset returns the number of bytes up to the end of the latest token.
func (d Decoder) Offset() int64 { return d.text.InputOffset() }

// Token returns the next token, which is valid until the next call.
func (d Decoder) Token() (jsontext.Token, error) {
	token, err := d.text.ReadToken()
	return token, reword(err)
}

// Decode stores the next value in v.
func (d Decoder) Decode(v any) error {
	value, err := d.text.ReadValue()
	if err == nil {
		err = json.Unmarshal(value, v, reading)
	}
	// The syntax is valid, so two keys match one field. Only the errors of version 2 name the key.
	if _, ok := errors.AsType[*jsonv1.SyntaxError](err); ok {
		err = cmp.Or(json.Unmarshal(value, v, reading, jsonv1.ReportErrorsWithLegacySemantics(false)), err)
	}
	return reword(err)
}

// Object reads an object. It calls member after each key, to read the value.
func (d Decoder) Object(member func(key string) error) error {
	return d.collection(jsontext.KindBeginObject, jsontext.KindEndObject, "object", func() error {
		key, err := d.Token()
		if err != nil {
			return err
		}
		return member(key.String())
	})
}

// Array reads an array. It calls element to read each value.
func (d Decoder) Array(element func() error) error {
	return d.collection(jsontext.KindBeginArray, jsontext.KindEndArray, "array", element)
}

func (d Decoder) collection(begin, end jsontext.Kind, name string, item func() error) error {
	switch token, err := d.Token(); {
	case err != nil:
		return fmt.Errorf("not a JSON %s: %w", name, err)
	case token.Kind() != begin:
		return fmt.Errorf("not a JSON %s", name)
	}
	// After an error, the next kind is invalid, and reading the token returns the error.
	for next := d.text.PeekKind(); next != end && next != jsontext.KindInvalid; next = d.text.PeekKind() {
		if err := item(); err != nil {
			return err
		}
	}
	_, err := d.Token()
	return err
}

// End returns an error unless only white space remains.
func (d Decoder) End() error {
	if _, err := d.text.ReadToken(); err != io.EOF {
		return errTrailing
	}
	return nil
}

var firstEscape = regexp.MustCompile(`\\u\w{4}`)

// reword removes from an error the names of Go's packages, and an offset that users cannot find.
func reword(err error) error {
	syntax, isSyntax := errors.AsType[*jsontext.SyntacticError](err)
	switch {
	case err == nil:
		return nil
	case err == io.EOF || errors.Is(err, io.ErrUnexpectedEOF):
		return errIncomplete
	case isSyntax && syntax.Err == jsontext.ErrDuplicateName:
		return fmt.Errorf("duplicate field %.60q", syntax.JSONPointer.LastToken())
	case isSyntax:
		err = syntax.Err
	}
	// Package jsontext exports no value for these errors.
	if strings.HasPrefix(err.Error(), "invalid UTF-8") {
		return &UnicodeError{"a string is not valid UTF-8"}
	}
	if strings.HasPrefix(err.Error(), "invalid surrogate pair") {
		return &UnicodeError{"a string has the unpaired surrogate " + firstEscape.FindString(err.Error())}
	}
	return err
}

// LineAt returns the line of an offset, counted from 1.
func LineAt(data []byte, offset int64) int {
	return 1 + bytes.Count(data[:min(offset, int64(len(data)))], []byte("\n"))
}
