package strictjson

import (
	"encoding/json"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
)

func TestUnmarshal(t *testing.T) {
	var v struct{ Name any }
	assert.NoError(t, Unmarshal([]byte("{\"NAME\": \"a\"}\r\n"), &v))
	assert.Equal(t, "a", v.Name)

	for text, want := range map[string]string{
		``:                            "incomplete JSON",
		`{"name": [`:                  "incomplete JSON",
		`{"name": 1} }`:               "unexpected data after the JSON value",
		`{"nam": 1}`:                  `unknown field "nam"`,
		`{"name": {"a": 1, "a": 2}}`:  `duplicate field "a"`,
		`{"name": 1, "n\u0061me": 2}`: `duplicate field "name"`,
		`{"name": 1, "NAME": 2}`:      `duplicate field "NAME"`,
		`{"name": "\ud800 a b c d"}`:  `unpaired surrogate \ud800; encode`,
		`{"name": "\udc80"}`:          `unpaired surrogate \udc80`,
		"{\"name\": \"caf\xe9\"}":     "not valid UTF-8",
	} {
		assert.ErrorContains(t, Unmarshal([]byte(text), &v), want, text)
	}
}

func TestNumberOfUnknownTypeIsExact(t *testing.T) {
	var v any
	assert.NoError(t, Unmarshal([]byte(`{"a": [9007199254740993, 1.0]}`), &v))
	assert.Equal(t, map[string]any{"a": []any{json.Number("9007199254740993"), json.Number("1.0")}}, v)
}

// Stored files and the messages of users' nodes must keep the bytes that encoding/json gives them.
func TestMarshalWritesWhatVersion1Writes(t *testing.T) {
	v := struct {
		Keys  map[string]int
		Nil   []int
		Zero  int `json:",omitempty"`
		Array [2]byte
		Time  time.Duration
		Text  string
	}{Keys: map[string]int{"e": 1, "d": 2, "c": 3, "b": 4, "a": 5}, Time: time.Second, Text: "</script>\u2028\ufffd"}
	want, err := json.Marshal(v)
	assert.NoError(t, err)
	got, err := Marshal(v)
	assert.NoError(t, err)
	assert.Equal(t, string(want), string(got))
}

func TestMarshalRefusesInvalidUnicode(t *testing.T) {
	for _, v := range []any{"\xff", []string{"caf\xe9"}, map[string]int{"\xff": 1}, struct{ Text any }{"\xed\xb2\x80"}} {
		_, err := Marshal(v)
		assert.ErrorAs(t, err, new(*UnicodeError), "%q", v)
	}
}

func TestDecoderReadsNestedCollections(t *testing.T) {
	read := func(text string) error {
		d := NewDecoder(strings.NewReader(text))
		member := func(string) error { return d.Decode(new(any)) }
		return d.Array(func() error { return d.Object(member) })
	}
	assert.NoError(t, read(`[{"a": 1, "b": {}}, {"a": 2}]`))
	for text, want := range map[string]string{
		`{}`:                 "not a JSON array",
		`[{},`:               "incomplete JSON",
		`[1]`:                "not a JSON object",
		`[{"a": 1, "a": 2}]`: `duplicate field "a"`,
		`[{"a": 1`:           "incomplete JSON",
		`[{"a": 1}`:          "incomplete JSON",
	} {
		assert.EqualError(t, read(text), want, text)
	}
}

func TestCheckFindsTheLineOfTheProblem(t *testing.T) {
	for _, text := range []string{"{}\n\n]", "{\"a\": 1,\n\n\"a\": 2}", "[\n\n\"\xff\"\n]", "[1,\n\nx\n]"} {
		offset, err := Check([]byte(text))
		assert.Error(t, err, text)
		assert.Equal(t, 3, LineAt([]byte(text), offset), text)
	}
}

func TestLosslessTextIsAccepted(t *testing.T) {
	for _, text := range []string{`"\ud83d\ude00 \ufffd �"`, `"\\udcff"`, `"\""`, `[{"a":{"a":1},"b":"a"},{"a":":"}]`} {
		_, err := Check([]byte(text))
		assert.NoError(t, err, text)
	}
	for _, text := range []string{`"\ud83d"`, `"\ud83d\u0041"`, `"\ude00\ud83d"`, "\"\xff\"", `{"a":{"b":1},"a":2}`} {
		_, err := Check([]byte(text))
		assert.Error(t, err, text)
	}
}
