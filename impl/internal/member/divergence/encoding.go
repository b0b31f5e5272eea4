package divergence

import (
	jsonv1 "encoding/json"
	"encoding/json/jsontext"
	"encoding/json/v2"
	"errors"
	"regexp"
)

// The only member of a cluster must stop serving if its database is damaged. If it cannot write a
// snapshot, only the error can tell whether that is the cause; see failsAlone. This file recognizes
// the errors that mean no damage, such as that for a NaN, which encoding/json refuses.

// isEncodingError reports whether a JSON encoder has refused a value.
func isEncodingError(err error) bool {
	if errors.As(err, new(*jsonv1.UnsupportedValueError)) || errors.As(err, new(*jsonv1.UnsupportedTypeError)) ||
		errors.As(err, new(*jsonv1.MarshalerError)) {
		return true
	}

	// Package json/v2 returns the same two error types for a refused value, for a damaged row, and
	// for a method that fails to read the database. Only the cause tells them apart.
	semantic, isSemantic := errors.AsType[*json.SemanticError](err)
	if isSemantic && semantic.JSONKind != jsontext.KindInvalid { // Only a decoder has met a JSON value.
		return false
	}
	if syntactic, ok := errors.AsType[*jsontext.SyntacticError](err); ok {
		return syntactic.Err != nil && refusedValue.MatchString(syntactic.Err.Error())
	}
	return isSemantic && (semantic.Err == nil || refusedValue.MatchString(semantic.Err.Error()))
}

// refusedValue matches the reasons for which json/v2 refuses a Go value. The package exports hardly
// any of these errors, so a test provokes them.
var refusedValue = regexp.MustCompile(`^(invalid UTF-8|no default representation|unsupported value|` +
	`encountered a cycle|duplicate object member name|object member name must be a string|Go struct |` +
	"invalid use of `string`|(year|timezone hour) outside of range)")
